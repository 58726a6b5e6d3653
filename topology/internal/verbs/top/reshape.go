package top

import (
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// An edit may add, remove or convert fields of a top's input. The stored lists hold rows with the
// old fields. This file rewrites them to the new ones. It also converts the input records that wait
// in the operator's queue (keyed.QueueTable). Those are rows of a stream and not changes of a table,
// which is why Records gets the argument false.

// Reshaped implements keyed.Reshaper. It returns the description of the state after Reshape. If the
// input is a table, it returns nil, which means that the rows cannot be converted. The key of such
// a row in the tree is derived from its JSON, so a retraction would not find a converted row.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	if s.Table {
		return nil
	}
	reshaped := *s
	reshaped.Input = inputs[0].To
	return &reshaped
}

// Reshape implements keyed.Reshaper. The rows in the lists keep their ranks.
func (s *State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	if s.Packed {
		return s.reshapePacked(inputs[0])
	}
	return inputs[0].Records(false).Migration(func(e verb.Entry) ([]byte, error) {
		if e.Table != rowsTable {
			return e.Value, nil
		}
		return btree.RewriteValues(e.Value, inputs[0].AppendObject)
	})
}

// reshapePacked unpacks each row of the packed lists, converts it, and packs it with the new
// columns. It also converts the records in the queue.
func (s *State) reshapePacked(in *keyed.Reshaping) verb.Migration {
	from, to := codecOf(s.Input), codecOf(in.To)
	convert := func(stored []byte) ([]byte, error) {
		value, err := from.Unpack(nil, stored)
		if err == nil {
			value, err = in.Row(value)
		}
		if err != nil {
			return nil, err
		}
		return to.Pack(nil, value)
	}

	return in.Records(false).Migration(func(e verb.Entry) ([]byte, error) {
		if e.Table != listsTable {
			return e.Value, nil
		}
		return repack(e.Value, convert)
	})
}
