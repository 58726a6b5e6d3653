package sqleval

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// This file has the arithmetic of dates and times, and the table of all their SQL functions. The
// package comment tells how each type of time is held.

var times = map[string]builder{
	"EXTRACT": extract, "YEAR": extract, "QUARTER": extract, "MONTH": extract, "WEEK": extract, "DAYOFYEAR": extract,
	"DAYOFMONTH": extract, "DAYOFWEEK": extract, "HOUR": extract, "MINUTE": extract, "SECOND": extract,
	"TIMESTAMPADD": typed(timestampAdd), "TIMESTAMPDIFF": typed(timestampDiff), "TO_TIMESTAMP_LTZ": toInstant,
	"DATE_FORMAT": formatTime, "FROM_UNIXTIME": formatTime, "CONVERT_TZ": convertZone,
	"TO_TIMESTAMP": orNull(parseTime), "TO_DATE": orNull(parseTime), "UNIX_TIMESTAMP": parseTime,
	"NOW": plain(now), "TO_LOCAL": toLocal, "FROM_LOCAL": fromLocal, implied.FromLocal: fromLocal,
	"JSON_TIME": typed(jsonTime), "WINDOW_START": typed(windowStart),
}

// firstMillis starts the year 1, on a Monday. endMillis starts the year 10000.
const firstMillis, endMillis = -62135596800000, 253402300800000

var errYears = errors.New("the time is outside the years 1 to 9999")

// millisOf returns a value of type t as milliseconds since 1970, or since midnight for a TIME.
func millisOf(v row.Value, t types.Type) int64 {
	switch {
	case t.Fine:
		return fineTime(v).UnixMilli()
	case t.Kind == types.Date:
		return v.Int() * types.Day
	}
	return v.Int()
}

// timeOf returns a value of type t as a time in UTC, with all its digits.
func timeOf(v row.Value, t types.Type) time.Time {
	if t.Fine {
		return fineTime(v)
	}
	return time.UnixMilli(millisOf(v, t)).UTC()
}

// millisPerDigit has the value of the last digit for each precision.
var millisPerDigit = [...]int64{1000, 100, 10, 1}

// timeValue returns milliseconds since 1970 as a value of type t. It is the reverse of millisOf. A
// TIME drops the days, and the digits that its type lacks.
func timeValue(millis int64, t types.Type) (row.Value, error) {
	switch {
	case t.Fine:
		return valueAt(time.UnixMilli(millis), t)
	case millis < firstMillis, millis >= endMillis:
		return null, errYears
	case t.Kind == types.Date:
		return row.OfInt(floorTo(millis, types.Day) / types.Day), nil
	case t.Kind == types.Time:
		return row.OfInt(floorTo(millis, millisPerDigit[t.Precision]) - floorTo(millis, types.Day)), nil
	}
	return row.OfInt(millis), nil
}

// floorTo rounds n down to a multiple of a positive step.
func floorTo(n, step int64) int64 {
	if n%step < 0 {
		return n - n%step - step
	}
	return n - n%step
}

// addMonths keeps the day of the month, or takes the last day of a shorter month.
func addMonths(t time.Time, n int64) time.Time {
	moved := t.AddDate(0, int(n), 0)
	if moved.Day() != t.Day() {
		return moved.AddDate(0, 0, -moved.Day())
	}
	return moved
}

// addUnits moves a time by n units. A DATE moves by whole days only.
func addUnits(v row.Value, t types.Type, n int64, unit types.Unit) (row.Value, error) {
	// most is the span from the year 0 to the end of 9999, in milliseconds or months. A longer move
	// cannot end at a valid time, and is refused before its multiplication can overflow.
	most := int64(endMillis - firstFineMillis)
	if unit.Kind == types.Months {
		most = 12 * 10_000
	}
	switch {
	// The unit is a microsecond or a nanosecond.
	case unit.Digits > 0:
		return addFractions(v, t, n, unit)
	case n > most/unit.Size, n < -most/unit.Size:
		return null, errYears
	case unit.Kind == types.Months:
		return valueAt(addMonths(timeOf(v, t), n*unit.Size), t)
	case t.Fine:
		at := fineTime(v)
		return valueAt(withMillis(at, at.UnixMilli()+n*unit.Size), t)
	case t.Kind == types.Date:
		return timeValue((v.Int()+n*unit.Size/types.Day)*types.Day, t)
	}
	return timeValue(v.Int()+n*unit.Size, t)
}

// shift is + or - of a time and an interval. The interval may come first, as in INTERVAL '1' DAY +
// t.
func shift(e *expr.Expr) body {
	at, by, direction := 0, 1, int64(1)
	if e.Args[0].Type.IsInterval() {
		at, by = 1, 0
	}
	if e.Name == "-" {
		direction = -1
	}
	unit := types.Unit{Kind: e.Args[by].Type.Kind, Size: 1}
	return func(v []row.Value) (row.Value, error) { return addUnits(v[at], e.Type, direction*v[by].Int(), unit) }
}

func unitOf(e *expr.Expr) types.Unit {
	unit, _ := types.UnitOf(e.Name) // the checker has refused other names
	return unit
}

// timestampAdd is TIMESTAMPADD(unit, count, time).
func timestampAdd(e *expr.Expr) body {
	unit := unitOf(e.Args[0])
	return func(v []row.Value) (row.Value, error) { return addUnits(v[2], e.Type, v[1].Int(), unit) }
}

// timestampDiff is TIMESTAMPDIFF(unit, from, to), which counts whole units.
func timestampDiff(e *expr.Expr) body {
	unit := unitOf(e.Args[0])
	return func(v []row.Value) (row.Value, error) {
		from, to := timeOf(v[1], e.Args[1].Type), timeOf(v[2], e.Args[2].Type)
		if unit.Digits > 0 {
			n, err := wholeFractions(from, to, unit)
			return row.OfInt(n), err
		}

		// As in Flink, a unit of a millisecond or more ignores the digits below the millisecond.
		if unit.Kind == types.Months {
			return row.OfInt(wholeMonths(from.Truncate(time.Millisecond), to.Truncate(time.Millisecond)) / unit.Size), nil
		}
		return row.OfInt((to.UnixMilli() - from.UnixMilli()) / unit.Size), nil
	}
}

// wholeMonths counts the complete months between two times. It is negative if the second is
// earlier.
func wholeMonths(from, to time.Time) int64 {
	if to.Before(from) {
		return -wholeMonths(to, from)
	}
	n := int64(to.Year()-from.Year())*12 + int64(to.Month()-from.Month())
	if addMonths(from, n).After(to) {
		n--
	}
	return n
}

// roundTime is FLOOR or CEIL with a unit. As in Flink, a unit of a millisecond or more ignores the
// digits below the millisecond.
func roundTime(e *expr.Expr) body {
	unit := unitOf(e.Args[1])
	if unit.Digits > 0 {
		return roundToFraction(e.Type, unit, e.Name == "CEIL")
	}

	return func(v []row.Value) (row.Value, error) {
		t := timeOf(v[0], e.Type)
		// Rounding relative to a Sunday at midnight makes weeks start on Sunday. Days and shorter
		// units have a boundary at every midnight, so the same formula serves them.
		const sunday = firstMillis - types.Day
		millis := sunday + floorTo(t.UnixMilli()-sunday, unit.Size)
		if unit.Kind == types.Months {
			millis = startOfMonths(t, unit.Size).UnixMilli()
		}
		floor, err := timeValue(millis, e.Type)
		// CEIL is one unit after FLOOR, unless the time is on a boundary already.
		if err == nil && e.Name == "CEIL" && millis != t.UnixMilli() {
			return addUnits(floor, e.Type, 1, unit)
		}
		return floor, err
	}
}

// startOfMonths returns the start of the period of n months that contains t.
func startOfMonths(t time.Time, n int64) time.Time {
	firstYear := 0
	// Centuries and millennia are counted from the year 1, so the 21st century starts in 2001.
	if n >= 100*12 {
		firstYear = 1
	}
	months := floorTo(int64(t.Year()-firstYear)*12+int64(t.Month()-1), n)
	return time.Date(firstYear, time.Month(months+1), 1, 0, 0, 0, 0, time.UTC)
}

var timeParts = map[string]func(time.Time) int{
	"YEAR": time.Time.Year, "DAYOFYEAR": time.Time.YearDay, "DOY": time.Time.YearDay, "DAYOFMONTH": time.Time.Day,
	"DAY": time.Time.Day, "HOUR": time.Time.Hour, "MINUTE": time.Time.Minute, "SECOND": time.Time.Second,
	"DAYOFWEEK": dayOfWeek, "DOW": dayOfWeek,

	"QUARTER":     func(t time.Time) int { return int(t.Month()+2) / 3 },
	"MONTH":       func(t time.Time) int { return int(t.Month()) },
	"WEEK":        func(t time.Time) int { _, week := t.ISOWeek(); return week },
	"ISOYEAR":     func(t time.Time) int { year, _ := t.ISOWeek(); return year },
	"ISODOW":      func(t time.Time) int { return int(t.Weekday()+6)%7 + 1 },
	"MILLISECOND": func(t time.Time) int { return t.Nanosecond() / 1e6 },
	"MICROSECOND": func(t time.Time) int { return t.Nanosecond() / 1e3 },
	"NANOSECOND":  time.Time.Nanosecond,
	"DECADE":      func(t time.Time) int { return t.Year() / 10 },
	"CENTURY":     func(t time.Time) int { return (t.Year() + 99) / 100 },
	"MILLENNIUM":  func(t time.Time) int { return (t.Year() + 999) / 1000 },
	"EPOCH":       func(t time.Time) int { return int(t.Unix()) },
}

// dayOfWeek gives 1 for Sunday, and 7 for Saturday.
func dayOfWeek(t time.Time) int { return int(t.Weekday()) + 1 }

// extract builds EXTRACT(part FROM value), and the functions such as YEAR(value) that are named
// after their part.
func extract(e *expr.Expr, args []Eval) (Eval, error) {
	name, last := e.Name, len(args)-1
	if last > 0 {
		name = e.Args[0].Name
	}
	if e.Args[last].Type.IsInterval() {
		return extractOfInterval(name, e.Args[last], args[last])
	}

	part := timeParts[name]
	if part == nil {
		return nil, fmt.Errorf("EXTRACT has no part %.40s, expected %s",
			name, strings.Join(slices.Sorted(maps.Keys(timeParts)), ", "))
	}
	return then(args[last], func(v row.Value) (row.Value, error) {
		return row.OfInt(int64(part(timeOf(v, e.Args[last].Type)))), nil
	}), nil
}

// toInstant builds TO_TIMESTAMP_LTZ of a string or a number. It gives null for a value that is no
// valid time.
func toInstant(e *expr.Expr, args []Eval) (Eval, error) {
	if e.Args[0].Type.Kind == types.String {
		return orNull(parseInstant)(e, args)
	}
	return orNull(fromEpoch)(e, args)
}

// fromEpoch builds TO_TIMESTAMP_LTZ(number, precision). The number counts seconds since 1970 for
// precision 0, and otherwise milliseconds. It is rounded down to whole milliseconds.
func fromEpoch(e *expr.Expr, args []Eval) (Eval, error) {
	places, factor := int64(0), "1"
	if len(args) > 1 {
		if p := e.Args[1]; p.Text == "0" {
			places, factor = 3, "1000"
		} else if p.Text != "3" {
			return nil, errors.New("TO_TIMESTAMP_LTZ takes 0 for seconds, or 3 for milliseconds")
		}
	}
	return then(args[0], func(v row.Value) (row.Value, error) {
		if v.Kind() == row.IsInt && places == 0 {
			return timeValue(v.Int(), e.Type)
		}
		rounded, err := function.Round(v, places, decimal.Floor)
		if err != nil {
			return null, err
		}
		digits, err := decimal.Multiply(rounded.Text(), []byte(factor))
		if millis, fits := decimal.Int64(digits); err == nil && fits {
			return timeValue(millis, e.Type)
		}
		return null, errYears
	}), nil
}

// jsonTime is the internal function JSON_TIME(value, separator), which turns the times and bytes in
// a value into the texts that a sink writes.
func jsonTime(e *expr.Expr) body {
	l := layoutOf(e.Args[0].Type)
	return func(v []row.Value) (row.Value, error) { return l.written(v[0], v[1].Text()) }
}

// written returns v with its times and bytes as text. separator stands between date and hour.
func (l *layout) written(v row.Value, separator []byte) (row.Value, error) {
	if l.IsNested() && !l.changesWhenWritten && v.Kind() == row.IsJSON && l.isNormal(v.Text()) {
		return v, nil
	}
	return l.change(v, l, func(v row.Value, t, _ types.Type) (row.Value, error) { return written(v, t, separator) })
}

// written returns a time or bytes as text, and any other scalar as it is.
func written(v row.Value, t types.Type, separator []byte) (row.Value, error) {
	switch {
	case t.Kind == types.Bytes:
		return row.OfText(base64.StdEncoding.AppendEncode(nil, Bytes(v))), nil
	case t.Kind == types.Time:
		return row.OfString(timeOf(v, t).Format("15:04:05.999")), nil
	case !t.IsTime():
		return v, nil
	}

	at := timeOf(v, t)
	text := at.AppendFormat(make([]byte, 0, len(fineZero)), time.DateOnly)
	if t.Kind != types.Date {
		text = at.AppendFormat(append(text, separator...), "15:04:05.999999999")
	}
	if t.Kind == types.TimestampLTZ {
		text = append(text, 'Z')
	}
	return row.OfText(text), nil
}

// windowStart is WINDOW_START(time, size, offset), the start of the tumbling window that contains
// the time. size and offset are in milliseconds.
func windowStart(e *expr.Expr) body {
	return func(v []row.Value) (row.Value, error) {
		size, offset := v[1].Int(), v[2].Int()
		if size <= 0 {
			return null, errors.New("the size of a window must be positive")
		}
		return timeValue(floorTo(millisOf(v[0], e.Args[0].Type)-offset, size)+offset, e.Type)
	}
}
