package mylookup

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/timetext"
)

// This file converts the parts of a lookup key from text to parameters of the column's type. The
// server would round or cut a value that does not fit, and could then return the rows of another
// key. So such a key is not sent, and has no rows.

const (
	// maxDigits is the greatest precision of a DECIMAL.
	maxDigits = 65
	// firstYear is the least value of a YEAR, apart from 0.
	firstYear = 1901
)

// equality returns the condition that c equals a parameter.
func (c column) equality() string {
	// A decimal is sent as a text. Without the cast, the server could compare it as a double, which
	// loses digits.
	if c.family == decimals {
		return fmt.Sprintf("%s = CAST(? AS DECIMAL(%d, %d))", c.name, maxDigits, c.scale)
	}
	// Weir reads every number but 0 as true, so the key true must match 2 as well as 1.
	if c.declared == schema.Bool {
		return "(" + c.name + " <> 0) = ?"
	}
	return c.name + " = ?"
}

// parameter converts a part of a key. It reports false if the column cannot hold the value, which the
// server would round or cut.
func (c column) parameter(text string) (_ any, ok bool) {
	switch c.family {
	case integers:
		return c.integerParameter(text)
	case decimals:
		// The digits before the point (parts[1]) and after it (parts[2]) must fit the cast in
		// equality.
		parts := decimalParts.FindStringSubmatch(text)
		return text, parts != nil && len(parts[1]) <= maxDigits-c.scale && len(parts[2]) <= c.scale
	case floats:
		return c.floatParameter(text)
	case dates:
		return c.dateParameter(text)
	case timesOfDay:
		// The fraction of a second (parts[1]) must have no more digits than the column keeps.
		parts := timeParts.FindStringSubmatch(text)
		return text, parts != nil && len(parts[1]) <= c.scale
	case binaries:
		decoded, err := base64.StdEncoding.DecodeString(text)
		return decoded, err == nil
	}
	return text, utf8.ValidString(text)
}

var (
	// decimalParts matches the significant digits before and after the point.
	decimalParts = regexp.MustCompile(`^[-+]?0*(\d+?)(?:\.(\d*?)0*)?$`)
	// timeParts matches a TIME, which has up to 838 hours, and the significant digits of its fraction.
	timeParts = regexp.MustCompile(`^-?(?:[0-7]?\d?\d|8[0-2]\d|83[0-8]):[0-5]\d(?::[0-5]\d(?:\.(\d*?)0*)?)?$`)
)

// integerParameter converts a part of a key for an integer column. A number beyond int64 may still
// fit a BIGINT UNSIGNED. A BIT column holds no negative number.
func (c column) integerParameter(text string) (_ any, ok bool) {
	if c.declared == schema.Bool {
		return text == "true", true
	}

	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		large, err := strconv.ParseUint(text, 10, 64)
		return large, err == nil
	case c.typeName == "YEAR": // the server would read the key 26 as 2026
		return n, n == 0 || n >= firstYear
	}
	return n, n >= 0 || c.typeName != "BIT"
}

// floatParameter converts a part of a key for a FLOAT or DOUBLE column. It rounds to the precision
// of the column, because 0.1 as a double does not equal the 0.1 that a FLOAT stores. MySQL stores
// neither NaN nor an infinity.
func (c column) floatParameter(text string) (_ any, ok bool) {
	bits := 64
	if c.typeName == "FLOAT" {
		bits = 32
	}
	f, err := strconv.ParseFloat(text, bits)
	return f, err == nil && !math.IsNaN(f) && !math.IsInf(f, 0)
}

// dateParameter converts a part of a key for a date or a timestamp column. The result is in
// c.serverZone, the zone in which the server receives times.
//
// The pipeline sees the column as clock times in c.clockZone, or as instants if that is nil. An
// offset in the key counts only if the column is declared as a string, because the text of a
// declared timestamp ends with Z even if it is a clock time. Any other key is read as a time in
// c.clockZone, or in UTC for instants.
func (c column) dateParameter(text string) (_ any, ok bool) {
	t, hasOffset, ok := timetext.Parse(text)
	if c.declared != schema.String || !hasOffset {
		given := t
		t = withZone(given, cmp.Or(c.clockZone, time.UTC))
		ok = ok && withZone(t, time.UTC).Equal(given) // daylight saving may skip that time
	}
	t = t.In(c.serverZone)

	text = t.Format(time.DateTime + ".999999999")
	_, fraction, _ := strings.Cut(text, ".")
	// The value must be in a year that the server can store, and no finer than the column.
	ok = ok && t.Year() >= 1 && t.Year() <= 9999 && len(fraction) <= c.scale
	switch c.typeName {
	case "DATE":
		day, isMidnight := strings.CutSuffix(text, " 00:00:00")
		return day, ok && isMidnight
	case "YEAR":
		return int64(t.Year()), ok && t.Year() >= firstYear && strings.HasSuffix(text, "-01-01 00:00:00")
	}
	// The range of a TIMESTAMP begins after 1970-01-01 00:00:00 UTC.
	return text, ok && (c.typeName != "TIMESTAMP" || t.Unix() > 0)
}

// withZone returns the instant at which the clocks of zone show the same as t.
func withZone(t time.Time, zone *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone)
}
