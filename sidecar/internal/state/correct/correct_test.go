package correct

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology/verb"
)

// memory is state whose only method is Table.
type memory struct {
	task.State
	tables map[string]*memstate.Table
}

func (m memory) Table(name string) (verb.Table, error) {
	if m.tables[name] == nil {
		m.tables[name] = memstate.NewTable()
	}
	return m.tables[name], nil
}

func (m memory) clone() memory {
	c := memory{tables: map[string]*memstate.Table{}}
	for name, table := range m.tables {
		c.tables[name] = memstate.NewTable()
		c.tables[name].Entries = table.Snapshot()
	}
	return c
}

// rows is the content of a topic.
type rows map[string]string

func (r rows) apply(records ...record.Record) {
	for _, change := range records {
		r[string(change.Key)] = string(change.Value)
		if change.Value == nil {
			delete(r, string(change.Key))
		}
	}
}

// model is a partition that is being repaired, as of its last checkpoint.
type model struct {
	t      *testing.T
	random *rand.Rand
	// log has nil where compaction has removed a record.
	log        []*scan.Record
	savepoint  int
	have, want rows
	state      memory
	tally      checkpoint.Tally
}

func (m *model) change() record.Record {
	values := [][]byte{nil, {}, []byte("a"), []byte("b"), bytes.Repeat([]byte("c"), sweepBytes/4)}
	key := fmt.Sprint(m.random.IntN(60), strings.Repeat(" ", pageBytes/30))
	return record.Record{Key: []byte(key), Value: values[m.random.IntN(13)/3]}
}

func (m *model) write(count int) {
	for range count {
		r := m.change()
		m.have.apply(r)
		m.log = append(m.log, &scan.Record{Key: r.Key, Value: r.Value, Offset: int64(len(m.log))})
	}
}

func (m *model) compact(below int) {
	seen := map[string]bool{}
	for i, r := range slices.Backward(m.log[:below]) {
		if seen[string(r.Key)] {
			m.log[i] = nil
		}
		seen[string(r.Key)] = true
	}
}

func (m *model) fetch(_ context.Context, _ *scan.Topic, _ int32, s scan.Span) (Fetched, error) {
	got := Fetched{Next: min(s.From+17, s.To)}
	for offset := s.From; offset < got.Next; offset++ {
		if r := m.log[offset]; r != nil {
			got.Records = append(got.Records, r)
		} else {
			got.Gaps.Compacted = offset + 1
		}
	}
	return got, nil
}

func (m *model) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// attempt restores the last checkpoint, does some steps with checkpoints between them, and crashes.
func (m *model) attempt(replays bool) {
	state, have, want := m.state.clone(), maps.Clone(m.have), maps.Clone(m.want)
	waker := task.NewWaker()
	c, err := New(Options{Replays: replays, Producers: []int64{0}, Wake: waker.Wake, Outputs: []Output{{
		Correction: checkpoint.Correction{From: []int64{int64(m.savepoint)}, To: []int64{int64(len(m.log))}},
		Partitions: []int32{0}, State: state, PartitionOf: func([]byte, int) (int32, bool) { return 0, true },
	}}})
	m.must(err)

	var reading sync.WaitGroup
	defer reading.Wait()
	ctx, cancel := context.WithCancel(m.t.Context())
	defer cancel()
	reading.Go(func() { _ = c.Read(ctx, m.fetch) }) // it fails only at the crash

	correct := func(_ int, records []record.Record) error {
		for _, r := range records {
			if was, had := have[string(r.Key)]; had == (r.Value != nil) && was == string(r.Value) {
				m.t.Fatalf("key %.2s gets the row that it has", r.Key)
			}
			have.apply(r)
		}
		return nil
	}
	for range m.random.IntN(12) {
		if replays || m.random.IntN(4) == 0 {
			result := m.change()
			want.apply(result)
			written, err := c.Admit(0, []record.Record{result})
			m.must(err)
			have.apply(written...)
		}

		for !replays && c.partitions[0].Unread > 0 && len(c.chunks) == 0 {
			<-waker
		}
		_, err := c.Step(correct)
		m.must(err)

		if m.random.IntN(3) == 0 {
			m.must(c.Barrier(1))
			m.state, m.have, m.want = state.clone(), maps.Clone(have), maps.Clone(want)
			m.tally = c.TakeTallies(1)[""]
		}
	}
}

// Each row ends right, or stays as it was and is counted. Only compaction may cause the latter.
func TestCorrectionsAgainstAModel(t *testing.T) {
	for seed := range uint64(150) {
		m := &model{t: t, random: rand.New(rand.NewPCG(seed, 0)), have: rows{}, tally: checkpoint.Tally{Unread: 1}}
		m.write(m.random.IntN(4) * 30)
		m.savepoint, m.want = len(m.log), maps.Clone(m.have)
		m.write(1 + m.random.IntN(80))
		if seed%2 == 1 {
			m.compact(m.random.IntN(len(m.log)))
		}

		before := maps.Clone(m.have)
		for range 5 {
			m.attempt(true)
		}
		if !maps.Equal(before, m.have) {
			t.Fatalf("seed %d: the replay has written rows", seed)
		}
		for !m.tally.Finished() {
			m.attempt(false)
		}

		wrong, changed := differences(m.have, m.want), differences(m.have, before)
		isChanged := func(key string) bool { return slices.Contains(changed, key) }
		hasGap := slices.Contains(m.log[:m.savepoint], nil)
		if int64(len(wrong)) > m.tally.Unknown || slices.ContainsFunc(wrong, isChanged) || !hasGap && m.tally.Unknown > 0 {
			t.Fatalf("seed %d: the keys %.2s are wrong after %+v", seed, wrong, m.tally)
		}
		for _, r := range m.log[:m.savepoint] {
			if r != nil && slices.Contains(wrong, string(r.Key)) {
				t.Fatalf("seed %d: key %.2s is wrong, although the topic has its row", seed, r.Key)
			}
		}
	}
}

func differences(a, b rows) (keys []string) {
	all := maps.Clone(a)
	maps.Copy(all, b)
	for key := range all {
		x, inA := a[key]
		y, inB := b[key]
		if x != y || inA != inB {
			keys = append(keys, key)
		}
	}
	return keys
}

// storedEntry must stay readable.
const storedEntry = "\x03" + "0123456789abcdef" + "\x07" + "\x05\x04row\x02h\x00"

func TestTheStoredFormOfAnEntry(t *testing.T) {
	row := record.Record{Timestamp: 5, Value: []byte("row"), Headers: []record.Header{{Key: []byte("h")}}}
	e := entry{replayed | writtenSince, fingerprint([]byte("0123456789abcdef")), 7, appendRow(nil, &row)}
	if got := e.append(nil); string(got) != storedEntry {
		t.Errorf("got %q", got)
	}
}

func FuzzEntry(f *testing.F) {
	f.Add([]byte(storedEntry))
	f.Fuzz(func(t *testing.T, stored []byte) {
		e, _ := decodeEntry(stored)
		r, err := decodeRow(e.want)
		if err != nil {
			return
		}
		again, err := decodeRow(appendRow(nil, &r))
		if err != nil || fmt.Sprintf("%#v", again) != fmt.Sprintf("%#v", r) {
			t.Errorf("%#v became %#v (%v)", r, again, err)
		}
	})
}

// The same payload can be another row under another schema.
func TestASchemaIDInAHeaderBelongsToTheRow(t *testing.T) {
	with := func(name, value string) fingerprint {
		headers := []record.Header{{Key: []byte(name), Value: []byte(value)}}
		return new(topic).fingerprintOf(&record.Record{Value: []byte("row"), Headers: headers})
	}
	if with("__value_schema_id", "1") == with("__value_schema_id", "2") || with("trace", "1") != with("trace", "2") {
		t.Error("the wrong headers count")
	}
}
