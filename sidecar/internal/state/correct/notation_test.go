package correct

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// correctKeys returns the corrections of a topic with the former keys, after a replay with a row for each word.
func correctKeys(t *testing.T, replayed string, former ...string) ([]record.Record, *partition) {
	m := &model{t: t}
	o := Options{Replays: true, Outputs: []Output{{
		Correction: checkpoint.Correction{From: []int64{0}, To: []int64{2}}, Use: topology.TopicUse{DecodesKeys: true},
		Partitions: []int32{0}, State: m.state.clone(), PartitionOf: func([]byte, int) (int32, bool) { return 0, true },
	}}}
	c, err := New(o)
	m.must(err)
	for key := range strings.FieldsSeq(replayed) {
		_, err = c.Admit(0, []record.Record{{Key: []byte(key), Value: []byte("new")}})
		m.must(err)
	}
	m.must(c.Barrier(1))

	o.Replays = false
	c, err = New(o)
	m.must(err)
	p := c.partitions[0]
	for _, key := range former {
		m.must(p.compareSince(&record.Record{Key: []byte(key), Value: []byte("old")}, false))
	}
	var out record.Batch
	for p.Pending > 0 {
		m.must(p.sweep(&out))
	}
	return out.Records, p
}

func TestTheTombstoneOfARespelledKeyHasAHeader(t *testing.T) {
	for _, c := range []struct{ is, was, gone string }{{"7", "007", "8"}, {"007", "7", "008"}} {
		corrections, _ := correctKeys(t, c.is, c.was, c.gone)
		headers := map[string]int{}
		for _, r := range corrections {
			headers[string(r.Key)] = len(r.Headers)
		}
		if want := map[string]int{c.is: 0, c.was: 1, c.gone: 0}; !maps.Equal(headers, want) {
			t.Errorf("the keys have %v headers, want %v", headers, want)
		}
	}
}

func TestKeysThatHaveAlwaysHadTwoSpellingsAreDeleted(t *testing.T) {
	const kept = "2026-01-01T00:00:00+01:00 2026-07-01T00:00:00.120+02:00"
	corrections, p := correctKeys(t, kept, strings.Fields(kept+" 2026-01-02T00:00:00+01:00")...)
	if p.Deleted != 1 || slices.ContainsFunc(corrections, func(r record.Record) bool { return len(r.Headers) > 0 }) {
		t.Errorf("got %+v, want one tombstone and no header", corrections)
	}
}

func TestAKeyInAFormerNotationGetsNoTombstone(t *testing.T) {
	corrections, p := correctKeys(t, `{"id":7}`, `7`, `{"id":8}`)
	written := rows{}
	for _, r := range corrections {
		written[string(r.Key)] = string(r.Value)
	}
	if !maps.Equal(written, rows{`{"id":7}`: "new", `{"id":8}`: ""}) || p.Foreign != 1 {
		t.Errorf("wrote %v, and reported %d keys", written, p.Foreign)
	}
}
