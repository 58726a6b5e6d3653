package top

import "github.com/weirstream/weir/topology/internal/runtime/window"

// StreamWindows returns the windows of the operator, or nil.
func (s *State) StreamWindows() *window.Options { return s.Window }

// HasWindows reports whether the operator needs verb.Context.Cutoff.
func (s *State) HasWindows() bool { return s.Window != nil }

// LastResult implements cutoff.Delayer.
func (s *State) LastResult(t int64) int64 {
	if s.Window == nil {
		return t
	}
	return s.Window.LastResult(t)
}
