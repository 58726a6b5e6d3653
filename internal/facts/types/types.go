// Package types defines the SQL types, their common types and the conversions between them.
package types

import "fmt"

// Kind is a type without its precision and scale.
type Kind uint8

// The kinds. Numbers and times are each ordered from the narrowest to the widest.
const (
	// Invalid is the kind of an expression whose error has been reported.
	Invalid Kind = iota
	// Null is the kind of the literal NULL.
	Null
	Boolean
	TinyInt
	SmallInt
	Int
	BigInt
	Decimal
	Double
	String
	// Bytes is held as a string of hexadecimal digits, and Time as milliseconds since midnight.
	Bytes
	Time
	// Date is held as days since 1970, and the timestamps as milliseconds, unless they are Fine.
	Date
	Timestamp
	TimestampLTZ
	// Millis and Months are the two kinds of intervals.
	Millis
	Months
	// Row is the list of values that forms a group key.
	Row
	// Array, Map and Struct are held as JSON. Struct is the type ROW<...> of SQL.
	Array
	Map
	Struct
	// Variant is any value of JSON.
	Variant
)

var names = [...]string{
	Invalid: "INVALID", Null: "NULL", Boolean: "BOOLEAN", TinyInt: "TINYINT", SmallInt: "SMALLINT", Int: "INT",
	BigInt: "BIGINT", Decimal: "DECIMAL", Double: "DOUBLE", String: "STRING", Date: "DATE", Timestamp: "TIMESTAMP",
	TimestampLTZ: "TIMESTAMP_LTZ", Millis: "INTERVAL DAY TO SECOND", Months: "INTERVAL YEAR TO MONTH", Row: "ROW",
	Bytes: "BYTES", Time: "TIME", Variant: "VARIANT",
}

// MaxPrecision limits the digits of a DECIMAL.
const MaxPrecision = 38

// Type is a SQL type. Every type includes null.
type Type struct {
	Kind Kind
	// Fine marks a timestamp that keeps more than three digits. It is held as RFC 3339 in UTC with nine
	// digits, which sorts as text. Any other timestamp has only milliseconds, whatever its Precision.
	Fine bool
	// Numeric marks a VARIANT that its schema declares as a number. It keeps its digits in a copy, and
	// is a DOUBLE wherever a VARIANT is refused. The text of a type does not have the mark.
	Numeric bool
	// Precision counts all digits of a decimal, or the digits of a second's fraction.
	Precision int
	// Scale counts the digits after the point of a decimal.
	Scale int

	// members is a link for a nested type, and otherwise nil.
	members any
}

// Of returns the type of a kind. A timestamp and a TIME have three digits.
func Of(k Kind) Type {
	t := Type{Kind: k}
	if t.HasClock() {
		t.Precision = 3
	}
	return t
}

// DecimalOf returns a decimal type. If precision exceeds MaxPrecision, the scale shrinks by the
// excess, but not below six digits.
func DecimalOf(precision, scale int) Type {
	if excess := precision - MaxPrecision; excess > 0 {
		precision, scale = MaxPrecision, max(scale-excess, min(scale, 6))
	}
	return Type{Kind: Decimal, Precision: precision, Scale: scale}
}

// keptScale is the number of digits after the point that FitDecimal never gives up. It leaves 20
// digits before the point, which hold every BIGINT. Keeping the whole scale would not do: a quotient
// can have 35 digits after the point, and the remaining 3 could not even hold the number 1000.
const keptScale = 18

// FitDecimal returns a decimal type with whole digits before the point and scale digits after it. If
// their sum exceeds MaxPrecision, it first reduces the scale as far as keptScale, and then the
// digits before the point.
func FitDecimal(whole, scale int) Type {
	scale = min(scale, max(keptScale, MaxPrecision-whole))
	return Type{Kind: Decimal, Precision: min(whole+scale, MaxPrecision), Scale: scale}
}

// String returns the type as SQL.
func (t Type) String() string {
	switch {
	case t.IsNested():
		return t.nestedText()
	case t.Kind == Decimal:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.Precision, t.Scale)
	case t.Fine:
		return fmt.Sprintf("%s(%d EXACT)", names[t.Kind], t.Precision)
	case t.HasClock():
		return fmt.Sprintf("%s(%d)", names[t.Kind], t.Precision)
	}
	return names[t.Kind]
}

// IsInteger reports whether t is one of TINYINT to BIGINT.
func (t Type) IsInteger() bool { return t.Kind >= TinyInt && t.Kind <= BigInt }

// IsNumber reports whether t is an integer, a DECIMAL or a DOUBLE.
func (t Type) IsNumber() bool { return t.Kind >= TinyInt && t.Kind <= Double }

// IsTimestamp reports whether t is a TIMESTAMP or a TIMESTAMP_LTZ.
func (t Type) IsTimestamp() bool { return t.Kind == Timestamp || t.Kind == TimestampLTZ }

// IsTime reports whether t is a timestamp or a DATE.
func (t Type) IsTime() bool { return t.Kind == Date || t.IsTimestamp() }

// HasClock reports whether t is a timestamp or a TIME.
func (t Type) HasClock() bool { return t.Kind == Time || t.IsTimestamp() }

// IsTemporal reports whether t is a timestamp, a DATE or a TIME.
func (t Type) IsTemporal() bool { return t.Kind == Time || t.IsTime() }

// IsInterval reports whether t is an interval.
func (t Type) IsInterval() bool { return t.Kind == Millis || t.Kind == Months }

// IsStorable reports whether a column can have the type.
func (t Type) IsStorable() bool { return t.IsScalar() || t.IsComposite() }

// IsScalar reports whether t is storable and not composite.
func (t Type) IsScalar() bool { return t.Kind >= Boolean && t.Kind <= Months }

// Bits returns the width of an integer type.
func (t Type) Bits() int { return 8 << (t.Kind - TinyInt) }

// WholeDigits returns the number of digits before the point of an integer or a decimal.
func (t Type) WholeDigits() int {
	if t.IsInteger() {
		return [...]int{3, 5, 10, 19}[t.Kind-TinyInt]
	}
	return t.Precision - t.Scale
}

// Common returns the type that holds the values of a and b, and reports whether there is one.
func Common(a, b Type) (Type, bool) {
	if a.Kind > b.Kind {
		a, b = b, a
	}
	switch {
	case a == b, a.Kind == Null:
		return b, b.IsStorable() || b.Kind == Null
	case a.Kind == Variant:
		return Of(Variant), true
	case a.IsNumber() && b.Numeric:
		return Of(Double), true
	case b.IsNested():
		return commonNested(a, b)
	case a.IsNumber() && b.Kind == Decimal:
		return FitDecimal(max(a.WholeDigits(), b.WholeDigits()), max(a.Scale, b.Scale)), true
	case a.IsTime() && b.IsTime(), a.Kind == Time && b.Kind == Time:
		return Type{Kind: b.Kind, Precision: max(a.Precision, b.Precision), Fine: a.Fine || b.Fine}, true
	}
	return b, a.IsNumber() && b.IsNumber()
}

// Castable reports whether CAST converts from one type to the other.
func Castable(from, to Type) bool {
	switch {
	case from.Kind == Null:
		return true
	case !from.IsStorable():
		return false
	case from.Kind == Variant, to.Kind == Variant:
		return from.IsJSON() && to.IsJSON()
	case from.IsNested(), to.IsNested():
		return to.Kind == String || byMember(from, to, Castable)
	case from.IsInterval(), to.IsInterval():
		return from.Kind == to.Kind || to.Kind == String
	case from.Kind == String, to.Kind == String:
		return true
	case from.Kind == Bytes, to.Kind == Bytes:
		return from.Kind == to.Kind
	case from.Kind == Time, to.Kind == Time:
		return from.HasClock() && to.HasClock()
	case to.Kind == Boolean:
		return from.Kind == Boolean || from.IsInteger()
	}
	// What remains are booleans, numbers, dates and timestamps. The last two convert only to each
	// other.
	return from.IsTime() == to.IsTime()
}

// Insertable reports whether INSERT converts from one type to the other without a CAST. It allows
// what Assignable does, DOUBLE to DECIMAL, and a Numeric VARIANT in place of a DOUBLE.
func Insertable(from, to Type) bool {
	if from.IsNested() {
		return byMember(from, to, Insertable)
	}
	return Assignable(from, to) || from.IsNumber() && to.Numeric ||
		(from.Kind == Double || from.Numeric) && (to.Kind == Decimal || to.Kind == Double)
}

// Assignable reports whether the target type has the same kind as the source type, or is a wider
// kind of number. NULL fits every type, and the two kinds of timestamps fit each other. Precision
// and scale do not count; see Lossless.
func Assignable(from, to Type) bool {
	if from.IsNested() {
		return byMember(from, to, Assignable)
	}
	return from.Kind == Null || from.Kind == to.Kind || from.IsTimestamp() && to.IsTimestamp() ||
		from.IsNumber() && to.IsNumber() && from.Kind < to.Kind
}

// Widens reports whether a cast only widens its value, so that a condition that is sent to a
// database can leave the cast out. That holds from a number to a DOUBLE, or to a number with at
// least the same scale. It also holds from a DATE or a timestamp to a timestamp, and from a TIME to
// a TIME, if no digit of a second is lost.
func Widens(from, to Type) bool {
	if from.IsNumber() && to.IsNumber() {
		return to.Kind == Double || Lossless(from, to)
	}
	return from.IsTemporal() && to.HasClock() && from.IsTime() == to.IsTime() && to.KeptDigits() >= from.KeptDigits()
}

// Lossless reports whether an assignment keeps different values apart, which means that it does not
// round. It does not check for overflow. A conversion of another kind to DOUBLE counts as rounding.
func Lossless(from, to Type) bool {
	switch {
	case from.IsNested():
		return byMember(from, to, Lossless)
	case to.Kind == Double:
		return from.Kind == Double
	case to.HasClock():
		return to.KeptDigits() >= from.KeptDigits()
	}
	return to.Scale >= from.Scale
}
