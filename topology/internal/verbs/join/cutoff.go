package join

// LastResult implements cutoff.Delayer. Only an interval join has bounds other than 0.
func (s *State) LastResult(t int64) int64 { return t + max(s.Upper, -s.Lower) }

// Span returns the greatest distance in time between a record of an interval join and a result that
// depends on it. A record without a partner has its result at the end of its own interval.
func (s *State) Span() int64 { return max(s.Upper, 0) + max(-s.Lower, 0) }
