package retract

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// An edit may change the columns of the input. These methods convert the stored input rows.

// Reshaped implements keyed.Reshaper. The state does not describe the input.
func (s *State) Reshaped([]*keyed.Reshaping) verb.State { return s }

// Reshape implements keyed.Reshaper. Only the buffered changes have input rows.
func (*State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	return inputs[0].Records(true).Migration(nil)
}
