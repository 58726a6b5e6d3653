package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/types"
)

// localKeys are the options of a source that also apply to a local run.
var localKeys = []string{"on_error", "dead_letter", "on_late", "late_topic", "decimals"}

func (l *lowering) source(r *check.Relation) stream {
	t := r.Table
	s := l.add(l.sources, l.operators, itemName(t.Name), t.Pos, describe(r.Facts))
	l.Sources = append(l.Sources, Source{s.key.Value, t})
	settings := t.Source
	if l.Local != nil || t.File != "" {
		s.set("topic", s.key.Value)
		settings = slices.DeleteFunc(slices.Clone(settings), func(s connector.Setting) bool { return !slices.Contains(localKeys, s.Path[0]) })
	} else {
		l.requireOptions(t)
	}
	s.apply(settings)
	decoding(s, t)
	if t.Time != nil {
		l.eventTime(s.sub("time"), t)
	}
	out := stream{names: []string{s.key.Value}, tombstones: !r.Updating && t.File == ""}
	switch {
	case t.LineKey != nil:
		o := l.operator(&out, r, "table", t.Pos, describe(r.Facts)+"; the last line of a key wins")
		o.setExpr("key", t.LineKey)
		o.set("filter", "true")
		o.set("table", "true")
	case r.Updating:
		s.set("table", "true")
	}
	return out
}

func (l *lowering) requireOptions(t *check.Table) {
	if t.Format == "" {
		l.report.Errorf(t.Pos, "the table needs WITH ('connector' = 'kafka', 'topic' = '...', 'format' = 'json')")
	}
}

// decoding sets the format of a source. The expressions convert the fields to their SQL types.
func decoding(s section, t *check.Table) {
	debezium := t.Format == connector.Debezium && t.File == ""
	switch {
	case t.Format == connector.Raw && t.File == "":
		s.set("format", "string")
		return
	case t.Format == connector.Avro && t.File == "":
		s.set("format", "avro")
		return
	case debezium:
		s.set("envelope", "debezium")
	}
	s.set("format", "json")
	for _, c := range t.Fields {
		declared := "any"
		if debezium && c.Type.Kind == types.Decimal { // the envelope then detects base64
			declared = "decimal"
		}
		s.sub("fields").at(c.Name.Pos).set(c.Name.Text, declared)
	}
}

func (l *lowering) eventTime(s section, t *check.Table) {
	s.setExpr("from", t.Time)
	s.set("disorder", duration(t.Disorder))
	if l.Local != nil {
		s.set("ahead", "100000d") // the lines of a file have no Kafka timestamps to compare with
	} else if idle := l.Script.Session.Idle; idle != "" {
		s.setDefault("idle", idle)
	}
}

// dropLate gives the sources of r a policy for late records, unless they have one.
func (l *lowering) dropLate(r *check.Relation, seen map[*check.Relation]bool) {
	if seen[r] {
		return
	}
	seen[r] = true
	for _, branch := range r.Union {
		l.dropLate(branch, seen)
	}
	if r.Query != nil {
		l.dropLate(r.Query.Input, seen)
	}
	if r.Table != nil && l.sources.sub(l.built[r].names[0]).at(r.Pos).setDefault("on_late", "drop") && l.Local == nil {
		l.report.Warnf(r.Pos, "late records of %s are dropped and counted; choose 'weir.on_late' = 'drop', 'dead_letter' or 'fail'", r.Name)
	}
}

// singleRow writes the input of a query without FROM.
func (l *lowering) singleRow(r *check.Relation) stream {
	if l.Local == nil {
		l.report.Errorf(r.Pos, "a query of a job needs FROM")
	}
	s := l.add(l.sources, l.operators, "single-row", r.Pos, "one row")
	s.set("topic", s.key.Value)
	s.set("format", "json")
	l.Sources = append(l.Sources, Source{Name: s.key.Value})
	return stream{names: []string{s.key.Value}}
}

// ResultTopic is the topic to which a SELECT statement writes. No source has such a name.
const ResultTopic = "weir.result"

func (l *lowering) output(out *check.Output) {
	r := out.Relation
	s := l.steps(r)
	projection := l.project(&s, r)
	if s.tombstones {
		l.operator(&s, r, "rows", r.Pos, "stream without tombstones").set("filter", expression(isRow))
	}
	t := out.Target
	if t == nil {
		sink := l.add(l.sinks, l.sinks, check.Result, r.Pos, describe(r.Facts))
		sink.setFrom(s.names)
		sink.set("topic", ResultTopic)
		return
	}
	l.requireOptions(t)
	sink := l.add(l.sinks, l.sinks, itemName(t.Name), t.Pos, describe(r.Facts))
	sink.setFrom(s.names)
	sink.apply(t.Sink)
	if t.Format == connector.Raw {
		sink.set("format", "string")
	}
	switch {
	case out.Key == nil:
	case !r.Updating:
		projection.setExpr("key", out.Key)
	default:
		if sink.setExpr("key", out.Key); !r.Expires {
			projection.set("table", "false") // a sink cannot change the key of a table
		}
	}
}
