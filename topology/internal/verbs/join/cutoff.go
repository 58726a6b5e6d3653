package join

// LastResult implements cutoff.Delayer. Only an interval join has bounds other than 0.
func (s *State) LastResult(t int64) int64 { return t + max(s.Upper, -s.Lower) }
