package parquetfile

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
)

// Parser converts a valid JSON value other than null to its plain form, and reports whether it fits.
// It appends the result to buffer, which must be empty.
type Parser func(buffer, value []byte) (plain []byte, fits bool)

// NewParser returns the parser for a column of type t; see newLeaf for the column's type. If cutsTimes
// is true, a timestamp loses the digits of a second that the column cannot keep. rounded, unless it is
// nil, is called for each rounded quotient.
func NewParser(t *schema.Type, cutsTimes bool, rounded func()) Parser {
	exact := exactParser(t)
	switch {
	case t.Quotient:
		return rounding(exact, t.Scale, rounded)
	case cutsTimes && (t.Kind == schema.Timestamp || t.Kind == schema.LocalTimestamp):
		return cutting(exact, &schema.Type{Kind: t.Kind, Scale: t.Scale})
	}
	return exact
}

func exactParser(t *schema.Type) Parser {
	switch t.Kind {
	case schema.Bool:
		return parseBool
	case schema.Int:
		return parseInt
	case schema.Float:
		return parseFloat
	case schema.String:
		return parseString
	case schema.Bytes:
		return parseBytes
	case schema.UUID:
		return parseUUID
	case schema.Date:
		return parseDate
	case schema.Decimal:
		return decimalParser(t.Precision, t.Scale)
	case schema.Time:
		return timeParser(storedScale(t))
	case schema.Timestamp, schema.LocalTimestamp:
		return timestampParser(storedScale(t))
	}
	return func(buffer, v []byte) ([]byte, bool) { return append(buffer, v...), true }
}

// rounding returns a parser that rounds a value which does not fit, and tries again.
func rounding(exact Parser, scale int, rounded func()) Parser {
	return func(buffer, v []byte) ([]byte, bool) {
		if plain, fits := exact(buffer, v); fits {
			return plain, true
		}
		plain, fits := exact(buffer, roundDecimal(v, scale))
		if fits && rounded != nil {
			rounded()
		}
		return plain, fits
	}
}

// cutting returns a parser that drops the excess digits of a timestamp which does not fit, and tries
// again. It copies the value first, because logical.CutTimes works in place.
func cutting(exact Parser, t *schema.Type) Parser {
	return func(buffer, v []byte) ([]byte, bool) {
		if plain, fits := exact(buffer, v); fits {
			return plain, true
		}
		v = bytes.Clone(v)
		logical.CutTimes(v, t)
		return exact(buffer, v)
	}
}

func appendInt64(dst []byte, n int64) []byte { return binary.LittleEndian.AppendUint64(dst, uint64(n)) }

func parseBool(buffer, v []byte) ([]byte, bool) {
	if v[0] == 't' {
		return append(buffer, 1), true
	}
	return append(buffer, 0), v[0] == 'f'
}

func parseInt(buffer, v []byte) ([]byte, bool) {
	if n, ok := shortNumber(v, 0, maxInt64Digits); ok {
		return appendInt64(buffer, n), true
	}
	n, err := logical.ParseInt(v, 64)
	return appendInt64(buffer, n), err == nil
}

// shortNumber is a shortcut for the usual spelling of a number. It returns v times ten to the power of
// scale. It reports false if v has an exponent or more than scale digits after the point, or if the
// result may have more than precision digits, which must not exceed maxInt64Digits.
func shortNumber(v []byte, scale, precision int) (n int64, ok bool) {
	digits := v
	if v[0] == '-' {
		digits = v[1:]
	}
	whole, places := len(digits), 0
	for i, c := range digits {
		switch {
		case c-'0' <= 9:
			n = n*10 + int64(c-'0')
		case c == '.':
			whole, places = i, len(digits)-i-1
		default:
			return 0, false
		}
	}
	if places > scale || whole+scale > precision {
		return 0, false
	}
	for range scale - places {
		n *= 10
	}
	if v[0] == '-' {
		n = -n
	}
	return n, true
}

func parseFloat(buffer, v []byte) ([]byte, bool) {
	f, err := logical.ParseFloat(v, 64)
	return binary.LittleEndian.AppendUint64(buffer, math.Float64bits(f)), err == nil
}

func parseString(buffer, v []byte) ([]byte, bool) {
	if v[0] != '"' {
		return buffer, false
	}
	text, err := lazyjson.Unquote(buffer, v)
	return text, err == nil
}

func parseBytes(buffer, v []byte) ([]byte, bool) {
	raw, err := logical.ParseBytes(buffer, v)
	return raw, err == nil
}

func parseUUID(buffer, v []byte) ([]byte, bool) {
	id, err := logical.ParseUUID(v)
	return append(buffer, id[:]...), err == nil
}

func parseDate(buffer, v []byte) ([]byte, bool) {
	v, ok := timeText(v)
	days, err := logical.ParseDate(v)
	return binary.LittleEndian.AppendUint32(buffer, uint32(days)), ok && err == nil
}

// decimalParser returns the unscaled integer: as an INT64 if it fits, and otherwise in big-endian bytes.
func decimalParser(precision, scale int) Parser {
	size, isInt := max(8, DecimalSize(precision)), precision <= maxInt64Digits
	return func(buffer, v []byte) ([]byte, bool) {
		if isInt {
			if n, ok := shortNumber(v, scale, precision); ok {
				return appendInt64(buffer, n), true
			}
		}
		unscaled, err := logical.ParseDecimal(slices.Grow(buffer, size), v, precision, scale)
		if err != nil {
			return buffer, false
		}
		unscaled = signExtend(unscaled, size)
		if isInt {
			slices.Reverse(unscaled)
		}
		return unscaled, true
	}
}

// roundDecimal rounds v to scale digits after the point. Ties round away from zero. If v is not a
// decimal, it is returned as it is.
func roundDecimal(v []byte, scale int) []byte {
	// Scale also rejects a huge exponent, which big.Rat would expand to all its digits.
	if _, err := logical.Scale(v); err != nil {
		return v
	}

	number, ok := new(big.Rat).SetString(string(bytes.Trim(v, `"`)))
	if !ok {
		return v
	}
	return []byte(number.FloatString(scale))
}

// signExtend widens a big-endian two's complement in place. Its capacity must be at least size.
func signExtend(number []byte, size int) []byte {
	sign, wide := byte(int8(number[0])>>7), number[:size]
	copy(wide[size-len(number):], number)
	for i := range size - len(number) {
		wide[i] = sign
	}
	return wide
}

// timeParser takes a time of day with scale digits after the seconds. It takes only text, and nothing
// beyond 24:00:00.
func timeParser(scale int) Parser {
	day := 24 * 60 * 60 * int64(math.Pow10(scale))
	return func(buffer, v []byte) ([]byte, bool) {
		n, err := logical.ParseTime(v, scale)
		return appendInt64(buffer, n), err == nil && !logical.IsNumber(v) && n >= 0 && n <= day
	}
}

// timestampParser takes a timestamp with scale digits after the seconds. It takes a text without an
// offset as it is, and converts one with an offset to UTC. A number is epoch milliseconds.
func timestampParser(scale int) Parser {
	return func(buffer, v []byte) ([]byte, bool) {
		v, ok := timeText(v)
		n, err := logical.ParseLocalTimestamp(v, scale)
		if err != nil {
			n, err = logical.ParseTimestamp(respelled(v), scale)
		}
		return appendInt64(buffer, n), ok && err == nil
	}
}

// timeText replaces epoch milliseconds by RFC 3339, so that a number means the same in every column.
// It reports false for a number outside the years 1 to 9999, which is probably in another unit, such
// as microseconds.
func timeText(v []byte) ([]byte, bool) {
	if !logical.IsNumber(v) {
		return v, true
	}
	millis, err := logical.ParseInt(v, 64)
	year := time.UnixMilli(millis).UTC().Year()
	return logical.AppendTimestamp(nil, millis, 3), err == nil && year >= 1 && year <= 9999
}

// respelled replaces another spelling of a time by RFC 3339.
func respelled(v []byte) []byte {
	text, _ := logical.ParseString(v) // if v is not a string, Parse fails too
	if at, _, ok := timetext.Parse(string(text)); ok {
		return at.UTC().AppendFormat(nil, `"`+time.RFC3339Nano+`"`)
	}
	return v
}
