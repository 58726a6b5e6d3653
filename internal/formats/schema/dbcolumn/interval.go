package dbcolumn

import (
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// millisPerMonth is a twelfth of 365.25 days, as in Debezium's numbers.
const millisPerMonth = 365.25 * millisPerDay / 12

// isoInterval matches the text that Debezium writes with interval.handling.mode=string. It limits the
// number of digits, so that the total in milliseconds fits into an int64.
var isoInterval = regexp.MustCompile(
	`^"P(-?\d{1,8})Y(-?\d{1,8})M(-?\d{1,10})DT(-?\d{1,10})H(-?\d{1,10})M(-?\d{1,9}(?:\.\d+)?)S"$`)

// appendInterval appends the length of an interval: in milliseconds if kind is Interval, and in months
// if it is Months. A fraction of a month is an error. A value that is not an interval is copied.
func appendInterval(dst, value []byte, kind Kind) ([]byte, error) {
	length, ok := intervalMillis(value)
	switch {
	case !ok:
		return append(dst, value...), nil
	case kind == Interval:
		return strconv.AppendInt(dst, length, 10), nil
	// The second test catches a small number such as 14, which may be meant as months. It is read as
	// microseconds, which gives a length of 0 milliseconds, and would silently become 0 months.
	case length%millisPerMonth != 0, length == 0 && logical.IsNumber(value) && string(value) != "0":
		return dst, fmt.Errorf("the interval %s is no whole number of months (a number counts microseconds); "+
			"declare the column as INTERVAL DAY TO SECOND", logical.Show(value))
	}
	return strconv.AppendInt(dst, length/millisPerMonth, 10), nil
}

// intervalMillis returns the length of an interval that is a number of microseconds or matches
// isoInterval. It reports false for any other value.
func intervalMillis(value []byte) (int64, bool) {
	if n, ok := integer(value); ok {
		return n / 1000, true
	}
	parts := isoInterval.FindSubmatch(value)
	if parts == nil {
		return 0, false
	}

	// The groups 1 to 6 are years, months, days, hours, minutes and seconds.
	seconds, err := time.ParseDuration(string(parts[6]) + "s")
	length := seconds.Milliseconds()
	for i, size := range [...]int64{12 * millisPerMonth, millisPerMonth, millisPerDay, 3_600_000, 60_000} {
		n, _ := strconv.ParseInt(string(parts[i+1]), 10, 64) // the pattern has checked it
		length += n * size
	}
	return length, err == nil
}
