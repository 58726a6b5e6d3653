package stage

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Reshaped implements keyed.Reshaper. The columns of the stage Merge change only with the select of
// its join, whose rows must then be computed again.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	if s.Kind != Order && s.Kind != Rows {
		return nil
	}
	reshaped := *s
	reshaped.Values = inputs[0].To
	return &reshaped
}

// Reshape implements keyed.Reshaper.
func (s *State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	in := inputs[0]
	return in.Records(s.Changes).Migration(func(e verb.Entry) ([]byte, error) {
		if e.Table != rowsTable {
			return e.Value, nil
		}
		stored, err := readRow(e.Value)
		if err == nil {
			stored.row, err = in.Row(stored.row)
		}
		if err == nil && stored.pending {
			stored.emitted, err = in.Row(stored.emitted)
		}
		return stored.append(nil), err
	})
}
