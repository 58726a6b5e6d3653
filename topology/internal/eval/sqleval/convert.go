package sqleval

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/row"
)

// This file converts scalar values. convert reads a value from a record, whose SQL type is not
// known yet, as the type of its column. castValue implements CAST from one SQL type to another.

// convert reads a value of any kind but null as a scalar type. It accepts any 64-bit value for
// every integer type. SUM of an INT column has the type INT too, so such a column can hold values
// beyond 32 bits.
func convert(v row.Value, to types.Type) (row.Value, error) {
	switch {
	case to.IsInteger() && v.Kind() == row.IsInt, to.Kind == types.String && v.Kind() == row.IsString:
		return v, nil
	case to.Kind == types.String && v.Kind() == row.IsJSON:
		return row.OfText(v.Text()), nil
	case to.Kind == types.String:
		text, err := v.AppendJSON(nil)
		return row.OfText(text), err
	case to.Kind == types.Variant:
		return toVariant(v)
	case v.Kind() == row.IsString:
		v = row.OfText(bytes.TrimSpace(v.Text()))
	}
	switch {
	case to.Kind == types.Boolean:
		return toBoolean(v, to)
	case to.Kind == types.Bytes:
		return toBytes(v, to)
	case to.Kind == types.Time:
		return toTimeOfDay(v, to)
	case to.IsTime():
		return toTime(v, to)
	case to.Kind == types.Double:
		return toDouble(v, to)
	}
	return toExact(v, to)
}

// Respell converts v, which must not be null, to the scalar type t, and returns it in the form that
// a sink writes, such as base64 for BYTES. ok is false if v is no value of that type.
func Respell(v row.Value, t types.Type) (_ row.Value, ok bool) {
	v, err := convert(v, t)
	if err == nil {
		v, err = written(v, t, []byte("T"))
	}
	return v, err == nil
}

// toExact reads a DECIMAL or an integer. It rounds a DECIMAL to its scale, but refuses a fraction
// for an integer.
func toExact(v row.Value, to types.Type) (row.Value, error) {
	exact, err := v.As(row.Decimal)
	if err != nil {
		return null, cannotRead(v, to)
	}
	if to.Kind == types.Decimal {
		return fit(exact.Text(), to)
	}
	if n, whole := decimal.Int64(exact.Text()); whole {
		return row.OfInt(n), nil
	}
	return null, cannotRead(v, to)
}

func toBoolean(v row.Value, to types.Type) (row.Value, error) {
	if v.Kind() == row.IsBool || v.Kind() == row.IsInt {
		return row.OfBool(v.Bool()), nil
	}
	switch strings.ToLower(string(v.Text())) {
	case "true", "t", "yes", "y", "1":
		return row.OfBool(true), nil
	case "false", "f", "no", "n", "0":
		return row.OfBool(false), nil
	}
	return null, cannotRead(v, to)
}

func toDouble(v row.Value, to types.Type) (row.Value, error) {
	if v.IsNumber() {
		return double(v.Float(), v)
	}
	if named, ok := parseNonFinite(v.Text()); ok {
		return named, nil
	}
	f, err := strconv.ParseFloat(string(v.Text()), 64)
	// ParseFloat also takes the digit separators of Go, and spellings such as inf.
	if err != nil || bytes.ContainsRune(v.Text(), '_') || row.OfDouble(f).IsNamedFloat() {
		return null, cannotRead(v, to)
	}
	return double(f)
}

// toTime reads a date or a timestamp from its text, or from an integer. The integer counts days
// since the Unix epoch for a DATE, and milliseconds otherwise.
func toTime(v row.Value, to types.Type) (row.Value, error) {
	if v.Kind() == row.IsInt {
		at, err := timeValue(millisOf(v, types.Type{Kind: to.Kind}), to)
		// A number of days beyond 32 bits could overflow in millisOf, and then look like a valid
		// date.
		if err != nil || to.Kind == types.Date && v.Int() != int64(int32(v.Int())) {
			return null, cannotRead(v, to)
		}
		return at, nil
	}
	t, _, ok := timetext.Parse(string(v.Text()))
	// Spellings such as 4 Mar 2026 are tried second, because rewriting them allocates.
	if !ok {
		t, _, ok = timetext.Parse(timetext.WithISODate(string(v.Text())))
	}
	if !ok {
		return null, cannotRead(v, to)
	}
	return valueAt(t, to)
}

// toTimeOfDay reads a TIME from its text, or from the milliseconds since midnight.
func toTimeOfDay(v row.Value, to types.Type) (row.Value, error) {
	millis, ok := v.Int(), v.Kind() == row.IsInt
	if v.Kind() == row.IsString {
		millis, ok = timetext.ParseTimeOfDay(string(v.Text()))
	}
	if !ok || millis < 0 || millis >= types.Day {
		return null, cannotRead(v, to)
	}
	return timeValue(millis, to)
}

func doesNotFit(t types.Type) error { return fmt.Errorf("the number does not fit into %s", t) }

// fit rounds a decimal to the scale of t, and checks its precision.
func fit(digits []byte, t types.Type) (row.Value, error) {
	whole, fraction, _ := bytes.Cut(digits, []byte("."))
	if len(fraction) != t.Scale {
		var err error
		if digits, err = decimal.Round(digits, int64(t.Scale), decimal.HalfUp); err != nil {
			return null, err
		}
		whole, _, _ = bytes.Cut(digits, []byte("."))
	}
	if len(bytes.TrimLeft(whole, "-0")) > t.WholeDigits() {
		return null, doesNotFit(t)
	}
	return row.OfDecimal(digits), nil
}

// fitSmall rounds a decimal to the scale of t, and reports whether it fits the precision.
func fitSmall(number decimal.Small, t types.Type) (decimal.Small, bool) {
	number, ok := number.Round(t.Scale)
	return number, ok && number.Fits(t.Precision, t.Scale)
}

// parseDecimal reports false unless text is a small number that fits into t.
func parseDecimal(text []byte, t types.Type) (decimal.Small, bool) {
	if number, ok := decimal.ParseSmall(text); ok {
		return fitSmall(number, t)
	}
	return decimal.Small{}, false
}

// cast builds CAST, and the casts such as TRY_CAST that give null instead of an error. Before it
// gives null, the internal function implied.LenientCast also tries the spellings of a time that
// lenientText accepts.
func cast(e *expr.Expr) body {
	from, to := layoutOf(e.Args[0].Type), layoutOf(e.Type)
	return func(args []row.Value) (row.Value, error) {
		v, err := from.change(args[0], to, castValue)
		if err != nil && e.Name == implied.LenientCast {
			v, err = readTime(lenientText, args[0], e.Type)
		}
		// Scripts rely on TRY_CAST to give null for each text that is no finite number.
		if e.Name != "CAST" && (err != nil || v.IsNamedFloat() && from.Kind == types.String) {
			return null, nil //nolint:nilerr // only CAST reports the error
		}
		return v, err
	}
}

// castValue casts to a scalar type or to VARIANT.
func castValue(v row.Value, from, to types.Type) (_ row.Value, err error) {
	switch {
	case to.Kind == types.Variant:
		return toVariant(v)
	case from.Kind == types.Variant:
		return castVariant(v, to)
	case from.IsNested():
		return formatNested(v, from)
	case to.Kind == types.String:
		return format(v, from)
	case from.Kind == types.String && to.Kind == types.Bytes:
		return ofBytes(v.Text())
	case from.Kind == types.Boolean:
		return convert(row.OfInt(v.Int()), to)
	case to.IsInteger():
		return truncate(v, to)
	case from.Kind == types.String && to.IsTime():
		v, err = readTime(castParser(to), v, to)
	case from.Fine:
		v, err = valueAt(fineTime(v), to)
	case from.IsTemporal():
		v, err = timeValue(millisOf(v, from), to)
	default:
		v, err = convert(v, to)
	}
	// A cast to a type such as TIMESTAMP(0) cuts off the digits that the type lacks.
	if to.IsTimestamp() && to.Precision < 3 {
		v = row.OfInt(floorTo(v.Int(), millisPerDigit[to.Precision]))
	}
	return v, err
}

// truncate casts a number or a string to an integer type.
func truncate(v row.Value, to types.Type) (row.Value, error) {
	n, fits := v.Int(), true
	switch v.Kind() {
	case row.IsInt:
	case row.IsFloat:
		n, fits = int64(v.Float()), v.Float() >= -0x1p63 && v.Float() < 0x1p63
	default:
		digits, err := decimal.Parse(bytes.TrimSpace(v.Text()))
		if err != nil {
			return null, cannotRead(v, to)
		}
		whole, _, _ := bytes.Cut(digits, []byte("."))
		n, fits = decimal.Int64(whole)
	}
	// The shifts change n unless it fits into the bits of the type, such as 32 for INT.
	if unused := 64 - to.Bits(); !fits || n<<unused>>unused != n {
		return null, doesNotFit(to)
	}
	return row.OfInt(n), nil
}

// format casts to STRING.
func format(v row.Value, from types.Type) (row.Value, error) {
	switch {
	case from.Kind == types.Boolean:
		return row.OfString(strings.ToUpper(strconv.FormatBool(v.Bool()))), nil
	case v.IsNamedFloat():
		text, err := v.AppendText(nil)
		return row.OfText(text), err
	case from.Kind == types.Double:
		return row.OfString(formatDouble(v.Float())), nil
	case from.Kind == types.Date:
		return row.OfString(timeOf(v, from).Format(time.DateOnly)), nil
	case from.IsTimestamp():
		return row.OfString(timeOf(v, from).Format(withFraction(time.DateTime+allDigits, from))), nil
	case from.Kind == types.Time:
		return row.OfString(timeOf(v, from).Format(withFraction(time.TimeOnly+allDigits, from))), nil
	case from.IsInterval():
		return row.OfString(formatInterval(v.Int(), from)), nil
	case from.Kind == types.Variant: // a member of a nested value
		text, err := v.AppendJSON(nil)
		return row.OfText(text), err
	case from.Kind == types.Bytes:
		return charsets["UTF8"].decode(Bytes(v))
	}
	return convert(v, types.Of(types.String))
}

const allDigits = ".000000000"

// withFraction shortens a layout for time.Format that ends with allDigits, so that it writes as
// many digits of a second as the precision of t.
func withFraction(layout string, t types.Type) string {
	return strings.TrimSuffix(layout[:len(layout)-len(allDigits)+len(".")+t.Precision], ".")
}

// formatDouble returns the text of a DOUBLE, which always has a point. It uses an exponent if the
// magnitude is below 0.001 or at least 10,000,000, as in 1.0E7.
func formatDouble(f float64) string {
	digits, exponent := strconv.FormatFloat(f, 'f', -1, 64), ""
	if size := math.Abs(f); size != 0 && (size < 1e-3 || size >= 1e7) {
		digits, exponent, _ = strings.Cut(strconv.FormatFloat(f, 'E', -1, 64), "E")
		n, _ := strconv.Atoi(exponent) // FormatFloat wrote it
		exponent = "E" + strconv.Itoa(n)
	}
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	return digits + exponent
}
