package join

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/verb"
)

// nodeTable is enough of a table for trees that only grow.
type nodeTable struct {
	verb.Table
	nodes map[string][]byte
}

func (nodeTable) CacheBytes() int64 { return 8 << 20 }

func (t nodeTable) Get(_ record.KeyGroup, key []byte) ([]byte, bool, error) {
	value, found := t.nodes[string(key)]
	return value, found, nil
}

func (t nodeTable) Put(_ record.KeyGroup, key, value []byte) error {
	t.nodes[string(key)] = bytes.Clone(value)
	return nil
}

func TestIndexesShareTheirMemoryAmongTheKeysInUse(t *testing.T) {
	scope := expression.NewScope(format.Shape{Format: format.JSON})
	n, err := scope.Compile("n")
	if err != nil {
		t.Fatal(err)
	}
	both := [2]*expression.Program{n, n}
	plan := &pairing.Plan{Sides: [2]*expression.Scope{scope, scope}, Terms: []pairing.Term{{Low: both, High: both}}}
	x := newIndexes(&output{join: &join{}, pairing: pairing.NewEvaluator(plan)}, nodeTable{})
	if x.limit != 2<<20 {
		t.Errorf("the indexes may take %d bytes, want a quarter of the cache", x.limit)
	}
	x.limit = 10_000 // one index fits

	var entries []btree.Entry
	for i := range 100 {
		row := storedRow{tree: verb.Right, wrapped: fmt.Appendf([]byte{rowFlag}, `{"n":%d}`, i%25)}
		entries = append(entries, btree.Entry{Key: []byte{byte(i)}, Value: row.append(nil)})
	}
	tree := btree.New(nodeTable{nodes: map[string][]byte{}})
	if err := tree.Put(entries...); err != nil {
		t.Fatal(err)
	}

	want := func(key string, from byte, rows int) {
		t.Helper()
		change, got := &pairing.Change{New: half{Value: []byte(`{"n":7}`)}}, 0
		pass := treeScan{tree: tree, name: verb.Right, from: []byte{from}, change: change}
		err := x.scan(&keyed.Call{Key: []byte(key)}, pass, func(btree.Entry) (bool, error) {
			got++
			return true, nil
		})
		if err != nil || got != rows || x.bytes > x.limit {
			t.Fatalf("the scan has read %d rows with %d bytes of indexes (%v), want %d rows", got, x.bytes, err, rows)
		}
	}

	want("a", 0, 100)
	want("a", 32, 3)
	for range 1 + x.limit/4/100 {
		want("a", 0, 4)
		want("b", 0, 100)
	}
	want("b", 0, 4)
	want("a", 0, 100)
}
