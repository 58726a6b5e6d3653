package protobuf

import (
	"bytes"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// known appends the fields of a well-known message, such as a Timestamp or a wrapper, whose JSON is
// not an object of its fields. limits applies only to decimals. For a timestamp, duration, date or
// time, the parse functions below return the integer fields (type ints) in the order of their field
// numbers.
func (e *encoder) known(dst []byte, p *plan, limits digits, value []byte, depth int) ([]byte, error) {
	var n ints
	var err error
	switch p.shape {
	case bareShape:
		return e.field(dst, &p.fields[0], value, depth)
	case valueShape:
		return e.anyValue(dst, p, value, depth)
	case textDecimalShape, binaryDecimalShape:
		return e.decimal(dst, p.shape, limits, value)
	case timestampShape:
		n, err = e.parseTimestamp(value)
	case durationShape:
		n, err = e.parseDuration(value)
	case dateShape:
		n, err = parseDate(value)
	default:
		n, err = e.parseTime(value)
	}
	if err == nil && !n.valid(p.shape) {
		err = fmt.Errorf("%s is outside the range of %s", logical.Show(value), p.name)
	}
	for i, v := range n {
		dst = appendIntField(dst, protowire.Number(i+1), v)
	}
	return dst, err
}

// appendIntField appends a varint field. It omits 0, which is what an absent field reads as.
func appendIntField(dst []byte, number protowire.Number, v int64) []byte {
	if v == 0 {
		return dst
	}
	return protowire.AppendVarint(protowire.AppendTag(dst, number, protowire.VarintType), uint64(v))
}

// parseTimestamp refuses a number, because nothing tells its unit.
func (e *encoder) parseTimestamp(value []byte) (ints, error) {
	if logical.IsNumber(value) {
		return ints{}, logical.Mismatch("a timestamp such as 2026-01-31T13:45:00Z", value)
	}
	parse := logical.ParseInstant
	if e.assumesUTC {
		parse = logical.ParseInstantOrUTC
	}
	seconds, nanos, err := parse(value)
	return ints{seconds, int64(nanos)}, err
}

// parseDuration splits a decimal number of seconds into seconds and nanos, which both get its sign.
// For example, -1.5 gives -1 and -500000000.
func (e *encoder) parseDuration(value []byte) (n ints, err error) {
	text, err := e.plainDecimal(value, digits{scale: nanosScale})
	if err != nil {
		return n, err
	}
	seconds, nanos, _ := bytes.Cut(text, []byte("."))
	if n[0], err = logical.ParseInt(seconds, 64); err != nil {
		return n, err
	}
	n[1], err = logical.ParseInt(nanos, 64)
	if text[0] == '-' {
		n[1] = -n[1]
	}
	return n, err
}

// parseDate returns the year, month and day of a JSON string. A google.type.Date may have 0 for an
// unspecified part, as in "0000-12-24". Package logical refuses that, so the plain form is parsed
// here, and only other spellings go to that package. A number is refused.
func parseDate(value []byte) (ints, error) {
	var buf [24]byte
	n, rest, ok := cutInts(value, `"0000-00-00`)
	if ok && string(rest) == `"` {
		return n, nil
	}
	if days, err := logical.ParseDate(value); err == nil && !logical.IsNumber(value) {
		if n, _, ok = cutInts(logical.AppendDate(buf[:0], days), `"0000-00-00"`); ok {
			return n, nil
		}
	}
	return n, logical.Mismatch("a date such as 2026-01-31", value)
}

// parseTime returns the hours, minutes, seconds and nanos of a JSON string. A google.type.TimeOfDay
// may have a leap second, which package logical refuses. So that package parses only the fraction,
// as a time just after midnight.
func (e *encoder) parseTime(value []byte) (ints, error) {
	n, rest, ok := cutInts(value, `"00:00:00`)
	if ok {
		var err error
		e.text = append(append(e.text[:0], `"00:00:00`...), rest...)
		n[3], err = logical.ParseTime(e.text, nanosScale)
		ok = err == nil
	}
	if !ok {
		return n, logical.Mismatch("a time such as 13:45:00, with at most 9 digits after the seconds", value)
	}
	return n, nil
}

// cutInts matches the start of text against a pattern, in which each run of zeros is a number. It
// returns the numbers and the text after the match. The pattern must not begin with a zero.
func cutInts(text []byte, pattern string) (n ints, rest []byte, ok bool) {
	if len(text) < len(pattern) {
		return n, nil, false
	}
	at := -1
	for i, c := range text[:len(pattern)] {
		switch {
		case pattern[i] == '0' && c-'0' <= 9:
			n[at] = n[at]*10 + int64(c-'0')
		case pattern[i] == c:
			at++
		default:
			return n, nil, false
		}
	}
	return n, text[len(pattern):], true
}

// unscaled leaves the unscaled form of a decimal in e.scratch, and returns its scale. That form is
// the digits without the point, as a big-endian integer: 1.25 is 125 with the scale 2.
func (e *encoder) unscaled(value []byte, limits digits) (scale int, err error) {
	scale = limits.scale
	if scale == anyScale {
		if scale, err = logical.Scale(value); err != nil {
			return 0, err
		}
	}
	e.scratch, err = logical.ParseDecimal(e.scratch[:0], value, limits.precision, scale)
	return scale, err
}

// plainDecimal returns a decimal without an exponent. The result is valid until the next call.
func (e *encoder) plainDecimal(value []byte, limits digits) ([]byte, error) {
	scale, err := e.unscaled(value, limits)
	if err == nil {
		e.text, err = logical.AppendDecimal(e.text[:0], e.scratch, scale)
	}
	return e.text, err
}

// decimal appends the fields of a decimal message. A google.type.Decimal has the text in field 1. A
// confluent.type.Decimal has the unscaled value in field 1, the precision in 2 and the scale in 3.
func (e *encoder) decimal(dst []byte, s shape, limits digits, value []byte) ([]byte, error) {
	text, err := e.plainDecimal(value, limits)
	if err != nil {
		return nil, err
	}
	dst = protowire.AppendTag(dst, 1, protowire.BytesType)
	if s == textDecimalShape {
		return protowire.AppendBytes(dst, text), nil
	}
	// Confluent's Java deserializer rounds the value to the precision in field 2, so that field
	// must be the number of digits of this value.
	_, fraction, _ := bytes.Cut(text, []byte("."))
	significant := bytes.TrimLeft(text, "-0.")
	precision := max(len(significant)-bytes.Count(significant, []byte(".")), 1)
	dst = appendIntField(protowire.AppendBytes(dst, e.scratch), 2, int64(precision))
	return appendIntField(dst, 3, int64(len(fraction))), nil
}

// anyValue appends a google.protobuf.Value, whose numbers are doubles.
func (e *encoder) anyValue(dst []byte, p *plan, value []byte, depth int) ([]byte, error) {
	member := numberValue
	switch value[0] {
	case 'n':
		return append(protowire.AppendTag(dst, p.fields[nullValue].number, protowire.VarintType), 0), nil
	case '"':
		member = stringValue
	case 't', 'f':
		member = boolValue
	case '{':
		member = structValue
	case '[':
		member = listValue
	default:
		if !e.survivesDouble(value) {
			return nil, fmt.Errorf("google.protobuf.Value holds numbers as doubles, which would round %s; "+
				"give the field's type under schema.fields, or make the number a string", logical.Show(value))
		}
	}
	return e.tagged(dst, &p.fields[member], value, depth)
}

// survivesDouble reports whether a number has the same value after a round trip through a double.
func (e *encoder) survivesDouble(value []byte) bool {
	f, err := logical.ParseFloat(value, 64)
	if err != nil {
		return false
	}
	e.text = logical.AppendFloat(e.text[:0], f, 64)
	// The exponents need no comparison. Rounding to a double gives zero or changes a number by at
	// most a factor of two, while equal digits with another exponent would differ tenfold or more.
	e.scratch = appendSignificant(e.scratch[:0], e.text)
	e.text = appendSignificant(e.text[:0], value)
	return bytes.Equal(e.scratch, e.text)
}

// appendSignificant appends the digits of a number, without leading and trailing zeros.
func appendSignificant(dst, number []byte) []byte {
	if i := bytes.IndexAny(number, "eE"); i >= 0 {
		number = number[:i]
	}
	whole, fraction, _ := bytes.Cut(bytes.Trim(number, "-0."), []byte("."))
	return append(append(dst, whole...), fraction...)
}
