package protobuf

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// The ranges of the well-known types.
const (
	nanosPerSecond = 1e9
	nanosScale     = 9
	// minTimestamp and maxTimestamp are the first second of year 1 and the last of year 9999.
	minTimestamp, maxTimestamp = -62135596800, 253402300799
	// maxDuration is 10,000 years in seconds.
	maxDuration = 315576000000
)

// ints are the int fields of a well-known message, in the order of their numbers. A Timestamp and a
// Duration have seconds and nanos. A Date has year, month and day. A TimeOfDay has hours, minutes,
// seconds and nanos.
type ints [4]int64

// known appends a well-known message, such as a Timestamp or a wrapper, whose JSON is not an object
// of its fields.
func (d *decoder) known(dst []byte, p *plan, slots []slot, depth int) (_ []byte, err error) {
	switch p.shape {
	// A wrapper such as Int32Value, a Struct or a ListValue is written as its only field.
	case bareShape:
		return d.field(dst, &p.fields[0], &slots[0], depth)
	case valueShape:
		// A Value is a oneof. It is null if it has the member null_value or no member.
		for i := numberValue; i <= listValue; i++ {
			if slots[i].isSet() {
				return d.value(dst, &p.fields[i], slots[i].part, depth)
			}
		}
		return append(dst, "null"...), nil
	case textDecimalShape:
		return d.textDecimal(dst, d.bytes(slots[0].part))
	case binaryDecimalShape:
		// The fields are the unscaled value, the precision and the scale. The precision is ignored.
		return logical.AppendDecimal(dst, d.bytes(slots[0].part), int(int64(d.number(&p.fields[2], slots[2].part))))
	}
	var n ints
	for i := range p.fields {
		n[i] = int64(d.number(&p.fields[i], slots[i].part))
	}
	if !n.valid(p.shape) {
		parts := n // Passing n itself to Errorf would move it to the heap for valid messages too.
		return nil, fmt.Errorf("%v is not a valid %s", parts[:len(p.fields)], p.name)
	}
	return n.appendJSON(dst, p.shape), nil
}

func between(n, low, high int64) bool { return low <= n && n <= high }

// valid reports whether n is within the range of the well-known type with the shape s.
func (n *ints) valid(s shape) bool {
	const maxNanos = nanosPerSecond - 1
	switch s {
	case timestampShape:
		return between(n[0], minTimestamp, maxTimestamp) && between(n[1], 0, maxNanos)
	case durationShape:
		// The seconds and the nanos must not have opposite signs.
		return between(n[0], 0, maxDuration) && between(n[1], 0, maxNanos) ||
			between(n[0], -maxDuration, 0) && between(n[1], -maxNanos, 0)
	case dateShape:
		// In a google.type.Date, 0 means that the year, the month or the day is not specified.
		return between(n[0], 0, 9999) && between(n[1], 0, 12) && between(n[2], 0, daysIn(n[0], n[1]))
	}
	// google.type.TimeOfDay allows 24:00:00 and leap seconds.
	return between(n[0], 0, 24) && between(n[1], 0, 59) && between(n[2], 0, 60) && between(n[3], 0, maxNanos)
}

// daysIn returns the number of days in a month. An unspecified year or month, which is 0, allows the
// most days: package time takes year 0 for a leap year, and month 0 for a December.
func daysIn(year, month int64) int64 {
	return int64(time.Date(int(year), time.Month(month+1), 0, 0, 0, 0, 0, time.UTC).Day())
}

// appendJSON appends the JSON of n, which must be valid. A Duration is a number of seconds. A
// Timestamp, a Date and a TimeOfDay are strings.
func (n *ints) appendJSON(dst []byte, s shape) []byte {
	switch s {
	case timestampShape:
		return logical.AppendInstant(dst, n[0], int32(n[1]))
	case durationShape:
		seconds, nanos := n[0], n[1]
		if seconds < 0 || nanos < 0 {
			dst, seconds, nanos = append(dst, '-'), -seconds, -nanos
		}
		return appendPadded(strconv.AppendInt(dst, seconds, 10), '.', nanos, nanosPerSecond)
	case dateShape:
		dst = appendPadded(appendPadded(dst, '"', n[0], 10000), '-', n[1], 100)
		return append(appendPadded(dst, '-', n[2], 100), '"')
	}
	dst = appendPadded(appendPadded(dst, '"', n[0], 100), ':', n[1], 100)
	return append(appendPadded(appendPadded(dst, ':', n[2], 100), '.', n[3], nanosPerSecond), '"')
}

// appendPadded appends prefix and then n, with as many digits as limit has zeros. limit is a power
// of ten above n. For example, '-', 7 and 100 give "-07": prefix overwrites the 1 of 107.
func appendPadded(dst []byte, prefix byte, n, limit int64) []byte {
	at := len(dst)
	dst = strconv.AppendInt(dst, limit+n, 10)
	dst[at] = prefix
	return dst
}

// textDecimal appends the string of a google.type.Decimal, which may be empty, "+.5" or "2.5e8".
func (d *decoder) textDecimal(dst, text []byte) ([]byte, error) {
	if len(text) == 0 {
		return append(dst, '0'), nil
	}
	scale, err := logical.Scale(text)
	if err == nil {
		d.scratch, err = logical.ParseDecimal(d.scratch[:0], text, 0, scale)
	}
	// Package logical would take a quote for the start of a JSON string.
	if err != nil || bytes.HasPrefix(text, []byte{'"'}) {
		return nil, fmt.Errorf("%.48q is not a decimal with at most %d digits on each side of the point",
			text, logical.MaxDigits)
	}
	return logical.AppendDecimal(dst, d.scratch, scale)
}
