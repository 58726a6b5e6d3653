package catalog

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/tabledef"
	"github.com/weirstream/weir/internal/sql/types"
)

// eventMetadata has Flink's metadata of a change event, with its name in a pipeline file.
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

// attributeOf resolves the name after METADATA FROM. The lines of a file are rows and no change events.
// Their times are the timestamps of their records, and attribute is empty for the rest, which is null.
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
