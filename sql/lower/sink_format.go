package lower

import (
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// writeMetadata moves the METADATA columns of an INSERT from the value to the Kafka record. They
// set its topic, its headers or its timestamp. Headers with BYTES reach the sink as Base64.
func writeMetadata(sink section, out *relation.Output) {
	var fields []string
	for _, def := range out.Metadata {
		name := syntax.QuoteName(def.Name.Text)
		fields = append(fields, def.Name.Text)

		switch {
		// Only the headers can hold BYTES. Despite its name, JSON_TIME also turns bytes into Base64.
		// Its second argument, the separator between date and hour, has no effect on bytes.
		case def.Type.Holds(types.Bytes):
			sink.at(def.Name.Pos).set("headers_from", expression("JSON_TIME("+name+"::MAP<STRING, BYTES>, 'T')"))
			sink.set("headers_from_base64", "true")
		case def.Metadata == expr.Topic:
			sink.at(def.Name.Pos).set("topic_from", expression(name+"::STRING"))
		case def.Metadata == expr.Headers:
			sink.at(def.Name.Pos).set("headers_from", expression(name+"::MAP<STRING, STRING>"))
		default:
			// A null in the column leaves the record the timestamp that it has.
			sink.at(def.Name.Pos).set("timestamp", expression("COALESCE("+name+"::BIGINT, METADATA('timestamp')::BIGINT)"))
		}
	}
	if fields != nil {
		sink.setList("omit", fields...)
	}
}

// allowTopics sets the topics that a sink may write to if each record chooses its own (topic_from).
// It changes nothing if the sink already has the option topics or topic_pattern.
func allowTopics(sink section, choice *connector.TopicChoice) {
	switch {
	// The records do not choose their topic, or an option lists the allowed topics already.
	case choice == nil, sink.index("topic_from") < 0, sink.index("topics") >= 0, sink.index("topic_pattern") >= 0:
	case choice.List != nil:
		sink.at(choice.Pos).setList("topics", choice.List...)
	default:
		sink.at(choice.Pos).setOption("topic_pattern", choice.Pattern)
	}
}

// writeWithSchema gives a sink the format and the types of its table.
func writeWithSchema(sink section, t *tabledef.Table) {
	sink.set("format", connector.SchemaFormat(t.Format))
	bindColumns(sink, "schema", t.Format, t.Fields)
	if !t.NamesSchema() {
		deriveSchema(sink.sub("schema"), t.Format, t.Name, t.Fields)
	}
}

// deriveSchema fills the section schema or key_schema of a sink whose table names no schema.
func deriveSchema(derived section, format, record string, columns []syntax.ColumnDef) {
	// Several INSERT statements must register one schema, so its name cannot be that of the sink.
	derived.setDefault("record", "weir."+strings.ReplaceAll(itemName(record), "-", "_"))
	if connector.BindsColumns(format) { // the types come from bindColumns
		return
	}
	for _, c := range columns {
		derived.sub("fields").at(c.Name.Pos).setDefault(c.Name.Text, fieldType(c.Type, "timestamp"))
	}
}

// bindColumns lists the columns in the section schema or key_schema of a sink, if its format checks
// them against the schema.
func bindColumns(sink section, name, format string, columns []syntax.ColumnDef) {
	if connector.BindsColumns(format) {
		listColumns(sink, name, columns)
	}
}

// listColumns lists columns in the section schema or key_schema of a source or a sink. A mismatch is
// then reported at the place of its column.
func listColumns(s section, name string, columns []syntax.ColumnDef) {
	for _, c := range columns {
		s.sub(name).sub("columns").at(c.Name.Pos).set(c.Name.Text, c.Type.String())
	}
}
