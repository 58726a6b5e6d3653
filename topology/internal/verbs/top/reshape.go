package top

import (
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Reshaped implements keyed.Reshaper. Over a table, the text of a row is part of its key in the tree,
// so a converted row could not be retracted.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	if s.Table {
		return nil
	}
	reshaped := *s
	reshaped.Input = inputs[0].To
	return &reshaped
}

// Reshape implements keyed.Reshaper. The rows in the lists keep their ranks.
func (*State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	return inputs[0].Records(false).Migration(func(e verb.Entry) ([]byte, error) {
		if e.Table != rowsTable {
			return e.Value, nil
		}
		return btree.RewriteValues(e.Value, inputs[0].AppendObject)
	})
}
