package types

import "slices"

// TimestampOf returns a timestamp type of kind k with the given number of fractional digits of a
// second. With more than three, the type is Fine; see Type.Fine.
func TimestampOf(k Kind, digits int) Type { return Type{Kind: k, Precision: digits, Fine: digits > 3} }

// KeptDigits returns the number of fractional digits of a second that a cast to t keeps.
func (t Type) KeptDigits() int {
	if t.Fine {
		return t.Precision
	}
	return min(t.Precision, 3)
}

// UnitDigits returns the unit in which a schema, such as one of Avro, must count the times of t to
// lose no digit: 3 for milliseconds, 6 for microseconds, or 9 for nanoseconds.
func (t Type) UnitDigits() int { return max(3, (t.KeptDigits()+2)/3*3) }

// As returns the timestamp type of kind k that holds the values of t.
func (t Type) As(k Kind) Type {
	if t.Fine {
		return TimestampOf(k, t.Precision)
	}
	return Of(k)
}

// Holding returns the type to use for t when its values are converted from the type from. A
// timestamp stays Fine only if from can have digits below a millisecond, as a Fine timestamp or a
// string can. Otherwise it is held as a number of milliseconds, which is faster.
func (t Type) Holding(from Type) Type {
	t.Fine = t.Fine && (from.Fine || from.Kind == String)
	return t
}

// HoldsFine reports whether t or one of its members, at any depth, is Fine.
func (t Type) HoldsFine() bool {
	return t.Fine || t.Key().Fine ||
		slices.ContainsFunc(t.Members(), func(m Member) bool { return m.Type.HoldsFine() })
}

// InMillis returns t with three digits in each Fine timestamp.
func (t Type) InMillis() Type { return t.replaceFine(func(fine Type) Type { return Of(fine.Kind) }) }

// Declared returns the text of t as a script declares it, which is without the word EXACT that
// String writes for a Fine timestamp.
func (t Type) Declared() string {
	return t.replaceFine(func(fine Type) Type { return Type{Kind: fine.Kind, Precision: fine.Precision} }).String()
}

// replaceFine returns t with each Fine timestamp, at any depth, replaced by the result of with.
func (t Type) replaceFine(with func(Type) Type) Type {
	switch {
	case t.Fine:
		return with(t)
	case !t.HoldsFine():
		return t
	case t.Kind == Map:
		return MapOf(t.Key().replaceFine(with), t.Element().replaceFine(with))
	}

	members := t.Members()
	for i, m := range members {
		members[i].Type = m.Type.replaceFine(with)
	}
	return Nest(t.Kind, members...)
}
