package logical

import (
	"cmp"
	"math"
	"slices"
)

// The texts of PostgreSQL's infinite dates and timestamps. They sort after and before the text of
// every time in the years 0 to 9999.
const (
	Infinity         = "infinity"
	NegativeInfinity = "-infinity"
)

// infinities holds the numbers that Debezium writes for Infinity and NegativeInfinity, in that
// order.
type infinities [2]int64

type timestampInfinities struct{ millis, micros infinities }

var (
	// Weir writes these. The timestamps are those of Debezium 3.1 to 3.6, and the dates those of 3.8,
	// which sort as they should in any reader. The exception is ParseKeyDate.
	infiniteTimestamps = timestampInfinities{
		millis: infinities{9223372036825200, -9223372036832400},
		micros: infinities{9223372036825200000, -9223372036832400000},
	}
	infiniteDays = infinities{2146033979, -2147472691}

	// In Debezium 3.1 to 3.6, the count of days overflows an int32. It gives other numbers in the
	// connector's snapshot than in later changes.
	wrappedDays         = infinities{-2147472692, -2147472691}
	wrappedSnapshotDays = infinities{-622191234, -625821272}

	// These are the timestamps of Debezium 3.8. They stand for infinity only in a type of Kafka Connect
	// or Debezium. Other producers use them as times, which a copy must keep.
	connectTimestamps = timestampInfinities{
		millis: infiniteTimestamps.micros,
		micros: infinities{math.MaxInt64, math.MinInt64},
	}

	infinityJSON = [2]string{`"` + Infinity + `"`, `"` + NegativeInfinity + `"`}
)

// at returns nil for a scale that has no infinities.
func (t *timestampInfinities) at(scale int) *infinities {
	switch scale {
	case 3:
		return &t.millis
	case 6:
		return &t.micros
	}
	return nil
}

// json returns the JSON of count, or "" if count is finite. n may be nil.
func (n *infinities) json(count int64) string {
	switch {
	case n == nil:
	case count == n[0]:
		return infinityJSON[0]
	case count == n[1]:
		return infinityJSON[1]
	}
	return ""
}

// count returns the number for the JSON of an infinity. ok is false for any other value, and if n
// is nil.
func (n *infinities) count(value []byte) (count int64, ok bool) {
	for i, text := range infinityJSON {
		if n != nil && string(value) == text {
			return n[i], true
		}
	}
	return 0, false
}

// AppendTimestampOrInfinity appends a timestamp as a JSON string, or the word for infinity if count
// stands for that.
func AppendTimestampOrInfinity(dst []byte, count int64, scale int) []byte {
	if text := infiniteTimestamps.at(scale).json(count); text != "" {
		return append(dst, text...)
	}
	return AppendTimestamp(dst, count, scale)
}

// AppendConnectTimestamp is AppendTimestampOrInfinity for a type of Kafka Connect or Debezium.
func AppendConnectTimestamp(dst []byte, count int64, scale int) []byte {
	if text := connectTimestamps.at(scale).json(count); text != "" {
		return append(dst, text...)
	}
	return AppendTimestampOrInfinity(dst, count, scale)
}

// AppendDateOrInfinity appends a date as a JSON string, or the word for infinity if days stands for
// that.
func AppendDateOrInfinity(dst []byte, days int32) []byte {
	count := int64(days)
	if text := cmp.Or(infiniteDays.json(count), wrappedDays.json(count), wrappedSnapshotDays.json(count)); text != "" {
		return append(dst, text...)
	}
	return AppendDate(dst, days)
}

// ParseKeyDate is ParseDate for an Avro key. Consumers compare the bytes of keys, so an infinity
// has the number that each release has written there, although it sorts at the wrong end.
func ParseKeyDate(value []byte) (int32, error) {
	if days, ok := wrappedDays.count(value); ok {
		return int32(days), nil
	}
	return ParseDate(value)
}

// UniqueDate returns days, but one number for all those that stand for the same infinity.
func UniqueDate(days int32) int32 {
	return int32(infiniteDays.replace(int64(days), &wrappedDays, &wrappedSnapshotDays))
}

// UniqueMicros is UniqueDate for a timestamp in microseconds.
func UniqueMicros(count int64) int64 {
	return infiniteTimestamps.micros.replace(count, &connectTimestamps.micros)
}

// replace returns the number of n for an infinity of others, and otherwise count.
func (n *infinities) replace(count int64, others ...*infinities) int64 {
	for _, other := range others {
		if i := slices.Index(other[:], count); i >= 0 {
			return n[i]
		}
	}
	return count
}

// InfiniteDate returns Infinity or NegativeInfinity if value is the JSON that Debezium writes for
// such a date. That JSON depends on the connector's setting time.precision.mode, and on whether a
// schema is used. All forms are recognized. The result is "" for any other value.
func InfiniteDate(value []byte) string {
	switch string(value) {
	case `"infinity"`, "-2147472692", "-622191234", "2146033979",
		`"-5877611-06-21Z"`, `"+292278994-08-16Z"`, `"+5877611-06-21Z"`:
		return Infinity
	case `"-infinity"`, "-2147472691", "-625821272", `"-5877611-06-22Z"`, `"+292269055-12-02Z"`:
		return NegativeInfinity
	}
	return ""
}

// InfiniteTimestamp recognizes the JSON values that stand for an infinite timestamp, as
// InfiniteDate does for dates.
func InfiniteTimestamp(value []byte) string {
	switch string(value) {
	case `"infinity"`, "9223372036825200", "9223372036825200000", "9223372036854775807",
		`"+294247-01-10T04:00:25.2Z"`, `"2262-04-11T23:47:16.854775807Z"`, `"+292278994-08-16T23:00:00Z"`:
		return Infinity
	case `"-infinity"`, "-9223372036832400", "-9223372036832400000", "-9223372036854775808",
		`"-290308-12-21T19:59:27.6Z"`, `"1677-09-21T00:12:43.145224192Z"`, `"-292275055-05-16T23:00:00Z"`:
		return NegativeInfinity
	}
	return ""
}
