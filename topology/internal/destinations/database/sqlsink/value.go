package sqlsink

import (
	"bytes"
	"encoding/base64"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/timetext"
)

// This file converts a JSON value to the text that is sent to the database for its column, and checks
// that no digit is lost. The parts that differ between the databases are in their codecs.
//
// "The column rounds" (columnType.rounds) means that the sink allows a value with more digits than
// the column keeps. fit.go decides that for each column.

const widenColumn = "widen the column"

// These errors contain no data of a record, so the job's status may show them to anyone.
var (
	errRounded   = errors.New("the value would lose digits; " + widenColumn)
	errNotList   = errors.New("the value is not a list")
	errNotBase64 = errors.New("the value is not a string in base64")
	errNotTime   = errors.New("the value is not a time, expected RFC 3339 or epoch milliseconds")
)

func isNull(value []byte) bool { return value[0] == 'n' }

// appendValue appends the database's text for a valid JSON value other than null. It refuses a value
// that the server would change silently, unless the column rounds. It leaves all other checks to the server.
func (t *columnType) appendValue(dst, value []byte) ([]byte, error) {
	switch {
	case !t.array:
		return t.appendScalar(dst, value)
	case value[0] != '[':
		return nil, errNotList
	}
	return t.appendArray(dst, value, 0, new(shape))
}

// appendScalar converts a JSON value for a column that is not an array, or for one element. A JSON
// column takes it as a document. For any other column, a string loses its quotes and escapes. A
// string of only digits is refused for a timestamp or a date: without its quotes, it would be taken
// for epoch milliseconds.
func (t *columnType) appendScalar(dst, value []byte) ([]byte, error) {
	switch {
	case t.class == jsonClass:
		out := t.jsonText.appendDocument(dst, value)
		return out, t.codec.checkDocument(out[len(dst):])
	case value[0] != '"' && t.class == bytesClass:
		return nil, errNotBase64
	case value[0] != '"':
		return t.appendText(dst, value)
	case t.isInstant() && len(bytes.Trim(value, `"0123456789`)) == 0: // "20260131" is not in milliseconds
		return nil, errNotTime
	case bytes.IndexByte(value, '\\') < 0:
		return t.appendText(dst, value[1:len(value)-1])
	}
	text, err := lazyjson.Unquote(nil, value)
	if err != nil {
		return nil, err
	}
	return t.appendText(dst, text)
}

func (t *columnType) isInstant() bool { return t.class == timestampClass || t.class == dateClass }

// appendText appends a value, given as text without quotes, in the form that the column takes. The
// text for a column of bytes is base64.
func (t *columnType) appendText(dst, text []byte) ([]byte, error) {
	if t.class == intClass && t.rounds {
		text = nearestInteger(text)
	}
	if t.class != bytesClass {
		return t.codec.appendText(t, dst, text)
	}
	raw, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return nil, errNotBase64
	}
	return t.codec.appendBytes(dst, raw)
}

// nearestInteger rounds a number half to even, as the servers do when they store a double in an
// integer column. The sink must round by itself because it sends text, which the servers would take
// for an exact number and not for a double. Any text other than a number stays as it is.
func nearestInteger(text []byte) []byte {
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil || !bytes.ContainsAny(text, ".eE") {
		return text
	}
	return strconv.AppendFloat(nil, math.RoundToEven(f), 'f', 0, 64)
}

// checkDigits refuses a number or a time of day with more digits than the column keeps, unless the
// column rounds.
func (t *columnType) checkDigits(text []byte) error {
	switch {
	case t.rounds:
	case t.class == timeClass && fractionDigits(text) > t.scale,
		t.isNumber() && t.scale != anyScale && !fitsScale(text, t.scale),
		t.class == floatClass && isDecimalNumber(text) && !fitsFloat(text, t.bits):
		return errRounded
	}
	return nil
}

// fittingTime returns a time in UTC that the column keeps whole or rounds. isInstant is false for a
// text without an offset.
func (t *columnType) fittingTime(text []byte) (at time.Time, isInstant bool, _ error) {
	at, isInstant, ok := parseTime(string(text))
	if !ok {
		return at, false, errNotTime
	}
	// With cuts, the micro- and nanoseconds that the column cannot keep are dropped, and not rounded.
	if t.cuts {
		at = at.Truncate(time.Duration(math.Pow10(9 - max(t.scale, millisecondDigits))))
	}

	unit := 24 * time.Hour
	if t.class != dateClass {
		unit = time.Duration(math.Pow10(9 - t.scale))
	}
	// The digits of the text are counted too, because a time.Time keeps only nine of them.
	if !t.rounds && (fractionDigits(text) > t.scale || !at.Truncate(unit).Equal(at)) {
		return at, false, errRounded
	}
	return at.UTC(), isInstant, nil
}

// parseTime reads a time as text, or as milliseconds since the epoch. isInstant is true for the
// latter, and for a text with an offset.
func parseTime(text string) (_ time.Time, isInstant, ok bool) {
	if len(text) < len(time.DateOnly) || text[4] != '-' {
		ms, err := strconv.ParseInt(text, 10, 64)
		at := time.UnixMilli(ms).UTC()
		return at, true, err == nil && at.Year() >= 1 && at.Year() <= 9999
	}
	return timetext.Parse(text)
}

// fractionDigits counts the digits after the first point, without the zeros at their end.
func fractionDigits(text []byte) (n int) {
	_, fraction, _ := bytes.Cut(text, []byte("."))
	for i := 0; i < len(fraction) && (fraction[i] >= '0' && fraction[i] <= '9' || fraction[i] == '_'); i++ {
		if fraction[i] != '0' {
			n = i + 1
		}
	}
	return n
}

// trimFraction removes the zeros at the end of a number's fraction, and then a final point.
func trimFraction(number []byte) []byte {
	if bytes.IndexByte(number, '.') < 0 || bytes.ContainsAny(number, "eE") {
		return number
	}
	return bytes.TrimSuffix(bytes.TrimRight(number, "0"), []byte("."))
}

// fitsScale reports whether a number is a multiple of 10^-scale.
func fitsScale(number []byte, scale int) bool {
	number = bytes.TrimSpace(number)
	var exponent int64
	if i := bytes.IndexAny(number, "eE"); i >= 0 {
		exponent, _ = strconv.ParseInt(string(number[i+1:]), 10, 32) // the server refuses an invalid one
		number = number[:i]
	}
	digits := fractionDigits(number)
	if digits == 0 {
		whole, _, _ := bytes.Cut(number, []byte("."))
		// Trailing zeros count as negative digits: 1200 has -2, and so fits the scale -2.
		digits = len(bytes.TrimRight(whole, "0")) - len(whole)
	}
	return int64(digits)-exponent <= int64(scale) || !bytes.ContainsAny(number, "123456789")
}

// numberCharacters are those of a decimal number. strconv also reads NaN and hexadecimal digits.
const numberCharacters = "+-.0123456789eE"

func isDecimalNumber(text []byte) bool {
	return len(text) > 0 && len(bytes.Trim(text, numberCharacters)) == 0
}

// fitsFloat reports whether the nearest float has all digits of a number. That holds for 0.1, but
// not for 16777217 in 32 bits. The number may be the shortest text of the float, or the float's
// exact value rounded to as many digits as the number has.
func fitsFloat(number []byte, bits int) bool {
	f, err := strconv.ParseFloat(string(number), bits)
	digits := significantDigits(string(number))
	return err == nil && (digits == significantDigits(strconv.FormatFloat(f, 'e', -1, bits)) ||
		digits == significantDigits(strconv.FormatFloat(f, 'e', len(digits)-1, 64)))
}

func significantDigits(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "+-0")
}
