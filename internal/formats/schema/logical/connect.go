package logical

import "github.com/weirstream/weir/internal/formats/schema"

// The names of Kafka Connect's decimal, which is bytes with the parameter "scale", and of
// Debezium's, which is a struct of scale and value.
const (
	ConnectDecimal       = "org.apache.kafka.connect.data.Decimal"
	VariableScaleDecimal = "io.debezium.data.VariableScaleDecimal"
)

// MaxUnscaledBytes is enough for the unscaled form of every decimal within MaxDigits.
const MaxUnscaledBytes = 96

// ConnectTime returns the kind and scale of an int that Kafka Connect or Debezium has marked with
// name. The kind is Any if name is no date or time.
//
// Debezium counts a column without a time zone as if it were in UTC. Such a column is a Timestamp
// here, so that it has the same form with every time.precision.mode.
func ConnectTime(name string) (kind schema.Kind, scale int) {
	switch name {
	case "org.apache.kafka.connect.data.Date", "io.debezium.time.Date":
		return schema.Date, 0
	case "org.apache.kafka.connect.data.Time", "io.debezium.time.Time":
		return schema.Time, 3
	case "io.debezium.time.MicroTime":
		return schema.Time, 6
	case "io.debezium.time.NanoTime":
		return schema.Time, 9
	case "org.apache.kafka.connect.data.Timestamp", "io.debezium.time.Timestamp":
		return schema.Timestamp, 3
	case "io.debezium.time.MicroTimestamp":
		return schema.Timestamp, 6
	case "io.debezium.time.NanoTimestamp":
		return schema.Timestamp, 9
	}
	return schema.Any, 0
}

// ZonedTimestamp is the name of Debezium's string for a column with a time zone, such as timestamptz.
const ZonedTimestamp = "io.debezium.time.ZonedTimestamp"

// ZonedScale is the number of digits after the seconds that AppendZoned writes.
const ZonedScale = 6

// AppendZoned appends the JSON of a ZonedTimestamp in UTC with ZonedScale digits, so that the order
// of the texts is that of the times. A time that needs more digits gets 9. Any other value, such as
// "infinity", is appended unchanged. value may lie in the spare capacity of dst, directly after its
// end, so a caller can convert a value in place.
func AppendZoned(dst, value []byte) []byte {
	const nanosPerUnit = 1000
	s := scanTime(value)
	seconds, nanos := s.dateTime()
	seconds -= s.offset()
	switch {
	case !s.done():
		return append(dst, value...)
	case nanos%nanosPerUnit != 0:
		return AppendInstant(dst, seconds, int32(nanos))
	}
	return append(appendDateTime(dst, seconds, nanos/nanosPerUnit, ZonedScale), 'Z', '"')
}
