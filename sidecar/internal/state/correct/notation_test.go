package correct

import (
	"maps"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func TestAKeyInAFormerNotationGetsNoTombstone(t *testing.T) {
	m := &model{t: t}
	o := Options{Replays: true, Outputs: []Output{{
		Correction: checkpoint.Correction{From: []int64{0}, To: []int64{2}}, Use: topology.TopicUse{DecodesKeys: true},
		Partitions: []int32{0}, State: m.state.clone(), PartitionOf: func([]byte, int) (int32, bool) { return 0, true },
	}}}
	c, err := New(o)
	m.must(err)
	_, err = c.Admit(0, []record.Record{{Key: []byte(`{"id":7}`), Value: []byte("new")}})
	m.must(err)
	m.must(c.Barrier(1))

	o.Replays = false
	c, err = New(o)
	m.must(err)
	p := c.partitions[0]
	for _, key := range []string{`7`, `{"id":8}`} {
		m.must(p.compareSince(&record.Record{Key: []byte(key), Value: []byte("old")}, false))
	}
	var out record.Batch
	for p.Pending > 0 {
		m.must(p.sweep(&out))
	}

	written := rows{}
	for _, r := range out.Records {
		written[string(r.Key)] = string(r.Value)
	}
	if !maps.Equal(written, rows{`{"id":7}`: "new", `{"id":8}`: ""}) || p.Foreign != 1 {
		t.Errorf("wrote %v, and reported %d keys", written, p.Foreign)
	}
}
