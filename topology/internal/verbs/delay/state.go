package delay

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/verb"
)

// State is the verb.State of the verb. The operator stores only the records that wait.
type State struct {
	// Form is the version of the stored bytes.
	Form int `json:"form"`
	// Timed is true if the records wait for the watermark, and false for the wall clock.
	Timed bool `json:"timed"`
	// Buffered describes the values of the records.
	Buffered keyed.Values `json:"buffered"`
}

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	in := keyed.Input{Values: s.Buffered}
	return []verb.TableSpec{keyed.QueueTable(in), keyed.DelayTable(in)}
}

// Waiting tells that records wait, whatever the options are.
func (*State) Waiting() ordering.Waiting { return ordering.Always }

// Reshaped implements keyed.Reshaper.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	return &State{Form: s.Form, Timed: s.Timed, Buffered: inputs[0].To}
}

// Reshape implements keyed.Reshaper.
func (*State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	return inputs[0].Records(false).WithDelayed() // false: the values are plain rows, not changes of a table
}

// Compare implements verb.Comparer.
func (s *State) Compare(stored verb.State) verb.Comparison {
	was, ok := stored.(*State)
	switch {
	case !ok || was.Form != s.Form:
		return verb.Comparison{Refusal: verb.UnknownFormat}
	case was.Timed && !s.Timed:
		return verb.Comparison{Refusal: "its records waited for event time and would now wait for the wall clock"}
	case !was.Timed && s.Timed:
		return verb.Comparison{Refusal: "its records waited for the wall clock and would now wait for event time"}
	case was.Buffered.String() != s.Buffered.String():
		return verb.Comparison{Refusal: was.Buffered.Mismatch(s.Buffered)}
	}
	return verb.Comparison{}
}
