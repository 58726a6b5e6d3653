package top

import (
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// An edit may add, remove or convert fields of a top's input. The stored lists hold rows with the
// old fields. This file rewrites them to the new ones.

// Reshaped implements keyed.Reshaper. It returns nil over a table, whose rows cannot be converted.
// There, the text of a row is part of its key in the tree, so a converted row could not be
// retracted.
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
// columns. It also converts the buffered records.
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
