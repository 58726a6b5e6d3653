package logical

import "github.com/weirstream/weir/internal/schema"

// The names of Kafka Connect's decimal, which is bytes with the parameter "scale", and of
// Debezium's, which is a struct of scale and value.
const (
	ConnectDecimal       = "org.apache.kafka.connect.data.Decimal"
	VariableScaleDecimal = "io.debezium.data.VariableScaleDecimal"
)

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
