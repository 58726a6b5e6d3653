package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/tabledef"
)

// This file writes the two ends of a pipeline: the source of each table that the script reads, and
// the sink of each INSERT or SELECT statement.
//
// A table "with an input file" has Table.File set: its rows come from lines of JSON that the caller
// supplies, in place of the topic that it declares.

// localKeys are the options of a source that also apply to a local run.
var localKeys = []string{"on_error", "dead_letter", "on_late", "late_topic", "decimals", "encoding"}

// timeKeys are the options of a source that apply only with event time.
var timeKeys = []string{"time", "on_late", "late_topic"}

// source writes the source of the table r. A local run and a table with an input file read a topic
// with the source's own name, and take only some of the table's options. The lines of a file have
// no Kafka keys, so for a PRIMARY KEY a further operator sets the key and makes the table.
func (l *lowering) source(r *relation.Relation) stream {
	t := r.Table
	// A table with the connector "pipeline" reads a stream of the pipeline file, and has no source.
	if isOfPipeline(t) && t.File == "" {
		return l.readPipeline(r)
	}

	s := l.add(l.sources, l.operators, sourceName(r), t.Pos, describe(r.Facts))
	l.relations[s.key.Value] = r
	// The third field is Source.Loaded: a table without event time must be read before the lookups in
	// it. endWith then checks the options 'scan.bounded.*', on which all sources must agree.
	l.Sources = append(l.Sources, Source{s.key.Value, t, r.Updating && !l.timed[r]})
	l.endWith(l.Sources[len(l.Sources)-1])
	if t.IsFilled() {
		l.fill(s.sub("fill"), t)
	}
	l.refuseTopicList(t)
	local := l.Local != nil || t.File != ""
	if local {
		s.set("topic", s.key.Value)
	} else {
		l.requireOptions(t)
	}
	s.apply(slices.DeleteFunc(slices.Clone(t.Source), func(option connector.Setting) bool {
		// Returning true drops the option. primaryKey handles 'weir.primary_key' below, and an
		// input file is plain JSON, to which the encodings of the topic do not apply.
		if isPrimaryKey(option) || t.File != "" && option.Path[0] == "encoding" {
			return true
		}
		key := option.Path[0]
		return local && !slices.Contains(localKeys, key) || !l.timed[r] && slices.Contains(timeKeys, key)
	}))
	ignoreParseErrors(s, r)
	requireFields(s, t)
	l.refuseNestedCSV(t)
	l.decoding(s, t)
	l.columnTypes(s, t)
	l.decodeKeys(s, t)
	for _, attribute := range t.StoredMetadata {
		s.sub("metadata").set(tabledef.MetadataField(attribute), attribute)
	}
	l.primaryKey(s, t)
	if l.timed[r] {
		l.eventTime(s.sub("time"), r)
	}
	// Only a real topic has tombstones. In a table they are deletions, which must pass.
	out := stream{names: []string{s.key.Value}, tombstones: !r.Updating && t.File == "" && !t.IsFilled()}
	switch {
	case t.LineKey != nil:
		o := l.operator(&out, r, "table", t.Pos, describe(r.Facts)+"; the last line of a key wins")
		o.setExpr("key", t.LineKey)
		o.set("filter", "true")
		o.set("table", "true")
		l.applyDeletes(&out, r)
	case r.Updating:
		s.set("table", "true")
	}
	return out
}

// applyDeletes adds a filter that removes each row for whose key the file's last line is a deletion.
// Only the file reader of a local run marks such lines, with the field tabledef.Deleted.
func (l *lowering) applyDeletes(s *stream, r *relation.Relation) {
	if l.Local != nil {
		l.operator(s, r, "kept", r.Pos, describe(r.Facts)).set("filter", `value["`+tabledef.Deleted+`"] == nil`)
	}
}

// requireFields translates the table option fail-on-missing-field to the source's option "required",
// which lists the fields that each record must have.
func requireFields(s section, t *tabledef.Table) {
	if !t.RequiresFields || len(t.Fields) == 0 {
		return
	}

	var members []types.Member
	for _, c := range t.Fields {
		members = append(members, types.Member{Name: c.Name.Text, Type: c.Type})
	}
	s.set("required", types.Nest(types.Struct, members...).String())
}

func (l *lowering) requireOptions(t *tabledef.Table) {
	if t.Format == "" {
		l.report.Errorf(t.Pos, "the table needs WITH ('connector' = 'kafka', 'topic' = '...', 'format' = 'json')")
	}
}

// refuseTopicList reports an error if the table t, which the script reads, declares a list of topics.
// Such a list is supported only for a table that is written.
func (l *lowering) refuseTopicList(t *tabledef.Table) {
	if t.Choice != nil && t.Choice.List != nil && t.File == "" {
		l.report.Unsupported(t.Choice.Pos, "reading a list of topics", "write 'topic-pattern' = 'a|b'")
	}
}

// refuseNestedCSV reports an error for each ARRAY, MAP or ROW column of a CSV table, because a CSV
// cell is read as a string.
func (l *lowering) refuseNestedCSV(t *tabledef.Table) {
	isCSV := t.Format == connector.CSV || t.IsFiles() && t.Destination.CSV
	for _, c := range t.Fields {
		if isCSV && t.File == "" && c.Type.IsNested() {
			l.report.Unsupported(c.Name.Pos, "reading ARRAY, MAP or ROW from CSV", "declare "+c.Name.Text+" as STRING")
		}
	}
}

// decoding sets the format of a source, and for JSON and CSV its fields. The fields stay untyped,
// because the expressions convert them to their SQL types. Only a decimal in Debezium's JSON is
// declared as such. A table with an input file (t.File) is read as plain JSON, whatever format it
// declares.
func (l *lowering) decoding(s section, t *tabledef.Table) {
	debezium := t.Format == connector.Debezium && t.File == ""
	switch {
	case t.Format == connector.Raw && t.File == "":
		s.set("format", "string")
		return
	// A local run gets the values as JSON.
	case connector.SchemaFormat(t.Format) != "" && t.File == "" && l.Local == nil:
		s.set("format", connector.SchemaFormat(t.Format))
		listColumns(s, "schema", connector.ReadAs(t.Format, t.Fields))
		return
	case debezium && t.AvroEvents && l.Local == nil:
		s.set("envelope", "debezium")
		s.set("format", "avro")
		return
	case debezium:
		s.set("envelope", "debezium")
	case t.Flattened && t.File == "":
		s.set("envelope", "flattened")
	}
	if t.Format == connector.CSV && t.File == "" {
		s.set("format", "csv")
		s.apply(t.Dialect)
	} else {
		s.set("format", "json")
	}
	for _, c := range t.Fields {
		declared := "any"
		// Debezium may write a decimal as base64. The source detects that only in a declared decimal.
		if debezium && !t.AvroEvents && c.Type.Kind == types.Decimal {
			declared = "decimal"
		}
		s.sub("fields").at(c.Name.Pos).set(c.Name.Text, declared)
	}
}

// ResultTopic is the topic to which a SELECT statement writes. No source has such a name.
const ResultTopic = "weir.result"

// output writes the query of an INSERT or a SELECT statement, and its sink. The connector blackhole
// gets no sink. The key of a stream is set together with its SELECT list, because it reads the same
// input. The key of changing rows is set in the sink, where it also applies to tombstones.
func (l *lowering) output(out *relation.Output) {
	r := out.Relation
	s := l.steps(r)
	var projection section
	// A query that only copies a view needs no map, unless that map must set the key of a stream.
	if out.Key != nil && !r.Updating || !copiesView(r) {
		projection = l.project(&s, r)
	}
	l.dropTombstones(&s, r)
	// A stream into an upsert table may have to be sorted by time, so that the latest row of a key
	// wins. The sort comes after the SELECT list. The rows that wait in it then already have the
	// columns of the output, and need no conversion if the query is edited.
	use := arrivalUseOfOutput(out)
	l.warnOfUpsertOrder(out, use)
	l.sortFor(&s, r, "upsert-sorted", use)
	l.warnOfAppends(out)
	t := out.Target
	if t != nil && t.Trial == connector.Blackhole {
		return
	}
	// The rows of a SELECT statement and of the connector print go to the caller.
	if t == nil || t.Trial == connector.Print {
		sink := l.add(l.sinks, l.sinks, relation.Result, r.Pos, describe(r.Facts))
		sink.setFrom(s.names)
		sink.set("topic", ResultTopic)
		writeNotNull(sink, out)
		return
	}
	l.requireOptions(t)
	sink := l.add(l.sinks, l.sinks, itemName(t.Name), t.Pos, describe(r.Facts))
	sink.setFrom(s.names)
	if out.Replaces() {
		l.Upserts = append(l.Upserts, sink.key.Value)
		l.served = append(l.served, &servedOutput{Output: out, sink: sink})
	}
	l.sinkOptions(sink, out)
	l.keepPositions(sink, out)
	writeNotNull(sink, out)
	writeMetadata(sink, out)
	allowTopics(sink, t.Choice)
	l.encodeKeys(sink, t)
	if connector.SchemaFormat(t.Format) != "" {
		writeWithSchema(sink, t)
	}
	if t.Format == connector.Raw {
		sink.set("format", "string")
	}
	if t.Format == connector.CSV {
		sink.set("format", "csv")
		sink.apply(t.Dialect)
	}
	switch {
	case out.Key == nil:
		omitInternalKey(sink, out)
	case !r.Updating:
		projection.setExpr("key", out.Key)
	default:
		sink.setExpr("key", out.Key)
	}
}
