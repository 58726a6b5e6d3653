package join

// LastResult implements cutoff.Delayer. It returns the latest time of a result that a record of the
// time t can take part in. With between: [0s, 15m], that is 15 minutes after t. For any join other
// than an interval join, Lower and Upper are 0, and the result is t.
func (s *State) LastResult(t int64) int64 { return t + max(s.Upper, -s.Lower) }

// Span returns the greatest distance in time between a record of an interval join and a result that
// depends on it. A record without a partner has its result at the end of its own interval.
func (s *State) Span() int64 { return max(s.Upper, 0) + max(-s.Lower, 0) }
