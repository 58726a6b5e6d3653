package dbcolumn

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/numbertext"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
)

// Debezium writes a time or a timestamp as a number whose unit depends on the connector's settings
// and on the column's precision. Expressions read such a number as milliseconds. This file finds
// the unit, and turns a number in a finer unit into text.

const millisPerDay = 24 * 60 * 60 * 1000

// firstMillis starts the year 1, and endMillis the year 10000.
const firstMillis, endMillis = -62135596800000, 253402300800000

var unitNames = [...]string{millis: "milliseconds", micros: microseconds, nanos: nanoseconds}

// SQL has no infinite times, so they become its last and its first time.
const (
	lastDate, lastTimestamp   = `"9999-12-31"`, `"9999-12-31T23:59:59.999999999Z"`
	firstDate, firstTimestamp = `"0001-01-01"`, `"0001-01-01T00:00:00Z"`
)

// appendDate replaces an infinite date, and removes the Z of a date such as "2026-01-31Z". It
// copies any other value.
func appendDate(dst, value []byte) []byte {
	switch logical.InfiniteDate(value) {
	case logical.Infinity:
		return append(dst, lastDate...)
	case logical.NegativeInfinity:
		return append(dst, firstDate...)
	}
	if len(value) == len(`"2026-01-31Z"`) {
		return appendWithoutZ(dst, value)
	}
	return append(dst, value...)
}

func appendWithoutZ(dst, value []byte) []byte {
	if open, found := bytes.CutSuffix(value, []byte(`Z"`)); found {
		return append(append(dst, open...), '"')
	}
	return append(dst, value...)
}

func integer(value []byte) (int64, bool) {
	if !logical.IsNumber(value) {
		return 0, false
	}
	n, err := logical.ParseInt(value, 64)
	return n, err == nil
}

// appendTime converts a time of day. A text loses its final Z, a number of milliseconds stays, and
// a number in a finer unit becomes text.
func (c *Converter) appendTime(dst, value []byte, t Type) ([]byte, error) {
	n, isCount := integer(value)
	if !isCount {
		return appendWithoutZ(dst, value), nil
	}

	unit, err := c.unitOf(n, t)
	if unit == millis || err != nil {
		return append(dst, value...), err
	}
	// In the mode adaptive, the unit follows from the column's precision. If the declared type states
	// none, microseconds are assumed. But the column may be a TIME(3), which counts milliseconds, so
	// a number that is also a valid time in milliseconds is doubtful.
	if t.Digits == unstated && c.options.Encoding.Time == adaptive && n != 0 && t.holdsMillis(n) {
		c.Doubt = Doubt{c.column, n, unitNames[unit]}
	}
	return logical.AppendTime(dst, n, unit), nil
}

// appendTimestamp converts a timestamp. An infinity becomes SQL's first or last time, and a number
// in a finer unit than milliseconds becomes text. Any other value stays, as do microseconds outside
// the years 1 to 9999.
func (c *Converter) appendTimestamp(dst, value []byte, t Type) ([]byte, error) {
	switch logical.InfiniteTimestamp(value) {
	case logical.Infinity:
		return append(dst, lastTimestamp...), nil
	case logical.NegativeInfinity:
		return append(dst, firstTimestamp...), nil
	}
	n, isCount := integer(value)
	if !isCount {
		return append(dst, value...), nil
	}

	unit, err := c.unitOf(n, t)
	if unit == millis || err != nil || unit == micros && !t.holdsMillis(n/1000) {
		return append(dst, value...), err
	}
	// The unit is doubtful if the number would be a time from 1990 to 2100 in a larger unit.
	if timetext.IsRecent(n, time.Second) || timetext.IsRecent(n, time.Millisecond) ||
		unit == nanos && timetext.IsRecent(n, time.Microsecond) {
		c.Doubt = Doubt{c.column, n, unitNames[unit]}
	}
	return logical.AppendTimestamp(dst, n, unit), nil
}

// unitOf returns the unit of a number in a time or a timestamp.
//
// If encoding.time is set or the record has a schema, Encoding.unit decides. Otherwise the declared
// precision suggests a unit, such as microseconds for TIMESTAMP(6). But in other modes the connector
// writes a coarser unit for the same column. So microseconds or nanoseconds are accepted only if the
// number would be out of range in every coarser unit. A smaller number is an error: a birthday in
// 1970 in microseconds looks like a recent time in milliseconds.
func (c *Converter) unitOf(n int64, t Type) (int, error) {
	if c.options.Encoding.Time != "" || c.schema.HasSchema() || n == 0 {
		return c.options.Encoding.unit(t), nil
	}

	unit := t.declaredUnit()
	// By default, the MySQL connector writes every TIME in microseconds, whatever its precision.
	if t.Kind == Time && c.options.FromMySQL != nil && c.options.FromMySQL() {
		unit = micros
	}
	switch {
	case unit == millis:
		return millis, nil
	case unit == micros && !t.holdsMillis(n), unit == nanos && !t.holdsMillis(n/1000):
		return unit, nil
	default:
		return 0, fmt.Errorf("%d may count %s, but is also a time in a larger unit; declare the precision "+
			"that the column has in the database, such as TIME(3), TIMESTAMP(3) or TIMESTAMP(6), and set encoding.time "+
			"(in SQL, 'weir.encoding.time') to the connector's time.precision.mode, which by default is "+
			"'adaptive_time_microseconds' for MySQL and otherwise 'adaptive'", n, unitNames[unit])
	}
}

// holdsMillis reports whether a database may have n milliseconds in a column of type t.
func (t Type) holdsMillis(n int64) bool {
	if t.Kind == Time {
		return n >= 0 && n <= millisPerDay
	}
	return n >= firstMillis && n < endMillis
}

// appendCount undoes the conversion of a number to the text of a time, which decoding with a schema
// has made. It appends the original number. The text tells the unit: it has 3, 6 or 9 digits after
// the seconds for milliseconds, microseconds or nanoseconds. A date gives days.
func appendCount(dst, text []byte) []byte {
	_, fraction, _ := bytes.Cut(text, []byte("."))
	digits, _ := numbertext.CutDigits(fraction)
	unit := min(len(digits), nanos)

	var count int64
	var err error
	switch {
	case !bytes.ContainsAny(text, "0123456789"): // an infinity does not tell its unit
		return append(dst, text...)
	case bytes.ContainsRune(text, 'Z'):
		count, err = logical.ParseTimestamp(text, unit)
	case bytes.ContainsRune(text, 'T'):
		count, err = logical.ParseLocalTimestamp(text, unit)
	case unit > 0:
		count, err = logical.ParseTime(text, unit)
	default:
		var days int32
		days, err = logical.ParseDate(text)
		count = int64(days)
	}

	if err != nil {
		return append(dst, text...)
	}
	return strconv.AppendInt(dst, count, 10)
}
