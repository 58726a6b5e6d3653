package function

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

var errTimeRange = errors.New("the time is outside the years 1 to 9999; a number counts milliseconds, " +
	"unless fromEpoch gives it another unit")

func timeParam(name string) param {
	return param{
		name: name, kinds: append([]row.Kind{row.IsString}, numbers...), want: "epoch milliseconds or an RFC 3339 string",
	}
}

func zoneParam() param { return optional(compiled("zone", zone.Load)) }

func epochUnit(name string) (time.Duration, error) {
	i := slices.Index([]string{"s", "ms", "us", "ns"}, name)
	if i < 0 {
		return 0, fmt.Errorf("%s is not a unit, expected s, ms, us or ns", quote([]byte(name)))
	}
	return [...]time.Duration{time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}[i], nil
}

// quote returns a text of a record for a message.
func quote(text []byte) string { return fmt.Sprintf("%q", clip.Middle(string(text), 64)) }

// timeOf converts v, the first argument of a call, to a time in the given zone. A string is parsed,
// and a number counts the given unit since the Unix epoch.
func timeOf(v row.Value, unit time.Duration, in *time.Location) (t time.Time, err error) {
	switch {
	case v.Kind() == row.IsString:
		t, err = parseRFC3339(v.Text(), in)
	case v.Kind() == row.IsInt && unit == time.Millisecond:
		t = time.UnixMilli(v.Int())
	default:
		t, err = ofEpoch(v, unit)
	}
	if err == nil {
		err = checkRange(t)
	}
	return t.In(in), inArgument(0, err)
}

func checkRange(t time.Time) error {
	if t.Before(time.UnixMilli(record.MinTime)) || !t.Before(time.UnixMilli(record.MaxTime+1)) {
		return errTimeRange
	}
	return nil
}

// parseRFC3339 reads a time in any format that timetext.Parse accepts. The parameter "in" is the
// zone of a date, and of a time without an offset.
func parseRFC3339(text []byte, in *time.Location) (time.Time, error) {
	switch t, hasOffset, ok := timetext.Parse(string(text)); {
	case ok && hasOffset:
		return t, nil
	case ok:
		return localTo(in, t), nil
	}
	return time.Time{}, fmt.Errorf("%s is not a time, expected one such as 2026-01-31T08:00:00Z or 2026-01-31; "+
		"parseTime reads other patterns, and fromEpoch reads digits", quote(text))
}

// localTo takes the date and the time of day from wall, which is in UTC, and returns the instant at
// which the given zone has that local date and time.
func localTo(in *time.Location, wall time.Time) time.Time {
	ms := wall.UnixMilli()
	return wall.Add(time.Duration(zone.Instant(in, ms)-ms) * time.Millisecond)
}

// ofEpoch returns the time that is v units after the Unix epoch, rounded down to nanoseconds. It
// computes with the decimal digits of v, to avoid the rounding errors of floats.
func ofEpoch(v row.Value, unit time.Duration) (time.Time, error) {
	digits, err := v.As(row.Decimal)
	if err != nil {
		return time.Time{}, err
	}
	exact, _ := new(big.Rat).SetString(string(digits.Text())) // a decimal is a valid fraction
	nanos := new(big.Int).Mul(exact.Num(), big.NewInt(int64(unit)))
	seconds, rest := nanos.Div(nanos, exact.Denom()).DivMod(nanos, big.NewInt(int64(time.Second)), new(big.Int))
	if seconds.BitLen() > 40 { // far beyond the year 9999; checkRange has the exact limits
		return time.Time{}, errTimeRange
	}
	return time.Unix(seconds.Int64(), rest.Int64()), nil
}

func toMillis(args []Arg) (row.Value, error) {
	t, err := timeOf(args[0].Value, time.Millisecond, preparedOr(args, 1, time.UTC))
	return row.OfInt(t.UnixMilli()), err
}

// fromEpoch implements fromEpoch(number, unit). The number may be a string of digits.
func fromEpoch(args []Arg) (row.Value, error) {
	v := args[0].Value
	if v.Kind() == row.IsString {
		if number, err := v.As(row.Decimal); err == nil {
			v = number
		}
	}
	t, err := timeOf(v, args[1].prepared.(time.Duration), time.UTC)
	return row.OfInt(t.UnixMilli()), err
}

// toEpoch implements toEpoch(time, unit).
func toEpoch(args []Arg) (row.Value, error) {
	t, err := timeOf(args[0].Value, time.Millisecond, time.UTC)
	unit := args[1].prepared.(time.Duration)
	// UnixNano overflows silently, which the conversion back reveals.
	if err == nil && unit == time.Nanosecond && !time.Unix(0, t.UnixNano()).Equal(t) {
		err = inArgument(0, errors.New("an int holds nanoseconds only from September 1677 to April 2262"))
	}
	return row.OfInt(t.Unix()*int64(time.Second/unit) + int64(t.Nanosecond())/int64(unit)), err
}

func toRFC3339(args []Arg) (row.Value, error) {
	t, err := timeOf(args[0].Value, time.Millisecond, preparedOr(args, 1, time.UTC))
	// RFC 3339 has neither the seconds of an old local mean time's offset, nor the year 10000.
	if _, offset := t.Zone(); offset%60 != 0 || t.Year() > 9999 {
		t = t.UTC()
	}
	return row.OfText(t.AppendFormat(nil, time.RFC3339Nano)), err
}

// truncation returns the start of the period that contains t, in the zone of t.
type truncation func(t time.Time) time.Time

// parseTruncation returns the truncation for a unit of truncateTime. A week starts on Monday.
func parseTruncation(unit string) (truncation, error) {
	switch unit {
	case "second":
		return byClock(time.Second), nil
	case "minute":
		return byClock(time.Minute), nil
	case "hour":
		return byClock(time.Hour), nil
	case "day":
		return byCalendar(func(t time.Time) (time.Month, int) { return t.Month(), t.Day() }), nil
	case "week":
		return byCalendar(func(t time.Time) (time.Month, int) { return t.Month(), t.Day() - int(t.Weekday()+6)%7 }), nil
	case "month":
		return byCalendar(func(t time.Time) (time.Month, int) { return t.Month(), 1 }), nil
	case "quarter":
		return byCalendar(func(t time.Time) (time.Month, int) { return t.Month() - (t.Month()-1)%3, 1 }), nil
	case "year":
		return byCalendar(func(time.Time) (time.Month, int) { return time.January, 1 }), nil
	}
	return nil, fmt.Errorf("%s is not a unit, expected second, minute, hour, day, week, month, quarter or year",
		quote([]byte(unit)))
}

// byClock truncates the local time to a multiple of period. It keeps the time's UTC offset, so an
// hour that repeats at the end of daylight saving time counts as two different hours.
func byClock(period time.Duration) truncation {
	return func(t time.Time) time.Time {
		_, seconds := t.Zone()
		offset := time.Duration(seconds) * time.Second
		return t.Add(offset).Truncate(period).Add(-offset)
	}
}

// byCalendar truncates to local midnight of the month and day that start returns, in the year of
// the time. The day may be below 1, for a week that began in the previous month.
func byCalendar(start func(time.Time) (time.Month, int)) truncation {
	return func(t time.Time) time.Time {
		month, day := start(t)
		return localTo(t.Location(), time.Date(t.Year(), month, day, 0, 0, 0, 0, time.UTC))
	}
}

// truncateTime implements truncateTime(time, unit, [zone]).
func truncateTime(args []Arg) (row.Value, error) {
	t, err := timeOf(args[0].Value, time.Millisecond, preparedOr(args, 2, time.UTC))
	if err != nil {
		return row.Value{}, err
	}
	return row.OfInt(args[1].prepared.(truncation)(t).UnixMilli()), nil
}
