package lower

import (
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/tabledef"
)

// A table with the connector pipeline has neither a source nor a sink. Its operators read a stream of
// the pipeline file, or make one that the file can read.

// isOfPipeline reports whether t has the connector pipeline. t may be nil.
func isOfPipeline(t *tabledef.Table) bool { return t != nil && t.Stream != "" }

// readPipeline gives a stream of the file the key or the event time that its table declares.
func (l *lowering) readPipeline(r *relation.Relation) stream {
	t := r.Table
	if l.Local != nil {
		l.report.Errorf(t.Pos, "%s comes from a pipeline file; "+
			"run that file with weir dev, or give --input %[1]s=FILE", t.Name)
	}
	if t.StoredMetadata != nil {
		l.report.Unsupported(t.Pos, "METADATA or PROCTIME() beside a PRIMARY KEY with this connector",
			"make it a field with the key metadata of the source")
	}

	s := stream{names: []string{t.Stream}}
	if r.Updating {
		l.keyTable(&s, r, "read", t.LineKey)
		return s
	}

	// This filter passes every record. It only declares the result a stream, even if the pipeline
	// file has a table under that name. The records may then include tombstones, which
	// dropTombstones removes later.
	o := l.operator(&s, r, "read", t.Pos, "stream of the pipeline file")
	o.set("filter", "true")
	o.set("table", "false")
	s.tombstones = true
	if l.timed[r] {
		l.retime(&s, r, "read", &eventtime.Retime{From: t.Time, Earlier: t.Disorder, Later: t.Disorder})
	}
	return s
}

// keyTable adds an operator that makes s a table with the last row for each value of key.
func (l *lowering) keyTable(s *stream, r *relation.Relation, role string, key *expr.Expr) {
	o := l.stateful(s, r, role, describe(r.Facts)+"; state is bounded by the rows of the input")
	o.setExpr("key", key)
	o.set("last_row", "true")
}

// writePipeline writes the operator that has the rows of all INSERT statements for t.
func (l *lowering) writePipeline(t *tabledef.Table) {
	var inputs []string
	for _, out := range l.Outputs {
		if out.Target == t {
			inputs = append(inputs, l.insertedRows(out).names...)
		}
	}
	if inputs == nil {
		return
	}

	o := l.add(l.operators, l.sources, itemName(t.Stream), t.Pos, "rows for the pipeline file")
	if o.key.Value != t.Stream {
		l.report.Errorf(t.Pos, "the name of this stream is taken or invalid; "+
			"set 'stream' to another one of letters, digits and underscores")
	}
	o.setFrom(inputs)
	o.set("filter", "true")
	if t.Upsert {
		o.set("table", "true")
	}
}

// insertedRows writes the query of one INSERT into a table with the connector pipeline, and returns
// its rows under the key of that table.
func (l *lowering) insertedRows(out *relation.Output) stream {
	r := out.Relation
	s := l.steps(r)
	l.dropTombstones(&s, r)
	projection := l.project(&s, r)

	switch {
	case out.Key == nil:
	case r.Updating:
		l.keyTable(&s, r, "key", out.Key)
	default:
		projection.setExpr("key", out.Key)
	}
	return s
}
