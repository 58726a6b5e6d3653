package decode

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
)

// The attributes of a Debezium change event that the option metadata can copy into a field; see
// metadata.go. change_time is when the database made the change, and change_read_time is when the
// connector read it. change_source is the event's whole member source, and change_connect_schema is
// the schema inside a JSON event.
const (
	changeTime          = "change_time"
	changeReadTime      = "change_read_time"
	changeDatabase      = "change_database"
	changeSchema        = "change_schema"
	changeTable         = "change_table"
	changeSource        = "change_source"
	changeConnectSchema = "change_connect_schema"
)

// sourceMembers tells which member of an event's object source has each attribute. Each entry is a
// list of one name, as lazyjson.Fields takes it.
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
		_ = lazyjson.Fields(event.Source(), sourceMembers[attribute], value[:]) // it fails only without a source
	}

	if value[0] == nil {
		return append(dst, "null"...)
	}
	return append(dst, value[0]...)
}
