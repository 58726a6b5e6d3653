package oracle

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/step"
)

func TestATombstoneWithoutTheFieldsOfItsKey(t *testing.T) {
	const keyed, pass = ", key: id", "filter: 'true'"
	for name, c := range map[string]struct {
		source, operator, sink, table string
		fails                         bool
		tombstones                    int
	}{
		"key of the sink":       {operator: pass, sink: keyed, table: keyed, fails: true},
		"key of an operator":    {operator: "key: id, map: {id: id}", table: keyed, fails: true},
		"key after a map":       {operator: "map: {id: id}", sink: keyed, table: keyed, fails: true},
		"table that appends":    {operator: pass, sink: keyed},
		"from the record's key": {operator: pass, sink: ", key: key", table: keyed, tombstones: 1},
		"source as a table":     {source: ", table: true", operator: pass, sink: keyed, table: keyed, tombstones: 1},
		"dropped on purpose":    {operator: "filter: value != nil", sink: keyed, table: keyed},
	} {
		t.Run(name, func(t *testing.T) {
			job := start(t, fmt.Sprintf(`
sources: {s: {topic: s, format: json, fields: {id: int}%s}}
operators: {op: {from: s, %s}}
sinks: {out: {from: op, topic: out%s, postgres: {url: "postgres://db.invalid/d", table: t%s}}}
`, c.source, c.operator, c.sink, c.table), 1, nil)

			var err error
			for _, value := range [][]byte{[]byte(`{"id":1}`), nil} {
				must(t, err)
				_, err = job.Append("s", record.Record{Key: []byte("1"), Value: value})
				must(t, err)
				err = job.Commit(t.Context())
			}
			if errors.Is(err, step.ErrKeylessTombstone) != c.fails || !c.fails && err != nil {
				t.Fatalf("the error is %v", err)
			}
			if got := topology.KeylessPaths(job.Options().Graph) != nil; got != c.fails {
				t.Errorf("an upgrade expects errors: %t", got)
			}
			// A database may get a provisional tombstone before the real one.
			written := slices.DeleteFunc(slices.Clone(job.Output("out")), func(r record.Record) bool {
				return r.Value != nil || deletion.IsProvisional(&r, "out")
			})
			if got := len(written); got != c.tombstones {
				t.Errorf("%d tombstones, want %d", got, c.tombstones)
			}
		})
	}
}
