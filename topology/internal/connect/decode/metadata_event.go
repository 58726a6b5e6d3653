package decode

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
)

// The attributes of a Debezium change event that the option metadata can copy into a field; see
// metadata.go. change_time is when the database made the change, and change_read_time is when the
// connector read it. change_source is the event's "source" object, in which Debezium describes where
// the change was made. change_connect_schema is the Kafka Connect schema inside a JSON event.
const (
	changeTime          = "change_time"
	changeReadTime      = "change_read_time"
	changeDatabase      = "change_database"
	changeSchema        = "change_schema"
	changeTable         = "change_table"
	changeSource        = "change_source"
	changeConnectSchema = "change_connect_schema"
)

// sourceMembers maps an attribute to the member of the event's "source" object that holds it. Each
// entry is a list of one name, because lazyjson.Fields takes a list.
var sourceMembers = map[string][]string{changeDatabase: {"db"}, changeSchema: {"schema"}, changeTable: {"table"}}

func isOfEvent(attribute string) bool { return strings.HasPrefix(attribute, "change_") }

// appendOfEvent appends an attribute of the current change event, or null if the event lacks it.
func (o *Operator) appendOfEvent(dst []byte, r *record.Record, attribute string) []byte {
	var value [1][]byte
	switch event := o.envelope.Event(); attribute {
	case changeTime:
		return strconv.AppendInt(dst, event.Time(r.Timestamp), 10)
	case changeReadTime:
		value[0] = event.Processed()
	case changeSource:
		value[0] = event.Source()
	case changeConnectSchema:
		if text := o.envelope.SchemaText(); text != nil {
			return lazyjson.AppendQuoted(dst, text)
		}
	default:
		// Fields fails only if the event has no "source" object. The attribute is then null.
		_ = lazyjson.Fields(event.Source(), sourceMembers[attribute], value[:])
	}

	if value[0] == nil {
		return append(dst, "null"...)
	}
	return append(dst, value[0]...)
}
