package correct

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
)

// cleanedLog is a partition in which a cleaner removes the replaced records below reach, just before one fetch.
type cleanedLog struct {
	records        []*scan.Record
	reach, fetches int
	// uncleaned is the offset at which the topic's compaction lag stops the cleaner, or 0.
	uncleaned int64
}

func (l *cleanedLog) fetch(_ context.Context, _ *scan.Topic, _ int32, s scan.Span) (Fetched, error) {
	l.fetches--
	r := l.records[s.From]
	end := max(cmp.Or(l.uncleaned, int64(len(l.records))), s.From+1)
	replaced := slices.ContainsFunc(l.records[s.From+1:end], func(later *scan.Record) bool {
		return slices.Equal(later.Key, r.Key)
	})
	if l.fetches < 0 && s.From < int64(l.reach) && replaced {
		return Fetched{Next: s.From + 1, Gaps: scan.Gaps{Compacted: s.From + 1}, Uncleaned: l.uncleaned}, nil
	}
	return Fetched{Next: s.From + 1, Records: []*scan.Record{r}, Uncleaned: l.uncleaned}, nil
}

// rollBack returns the corrections after a replay without results.
func (l *cleanedLog) rollBack(t *testing.T, savepoint int64) (written rows, unknown int64) {
	m, waker := &model{t: t}, task.NewWaker()
	c, err := New(Options{Producers: []int64{0}, Wake: waker.Wake, Outputs: []Output{{
		Correction: checkpoint.Correction{From: []int64{savepoint}, To: []int64{int64(len(l.records))}},
		Partitions: []int32{0}, State: m.state.clone(), PartitionOf: func([]byte, int) (int32, bool) { return 0, true },
	}}})
	m.must(err)
	read := make(chan error, 1)
	go func() { read <- c.Read(t.Context(), l.fetch) }()

	written = rows{}
	for !c.partitions[0].Finished() {
		worked, err := c.Step(func(_ int, records []record.Record) error {
			for _, r := range records {
				written[string(r.Key)] = string(r.Value)
			}
			return nil
		})
		m.must(err)
		if !worked {
			<-waker
		}
	}
	m.must(<-read)
	return written, c.partitions[0].Unknown
}

// deployedWrongly returns a log whose savepoint is at offset 6.
func deployedWrongly() (records []*scan.Record) {
	for i, text := range strings.Fields("a1 b1 a2 c1 c2 d1  a9 b9 c9 d9 e9") {
		records = append(records, &scan.Record{Key: []byte(text[:1]), Value: []byte(text[1:]), Offset: int64(i)})
	}
	return records
}

func TestACompactionLagProvesWhichKeysAreNew(t *testing.T) {
	for uncleaned, want := range map[int64]rows{
		6:  {"a": "2", "b": "1", "c": "2", "d": "1", "e": ""},
		8:  {"c": "2", "d": "1", "e": ""},
		11: {},
	} {
		log := cleanedLog{records: deployedWrongly(), reach: int(uncleaned), uncleaned: uncleaned}
		if written, unknown := log.rollBack(t, 6); !maps.Equal(written, want) || len(want)+int(unknown) != 5 {
			t.Errorf("cleaned below %d: wrote %v, and %d are unknown", uncleaned, written, unknown)
		}
	}
}

func TestACleanerAtAnyMomentCausesNoWrongCorrection(t *testing.T) {
	records := deployedWrongly()
	for reach := range records {
		for fetches := range 2 * len(records) {
			log := cleanedLog{records, reach, fetches, 0}
			written, unknown := log.rollBack(t, 6)

			want := rows{"a": "2", "b": "1", "c": "2", "d": "1", "e": ""}
			maps.DeleteFunc(want, func(key, _ string) bool {
				_, isWritten := written[key]
				return !isWritten
			})
			if !maps.Equal(written, want) || len(written)+int(unknown) != 5 {
				t.Errorf("cleaned below %d after %d fetches: wrote %v, and %d are unknown", reach, fetches, written, unknown)
			}
		}
	}
}
