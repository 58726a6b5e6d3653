package eventtime

import "math"

// Span is a range of milliseconds that includes both ends.
type Span struct{ Lower, Upper int64 }

// Unbounded includes every number.
var Unbounded = Span{math.MinInt64, math.MaxInt64}

// Narrow applies a comparison. equal holds the difference of the event times for equal operands.
func (s *Span) Narrow(op string, equal Span) {
	if op == "<" || op == ">" {
		equal = Span{equal.Lower + 1, equal.Upper - 1}
	}
	if op[0] != '<' {
		s.Lower = max(s.Lower, equal.Lower)
	}
	if op[0] != '>' {
		s.Upper = min(s.Upper, equal.Upper)
	}
}

// Reversed returns the range of the negated values.
func (s Span) Reversed() Span { return Span{-s.Upper, -s.Lower} }

// Width returns the distance between the ends.
func (s Span) Width() int64 { return s.Upper - s.Lower }

// Plus returns the range of the sums of a value from each span.
func (s Span) Plus(other Span) Span { return Span{s.Lower + other.Lower, s.Upper + other.Upper} }

// Hull returns the smallest span that includes both.
func (s Span) Hull(other Span) Span {
	return Span{min(s.Lower, other.Lower), max(s.Upper, other.Upper)}
}
