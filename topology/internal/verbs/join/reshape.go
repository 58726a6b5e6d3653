package join

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// An edit can add, remove or retype the columns of a join's input. This file converts the stored
// rows and the waiting records of each side to the new columns during the restore.

// Reshaped implements keyed.Reshaper.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	reshaped := *s
	for side, in := range inputs {
		reshaped.Values[side] = in.To
	}
	return &reshaped
}

// ReshapeEnvelopes returns the conversion of the records that the steps of the two inputs (side.go)
// send to the join's operator. It converts the row at the end of each envelope.
func (*State) ReshapeEnvelopes(inputs []*keyed.Reshaping) keyed.Rewrite {
	return func(r *record.Record) ([]byte, error) {
		e, err := open(r)
		if err != nil {
			return nil, err
		}
		row, err := inputs[r.Side].Row(e.row)
		return slices.Concat(r.Value[:len(r.Value)-len(e.row)], row), err
	}
}

// Reshape implements keyed.Reshaper. Each table has its own layout, of which only the rows are
// converted. The bytes before a row, such as flags and times, stay as they are.
func (s *State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	envelopes := s.ReshapeEnvelopes(inputs)
	referrer := func(e btree.Entry) ([]byte, error) { return inputs[verb.Left].Row(e.Value) }
	waiter := func(e btree.Entry) ([]byte, error) {
		if len(e.Value) == 0 {
			return nil, errCorrupt
		}
		// The record follows one byte for waiting.matched.
		return envelopes.Stored(e.Value, 1)
	}
	stored := func(e btree.Entry) ([]byte, error) {
		var s storedRow
		if err := s.read(e, nil); err != nil {
			return nil, err
		}
		row, err := inputs[s.tree.side()].Row(s.Value)
		return slices.Concat(e.Value[:len(e.Value)-len(s.Value)], row), err
	}
	return envelopes.Migration(func(e verb.Entry) ([]byte, error) {
		switch e.Table {
		case leftTable:
			return inputs[verb.Left].Row(e.Value)
		case rightTable:
			return inputs[verb.Right].Row(e.Value)
		case referrersTable:
			return btree.RewriteEntries(e.Value, referrer)
		case storedTable:
			return btree.RewriteEntries(e.Value, stored)
		case versionsTable:
			return btree.RewriteEntries(e.Value, func(e btree.Entry) ([]byte, error) {
				return reshapePair(inputs, e.Value, 0)
			})
		case lookupsTable:
			// The rows of a rowLookup follow its time and one byte for final.
			return reshapePair(inputs, e.Value, timeSize+1)
		case waitingTable:
			return btree.RewriteEntries(e.Value, waiter)
		}
		return e.Value, nil
	})
}

// reshapePair rewrites a left and a right row that are stored from the given offset on. They use
// the encoding of package change, with the left row as the old one and the right row as the new
// one.
func reshapePair(inputs []*keyed.Reshaping, stored []byte, offset int) ([]byte, error) {
	if len(stored) < offset {
		return nil, errCorrupt
	}

	left, right, err := change.Rows(stored[offset:])
	if err == nil {
		left, err = inputs[verb.Left].Row(left)
	}
	if err == nil {
		right, err = inputs[verb.Right].Row(right)
	}
	return change.Append(slices.Clone(stored[:offset]), left, right), err
}
