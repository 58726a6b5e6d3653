package catalog

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/tabledef"
)

// eventMetadata maps Flink's names for the metadata of a Debezium change event to the attribute
// that has it in a pipeline file, and to its type.
var eventMetadata = map[string]struct {
	attribute string
	kind      types.Kind
}{
	"value.source.timestamp":    {"change_time", types.TimestampLTZ},
	"value.ingestion-timestamp": {"change_read_time", types.TimestampLTZ},
	"value.source.database":     {"change_database", types.String},
	"value.source.schema":       {"change_schema", types.String},
	"value.source.table":        {"change_table", types.String},
	"value.source.properties":   {"change_source", types.Map},
	"value.schema":              {"change_connect_schema", types.String},
}

// attributeOf resolves the name after METADATA FROM to an attribute of a record and its type. known
// is false if t has no such metadata.
//
// A Debezium table may be read from a file, whose lines are plain rows and no change events. The
// times of an event are then the timestamp of the record. For the other metadata of an event,
// attribute is empty, and the column is null.
func attributeOf(name string, t *tabledef.Table) (attribute string, _ types.Kind, known bool) {
	switch m, ofEvent := eventMetadata[name]; {
	case !ofEvent || t.Format != connector.Debezium:
		kind, known := expr.MetadataKinds[name]
		return name, kind, known
	case !t.OnLines():
		return m.attribute, m.kind, true
	case m.kind == types.TimestampLTZ:
		return "timestamp", m.kind, true
	default:
		return "", m.kind, true
	}
}

func metadataNames(t *tabledef.Table) string {
	if t.Format != connector.Debezium {
		return expr.MetadataNames
	}
	return strings.Join(slices.Sorted(maps.Keys(eventMetadata)), ", ") + ", " + expr.MetadataNames
}
