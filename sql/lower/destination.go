package lower

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/tabledef"
)

// A sink for a jdbc, filesystem or iceberg table first writes a Kafka topic. The job reads that
// topic back and writes its records to the destination. This file writes the options (YAML keys) of
// such a sink.

// columnTypes has the name that a pipeline file uses for each scalar SQL type, apart from decimals.
var columnTypes = map[types.Kind]string{
	types.Boolean: "bool", types.TinyInt: "int", types.SmallInt: "int", types.Int: "int", types.BigInt: "int",
	types.Double: "float", types.String: "string", types.Date: "date", types.Timestamp: "local_timestamp",
	types.TimestampLTZ: "timestamp", types.Time: "time", types.Bytes: "bytes", types.Millis: "int", types.Months: "int",
}

// sinkOptions sets the keys of a sink that follow from the options of its table.
func (l *lowering) sinkOptions(sink section, out *relation.Output) {
	t := out.Target
	if t.Destination == nil {
		sink.apply(t.Sink)
	} else {
		l.destination(sink, out)
	}
	if l.mayExceedDigits(t) {
		sink.setDefault("excess_digits", "cut")
	}
	l.netChanges(sink, out)
}

// destination sets the keys of a sink for a table with a Destination. Without the option topic,
// the topic is named after the job and the table. If the name of the job is not known yet,
// NameTopics adds it later.
func (l *lowering) destination(sink section, out *relation.Output) {
	t := out.Target
	// Several statements may insert into one table. The first sink reads their topic back.
	first := l.Outputs[slices.IndexFunc(l.Outputs, func(o *relation.Output) bool { return o.Target == t })] == out
	// The other sinks only write the topic, and so get no options of the database or the files.
	sink.apply(slices.DeleteFunc(slices.Clone(t.Sink), func(s connector.Setting) bool {
		return !first && (connector.IsDatabase(s.Path[0]) || s.Path[0] == "files" || s.Path[0] == connector.Iceberg ||
			t.IsAPISink() && s.Path[0] == "deliver")
	}))
	if job := l.root.index("job"); job >= 0 && sink.index("topic") < 0 {
		sink.setOption("topic", l.Root.Content[job+1].Value+"-"+itemName(t.Name))
	} else if sink.index("topic") < 0 {
		l.unnamed = append(l.unnamed, sink.put("topic", scalar(itemName(t.Name))).value)
	}
	switch {
	case !first:
	case t.Destination.Connector == connector.Filesystem:
		fileColumns(sink.sub("files"), t)
	case t.IsAPISink():
		listRequestParts(sink, t)
	case t.IsIceberg():
		l.icebergColumns(sink.sub(connector.Iceberg), t)
	case t.Upsert:
		sink.sub(t.Destination.Database).setNames("key", t.Destination.Columns)
	}
	if first && t.Destination.Connector == connector.JDBC {
		l.requireKnownDatabase(t)
		declareColumns(sink.sub(t.Destination.Database), t)
		l.keepRows(sink, out)
		l.updateRows(sink, out)
	}
}

// requireKnownDatabase reports an error for a jdbc table in a kind of database that Weir does not
// support. EXPLAIN still works for such a table, and gets only a warning from package config.
func (l *lowering) requireKnownDatabase(t *tabledef.Table) {
	if !l.Script.Explain {
		connector.RequireKnownDatabase(t.Definition, l.report)
	}
}

// NameTopics completes the default topics of a script that leaves the name of its job to a flag, to
// the environment or to a pipeline file. Only the first call has an effect.
func (d *Document) NameTopics(job string) {
	for _, topic := range d.unnamed {
		topic.Value = job + "-" + topic.Value
	}
	d.unnamed = nil
}

// fileColumns sets the keys of the section files that follow from the columns of t: the directories
// of PARTITIONED BY, and the columns of a CSV or Parquet file.
func fileColumns(files section, t *tabledef.Table) {
	for _, name := range t.Destination.Columns {
		files.sub("partition_by").at(name.Pos).set(name.Text, fmt.Sprintf("value[%q]", name.Text))
	}
	if t.Destination.CSV {
		var names []string
		for _, c := range t.Fields {
			names = append(names, c.Name.Text)
		}
		files.apply(t.Dialect)
		files.sub("csv").setList("columns", names...)
	}
	if t.Destination.Parquet {
		declareParquetColumns(files, t)
	}
}

// declareColumns lists the types of the columns of t in the section of the database. The records in
// the sink's topic do not show those types: a time, for example, is a string there.
func declareColumns(destination section, t *tabledef.Table) {
	for _, c := range t.Fields {
		declared := columnTypes[c.Type.Kind]
		if c.Type.Kind == types.Decimal {
			declared = fmt.Sprintf("decimal(%d,%d)", c.Type.Precision, c.Type.Scale)
		}
		if t.HasOwnSQL() && slices.Contains([]types.Kind{types.TinyInt, types.SmallInt, types.Int}, c.Type.Kind) {
			declared = "int32"
		}
		if c.Type.Holds(types.Variant) {
			declared = "json"
		}
		// Add the number of fractional digits of a second unless it is the default, 3. A type keeps
		// more than 3 only if it is Fine. Write at most 6, because the sink's option create, with
		// which Weir creates the table, would make a text column for more.
		if c.Type.HasClock() && (c.Type.Fine || c.Type.Precision < 3) {
			declared = fmt.Sprintf("%s(%d)", declared, min(c.Type.Precision, 6))
		}
		if declared != "" {
			destination.sub("fields").at(c.Name.Pos).setDefault(c.Name.Text, declared)
		}
	}
}
