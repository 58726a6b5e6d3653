package eventtime

import "math"

// Span is a range of milliseconds that includes both ends.
type Span struct{ Lower, Upper int64 }

// Unbounded includes every number.
var Unbounded = Span{math.MinInt64, math.MaxInt64}

// Narrow shrinks s by a condition of a join, such as right.ts >= left.ts. op is the comparison
// operator, with the column of the right side as its first operand. s is the range of the right
// event time minus the left one. The parameter equal is the range of that difference if both
// operands are equal. So >= raises the lower end of s, <= lowers its upper end, and = does both.
func (s *Span) Narrow(op string, equal Span) {
	// A strict comparison excludes equality, which moves the limit by one millisecond.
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
