package scalar

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/row"
)

var kindNames = map[schema.Kind]string{
	schema.Bytes: "bytes", schema.UUID: "uuid", schema.Date: "date", schema.Time: "time",
	schema.Timestamp: "timestamp", schema.LocalTimestamp: "local timestamp",
	schema.List: "list", schema.Map: "map", schema.Record: "object",
}

// Name returns a type as a plan shows it, such as timestamp or decimal(12,2). It is never stored.
func Name(t *Type) string {
	if t == nil {
		return row.Any.String()
	}
	switch name := cmp.Or(kindNames[t.Kind], Storage(t).String()); {
	case t.Element != nil:
		return name + "(" + Name(t.Element) + ")"
	case t.Kind == schema.Decimal && t.Precision > 0:
		return fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
	// A time or a timestamp is stored as a string, and its scale is the number of digits after the
	// seconds. The scale is shown only above the default of 3, as in timestamp(6).
	case Storage(t) == row.String && t.Kind != schema.String && t.Scale > 3:
		return fmt.Sprintf("%s(%d)", name, t.Scale)
	default:
		return name
	}
}
