package latest

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

// Table is the name of the table that New gets.
const Table = "rows"

// FinalKey returns the key that a stored entry belongs to, and whether the entry has its final row.
func FinalKey(e verb.Entry) (key []byte, final bool, err error) {
	key, node, _ := verb.SplitKey(e.Key)
	if e.Table != Table || len(node) < 2 || node[0] != indexTree {
		return nil, false, nil
	}

	entries, err := btree.Leaf(e.Value)
	isFinal := func(e btree.Entry) bool { return len(e.Key) == 1 && e.Key[0] == finalEntry }
	return key, slices.ContainsFunc(entries, isFinal), err
}
