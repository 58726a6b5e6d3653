package keyed

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
)

// tombstoneBench sorts by the value, and passes only tombstones and the value "z".
func tombstoneBench(t *testing.T) *bench {
	sortKey := func(dst []byte, r *record.Record) ([]byte, error) { return append(dst, r.Value...), nil }
	b := &bench{
		t: t, opts: Options{Ordered: true, SortKey: sortKey, PassesTombstones: true}, timed: true,
		handler: funcs{record: func(c *Call, r *record.Record) error {
			if r.Value == nil || string(r.Value) == "z" {
				c.Pass(r.Value)
			}
			return nil
		}},
	}
	b.restart()
	return b
}

// sendTied sends values with the time 10, where "" is a tombstone. It then lets them leave the
// queue, with a restart after each part, and returns the number of parts.
func (b *bench) sendTied(values ...string) (parts int) {
	var batch record.Batch
	for i, v := range values {
		r := record.Record{Key: []byte("k"), Timestamp: 10, Offset: int64(i)}
		if v != "" {
			r.Value = []byte(v)
		}
		batch.Records = append(batch.Records, r)
	}
	b.must(b.op.Process(&batch))
	for parts = 1; b.advance(record.Watermark{Time: 11}).More; parts++ {
		b.restart()
	}
	return parts
}

func TestTombstonesKeepTheirPlaceAroundTheValueThatPasses(t *testing.T) {
	b := tombstoneBench(t)
	b.sendTied("", "a", "", "z", "", "b", "")
	b.expect("@10", "@10", "z@10", "@10", "@10")
}

func TestTombstonesPassIfNoTiedValueDoes(t *testing.T) {
	b := tombstoneBench(t)
	b.sendTied("a", "", "b", "")
	b.expect("@10", "@10")
}

func TestTombstonesWaitForTheirValueAcrossCheckpoints(t *testing.T) {
	b := tombstoneBench(t)
	dropped := slices.Repeat([]string{"a"}, 2*partItems)
	if parts := b.sendTied(append(dropped, "", "z", "")...); parts < 3 {
		t.Errorf("the records have left in %d parts, want at least 3", parts)
	}
	b.expect("@10", "z@10", "@10")
}

func TestTheLastOfVeryManyTombstonesKeepsItsPlace(t *testing.T) {
	tombstones := slices.Repeat([]string{""}, 2*partItems)
	results := slices.Repeat([]string{"@10"}, len(tombstones))

	b := tombstoneBench(t)
	b.sendTied(append(tombstones, "z")...)
	b.expect(append(results, "z@10")...)

	b = tombstoneBench(t)
	b.sendTied(append([]string{"z"}, tombstones...)...)
	b.expect(slices.Insert(results, len(results)-maxTiedTombstones, "z@10")...)
}

// Up to plan version 3, the origin of a queued tombstone follows its class. Up to version 1, the
// origin of a result begins with its key, which may be binary.
func TestNoStoredOriginLooksLikeTheSortKeyOfATombstone(t *testing.T) {
	origins := [][]byte{(&record.Record{Source: -1, Partition: -1}).AppendOrigin(nil, nil)}
	for _, key := range []string{"", "\x00", "\x00\x01", "\x00\x02"} {
		origins = append(origins, btree.AppendTerminated(nil, []byte(key)))
	}
	for _, origin := range origins {
		if strings.HasPrefix(string(origin), tombstoneSortKey) {
			t.Errorf("the origin %q begins with the sort key of a tombstone", origin)
		}
	}
}
