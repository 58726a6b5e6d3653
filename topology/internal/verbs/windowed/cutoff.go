package windowed

import "github.com/weirstream/weir/topology/internal/runtime/window"

// A window lacks records if its source has started within it. These methods tell the compiler which
// windows the operator has, so that it can find the incomplete ones; see package cutoff.

// StreamWindows returns the windows of the operator.
func (s *State) StreamWindows() *window.Options { return &s.Window }

// HasWindows reports whether the operator needs verb.Context.Cutoff.
func (*State) HasWindows() bool { return true }

// LastResult implements cutoff.Delayer. It returns the event time of the last result that a record
// of the time t can change.
func (s *State) LastResult(t int64) int64 { return s.Window.LastResult(t) }
