package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/tabledef"
)

// isPrimaryKey reports whether an option is 'weir.primary_key'.
func isPrimaryKey(option connector.Setting) bool { return option.Path[0] == "primary_key" }

// primaryKey makes a table of change events take its keys from its rows. An empty
// 'weir.primary_key' keeps the Kafka keys.
func (l *lowering) primaryKey(s section, t *tabledef.Table) {
	i := slices.IndexFunc(t.Source, isPrimaryKey)
	switch {
	case i >= 0 && t.Source[i].Value != "":
		l.report.Errorf(t.Source[i].Pos, "'weir.primary_key' follows from PRIMARY KEY; "+
			"remove it, or set it to '' to identify the rows by their Kafka keys")
	// The key can come from the row only in Debezium's events from a topic, and only if the value
	// includes the key columns (ExceptKey is false).
	case i < 0 && t.Format == connector.Debezium && t.File == "" && !t.ExceptKey && t.KeyNames() != nil:
		s.setList("primary_key", t.KeyNames()...)
	}
}

// versionsByTime makes the topics upstream of the table of a temporal join order versions by event
// time.
func (l *lowering) versionsByTime(table *relation.Relation) {
	for _, r := range upstream(nil, table) {
		// A table from the lines of a file (LineKey) is made by an operator, and not by its source.
		if r.Table != nil && r.Updating && r.Table.LineKey == nil && l.timed[r] {
			l.sources.sub(l.built[r].names[0]).at(r.Pos).sub("time").setDefault("versions", "event_time")
		}
	}
}

// decodeKeys makes a source convert its keys to their declared types.
func (l *lowering) decodeKeys(s section, t *tabledef.Table) {
	if t.KeyType == "" {
		return
	}

	s.set("key_type", t.KeyType)
	// A local run gets keys with a schema as JSON, so it must not decode them again.
	arriveAsJSON := l.Local != nil && connector.SchemaFormat(t.KeyFormat) != ""
	if t.KeyEncoding() != "" && !arriveAsJSON {
		s.set("key_format", t.KeyEncoding())
		listColumns(s, "key_schema", connector.ReadAs(t.KeyFormat, t.KeyColumns()))
	}
}

// encodeKeys gives a sink the key format of its table.
func (l *lowering) encodeKeys(sink section, t *tabledef.Table) {
	if t.KeyEncoding() != "" {
		sink.set("key_format", t.KeyEncoding())
	}
	bindColumns(sink, "key_schema", t.KeyFormat, t.KeyColumns())
	if connector.SchemaFormat(t.KeyFormat) != "" && !t.NamesKeySchema() {
		deriveSchema(sink.sub("key_schema"), t.KeyFormat, t.Name+"_key", t.KeyColumns())
	}
}
