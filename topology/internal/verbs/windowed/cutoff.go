package windowed

import "github.com/weirstream/weir/topology/internal/runtime/window"

// StreamWindows returns the windows of the operator.
func (s *State) StreamWindows() *window.Options { return &s.Window }

// HasWindows reports whether the operator needs verb.Context.Cutoff.
func (*State) HasWindows() bool { return true }

// LastResult implements cutoff.Delayer.
func (s *State) LastResult(t int64) int64 { return s.Window.LastResult(t) }
