// Package dbcolumn converts the values that Debezium writes for the columns of a database to the JSON
// that their declared SQL types read. Its input is a row that package envelope has unwrapped.
//
// A value that fits no encoding stays as it is, and fails only where an expression reads it. The errors
// of this package are for values that an expression would misread.
package dbcolumn

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Kind is the name of a declared type without its precision, such as timestamp for timestamp(6).
type Kind string

// The kinds, by their names in a pipeline file.
const (
	Number    Kind = "number"
	Decimal   Kind = "decimal"
	Bytes     Kind = "bytes"
	Date      Kind = "date"
	Time      Kind = "time"
	Timestamp Kind = "timestamp"
	Interval  Kind = "interval"
	Months    Kind = "months"
)

// TypeNames lists the texts that ParseType takes.
const TypeNames = "number, decimal(P,S), bytes, date, time, time(P), timestamp(P), interval or months"

// Type is the declared type of a column, or that of the elements of an array.
type Type struct {
	Kind Kind
	// Digits counts the digits after the point of a decimal or of a second. It may be unstated
	// (-1).
	Digits int
}

// unstated stands for the number of digits of a type that is written without parentheses.
const unstated = -1

var (
	typeText   = regexp.MustCompile(`^(number|bytes|date|time|interval|months|time(stamp)?\(\d\)|decimal\(\d+, ?\d\d?\))$`)
	kindText   = regexp.MustCompile(`^[a-z]+`)
	digitsText = regexp.MustCompile(`(\d+)\)`)
)

// ParseType reads one of TypeNames.
func ParseType(text string) (Type, error) {
	if !typeText.MatchString(text) {
		return Type{}, errors.New("expected " + TypeNames)
	}

	t := Type{Kind(kindText.FindString(text)), unstated}
	if digits := digitsText.FindStringSubmatch(text); digits != nil {
		t.Digits, _ = strconv.Atoi(digits[1]) // it has one or two digits
	}
	return t, nil
}

// Encoding has the connector's settings time.precision.mode and binary.handling.mode. Each is empty if
// it is not known.
type Encoding struct{ Time, Binary string }

// The values of Encoding. bySchema is no setting of a connector: it says that a schema has turned all
// times into text.
const (
	adaptive, adaptiveMicroTime  = "adaptive", "adaptive_time_microseconds"
	connect, isoString, bySchema = "connect", "isostring", "schema"
	microseconds, nanoseconds    = "microseconds", "nanoseconds"
	hexText, urlSafe             = "hex", "base64-url-safe"
)

// TimeModes lists the values of Encoding.Time.
func TimeModes() []string {
	return []string{adaptive, adaptiveMicroTime, connect, isoString, microseconds, nanoseconds, bySchema}
}

// BinaryModes lists the values of Encoding.Binary.
func BinaryModes() []string { return []string{"bytes", "base64", urlSafe, hexText} }

// A unit of time is represented by the number of digits that it gives after the seconds.
const millis, micros, nanos = 3, 6, 9

// declaredUnit returns the unit in which Debezium writes a column of type t with
// time.precision.mode=adaptive. An unstated precision counts as six digits, PostgreSQL's default.
func (t Type) declaredUnit() int {
	switch {
	case t.Digits > micros:
		return nanos
	case t.Digits > millis, t.Digits == unstated:
		return micros
	}
	return millis
}

// unit returns the unit of the numbers in a time or a timestamp.
func (e Encoding) unit(t Type) int {
	switch {
	case e.Time == microseconds, e.Time == adaptiveMicroTime && t.Kind == Time:
		return micros
	case e.Time == nanoseconds:
		return nanos
	case e.Time == adaptive, e.Time == adaptiveMicroTime:
		return t.declaredUnit()
	}
	return millis
}

// LeavesUnitOpen reports whether a number in a column of type t may have several units, unless its
// record has a schema.
func (e Encoding) LeavesUnitOpen(t Type) bool {
	return e.Time == "" && (t.Kind == Time || t.Kind == Timestamp) && t.declaredUnit() != millis
}

// InKey names the conversion that a column gets in the key of a row, or returns "" for none. State is
// stored by key, so a conversion that was guessed from the values could separate a row from its state.
// A key is therefore converted only if the user has set the encoding. Checkpoints store the result.
//
// The conversions are those of a time in a finer unit than milliseconds, bytes in another text than
// standard base64, a date or a time with isostring's final Z, a number that a schema has turned
// into the text of a time, and an interval.
func (e Encoding) InKey(t Type) string {
	hasClock := t.Kind == Time || t.Kind == Timestamp
	switch {
	case hasClock && e.unit(t) != millis:
		return fmt.Sprintf("%s(%d)", t.Kind, e.unit(t))
	case t.Kind == Bytes && (e.Binary == hexText || e.Binary == urlSafe):
		return e.Binary
	case e.Time == isoString && (t.Kind == Date || t.Kind == Time), e.Time == bySchema && t.Kind == Number,
		e.Time != "" && (t.Kind == Interval || t.Kind == Months):
		return string(t.Kind)
	}
	return ""
}

// Conversion tells how the values of a column are decoded: its kind, and any encoding after " in ".
// Checkpoints store it.
type Conversion string

// Conversion returns the Conversion of a column of type t. For a decimal, see InBase64.
func (e Encoding) Conversion(t Type) Conversion {
	encoding := ""
	switch {
	case t.Kind == Interval, t.Kind == Months:
		encoding = " in " + microseconds
	case (t.Kind == Time || t.Kind == Timestamp) && e.unit(t) != millis:
		encoding = " in " + unitNames[e.unit(t)]
	case t.Kind == Bytes && e.InKey(t) != "":
		encoding = " in " + e.Binary
	}
	return Conversion(string(t.Kind) + encoding)
}

// InBase64 returns the Conversion of a decimal with a known scale.
func InBase64(scale int) Conversion {
	return Conversion(fmt.Sprint("decimal in base64 with the scale ", scale))
}

// Replaces reports whether c may give a value another meaning than old, the stored Conversion of
// the same column. If old is empty, it is not known, and only a c that names an encoding counts as
// a change.
func (c Conversion) Replaces(old Conversion) bool {
	return c != old && (old != "" || strings.Contains(string(c), " in "))
}
