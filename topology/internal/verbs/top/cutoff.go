package top

// HasWindows reports whether the operator needs verb.Context.Cutoff.
func (s *State) HasWindows() bool { return s.Window != nil }

// LastResult implements cutoff.Delayer.
func (s *State) LastResult(t int64) int64 {
	if s.Window == nil {
		return t
	}
	return s.Window.LastResult(t)
}
