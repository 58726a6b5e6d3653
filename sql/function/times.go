package function

import (
	"errors"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
)

func times() Group {
	const doc = "A `time` is a `DATE` or a timestamp in the years 1 to 9999. A `temporal` may also be a `TIME`.\n" +
		"A `unit` is " + types.UnitNames + ".\nIt may have the prefix `SQL_TSI_`. " +
		"From `MILLISECOND` up, `TIMESTAMPDIFF` and `CEIL` ignore the digits after the third, as in Flink.\n" +
		"The interval `(b - a) DAY TO SECOND` ignores them too.\n" +
		"The `TO_` functions give three digits; a `CAST` can keep [more](sql.md#digits-of-a-second).\n\n" +
		"A pattern has `yyyy yy MMMM MMM MM M dd d EEEE EEE HH H hh h mm m ss s SSS a XXX Z`,\n" +
		"and text in single quotes. A third argument after a pattern replaces the [session's zone](sql.md#time-zones).\n" +
		"`E` and `EE` are `EEE`. Except in `UNIX_TIMESTAMP` and `FROM_UNIXTIME`, `uuuu` is `yyyy`, and `S` may stand\n" +
		"1 to 9 times. A pattern that writes also has `y k kk K KK Q QQ`,\n" +
		"`D DDD` for the day of the year, `w ww` for the week, and\n" +
		"`YYYY YY` for the year of that week. These weeks start on Sunday, and week 1 contains January 1.\n\n" +
		"Casts and functions also read the inexact texts that Flink reads, such as `2026-3-7 8:5:9`.\n" +
		"`TO_DATE` with a pattern, `UNIX_TIMESTAMP` and `CONVERT_TZ` ignore text after the time,\n" +
		"and read `2026-02-30` as March 2. `TO_TIMESTAMP` and a cast to a timestamp read it as February 28.\n" +
		"`CONVERT_TZ` and the `TO_` functions give null for a value that is no time.\n" +
		"So does `DATE_FORMAT` for a string that is not a constant."
	return Group{"Time", doc, []Function{{
		Name: "EXTRACT", Params: "unit, temporal or interval", result: extract,
		Doc: "One of the next ten parts, `DAY`, `DOY`, `DOW`, `ISODOW`, `ISOYEAR`, `DECADE`, `CENTURY`, " +
			"`MILLENNIUM`, `MILLISECOND`, `MICROSECOND`, `NANOSECOND` or `EPOCH`",
		Example: "EXTRACT(EPOCH FROM DATE '1970-01-02')", Gives: "86400",
	}, {
		Name: "YEAR", Params: "time or interval", result: gives(types.BigInt),
		Doc: "The year", Example: "YEAR(DATE '2026-05-17')", Gives: "2026",
	}, {
		Name: "QUARTER", Params: "time or interval", result: gives(types.BigInt),
		Doc: "1 to 4", Example: "QUARTER(DATE '2026-05-17')", Gives: "2",
	}, {
		Name: "MONTH", Params: "time or interval", result: gives(types.BigInt),
		Doc: "1 to 12", Example: "MONTH(DATE '2026-05-17')", Gives: "5",
	}, {
		Name: "WEEK", Params: "time", result: gives(types.BigInt),
		Doc: "The ISO week", Example: "WEEK(DATE '2027-01-01')", Gives: "53",
	}, {
		Name: "DAYOFYEAR", Params: "time", result: gives(types.BigInt),
		Doc: "1 to 366", Example: "DAYOFYEAR(DATE '2026-02-01')", Gives: "32",
	}, {
		Name: "DAYOFMONTH", Params: "time or interval", result: gives(types.BigInt),
		Doc: "1 to 31", Example: "DAYOFMONTH(DATE '2026-05-17')", Gives: "17",
	}, {
		Name: "DAYOFWEEK", Params: "time", result: gives(types.BigInt),
		Doc: "1 for Sunday to 7 for Saturday", Example: "DAYOFWEEK(DATE '2026-05-17')", Gives: "1",
	}, {
		Name: "HOUR", Params: "temporal or interval", result: gives(types.BigInt),
		Doc: "0 to 23", Example: "HOUR(TIMESTAMP '2026-05-17 08:09:10')", Gives: "8",
	}, {
		Name: "MINUTE", Params: "temporal or interval", result: gives(types.BigInt),
		Doc: "0 to 59", Example: "MINUTE(TIMESTAMP '2026-05-17 08:09:10')", Gives: "9",
	}, {
		Name: "SECOND", Params: "temporal or interval", result: gives(types.BigInt),
		Doc: "0 to 59", Example: "SECOND(TIMESTAMP '2026-05-17 08:09:10')", Gives: "10",
	}, {
		Name: "TIMESTAMPADD", Params: "unit, int, temporal", result: timestampAdd,
		Doc: "A later time", Example: "TIMESTAMPADD(WEEK, 2, DATE '2026-05-17')", Gives: "2026-05-31",
	}, {
		Name: "TIMESTAMPDIFF", Params: "unit, temporal, temporal", result: timestampDiff,
		Doc:     "The whole units from the first time to the second",
		Example: "TIMESTAMPDIFF(MONTH, DATE '2026-05-17', DATE '2026-07-16')", Gives: "1",
	}, {
		Name: "DATE_FORMAT", Params: "any, 'literal', ['literal']", result: dateFormat, ReadsTimes: implied.LenientCast,
		Doc: "The time in a pattern", Example: "DATE_FORMAT(DATE '2026-05-07', 'd MMM yyyy')", Gives: "7 May 2026",
	}, {
		Name: "TO_TIMESTAMP", Params: "string, ['literal']", result: gives(types.Timestamp),
		Doc:     "Reads a timestamp, or gives null",
		Example: "TO_TIMESTAMP('17.05.2026', 'dd.MM.yyyy')", Gives: "2026-05-17 00:00:00.000",
	}, {
		Name: "TO_DATE", Params: "string, ['literal']", result: gives(types.Date),
		Doc: "Reads a date, or gives null", Example: "TO_DATE('2026-05-17')", Gives: "2026-05-17",
	}, {
		Name: "TO_TIMESTAMP_LTZ", Params: "any, [any], ['literal']", result: toInstant,
		Doc: "Reads epoch seconds with 0, and milliseconds with 3 or by default. " +
			"Reads a string with a pattern and a zone, by default UTC, or gives null",
		Example: "TO_TIMESTAMP_LTZ(1.5, 0)", Gives: "1970-01-01 00:00:01.500",
	}, {
		Name: "UNIX_TIMESTAMP", Params: "string, ['literal'], ['literal']", result: gives(types.BigInt),
		Doc:     "Reads a time as epoch seconds. Without an argument, it reads the wall clock",
		Example: "UNIX_TIMESTAMP('1970-01-01 00:01:00')", Gives: "60",
	}, {
		Name: "FROM_UNIXTIME", Params: "int, ['literal'], ['literal']", result: gives(types.String),
		Doc: "Writes epoch seconds", Example: "FROM_UNIXTIME(60)", Gives: "1970-01-01 00:01:00",
	}, {
		Name: "CONVERT_TZ", Params: "string, string, string", result: gives(types.String),
		Doc:     "Moves a local time between IANA zones",
		Example: "CONVERT_TZ('2026-05-17 08:00:00', 'UTC', 'Asia/Tokyo')", Gives: "2026-05-17 17:00:00",
	}, {
		Name: "NOW", Params: "", result: gives(types.TimestampLTZ),
		Doc: "The [wall clock](sql.md#the-wall-clock)", Example: "NOW() > DATE '2020-01-01'", Gives: "TRUE",
	}}}
}

// toInstant is the rule of TO_TIMESTAMP_LTZ. That function has two signatures, which one Params
// cannot express, so the type of the first argument selects the one to check.
func toInstant(args []Arg) (types.Type, error) {
	form := Function{Params: "number, [int]"}
	if args[0].Type.Kind == types.String {
		form.Params = "string, ['literal'], ['literal']"
	}
	if !form.fits(args) {
		return types.Type{}, errors.New("TO_TIMESTAMP_LTZ takes (number, [precision]) or (string, ['pattern'], ['zone'])")
	}
	return types.Of(types.TimestampLTZ), nil
}
