package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

func callsProcTime(e *syntax.Expr) bool { return e.Kind == syntax.Call && e.Text == "PROCTIME" }

// stampRows makes the changing rows of in keep the timestamp of their last change, which is then
// their PROCTIME(). A row that is taken back must have the value that it had when it was new.
func stampRows(b *builder, q fromContext, at syntax.Pos, in *input) {
	r := &Relation{Name: q.name, Previously: q.previously, Pos: at, Facts: in.Facts}
	r.Query = &Query{Input: in.Relation, Once: true}
	r.Columns = append(b.copies(at, in.names.columns), Column{Name: "proctime$", Value: b.place(at, procTime())})
	b.project(r, in.names.columns)

	columns := slices.Clone(in.names.columns)
	for i := range columns {
		columns[i].read, columns[i].use = r.Columns[i].read, nil
	}

	stamp := r.Columns[len(columns)]
	in.Relation, in.times = r, []Column{stamp}
	in.names.columns, in.names.stamp = columns, stamp.read
}

// carryStamp makes s carry the stamp of its rows, and returns the expression that reads it.
func carryStamp(s *Side, stamp *Expr) *Expr {
	field := s.fields.claim("proctime")
	s.carried[field] = Column{Field: field, Value: stamp}
	return stored(stamp, Field, field)
}

// renewProcTime makes PROCTIME() beside the aggregates the time of the group's own change, unless it
// is in the key.
func (g *grouping) renewProcTime(in *input) {
	if !in.Updating || in.names == nil || in.names.stamp == nil {
		return
	}
	if stamp := in.names.stamp.Text; g.reads[stamp] == nil {
		g.reads[stamp] = procTime()
	}
}

// refuseProcTimeInHaving refuses a condition that could not be repeated for the old row of a group.
func refuseProcTimeInHaving(b *builder, r *Relation) {
	if having := r.Query.Having; r.Updating && readsProcTime(having) {
		b.Unsupported(having.Pos, "PROCTIME() outside an aggregate in HAVING",
			"write MAX(PROCTIME()), or select PROCTIME() in a view and filter that view with WHERE")
	}
}

// ReadsProcTime reports whether the value of the column depends on PROCTIME().
func (c Column) ReadsProcTime() bool { return readsProcTime(c.Value) }

func readsProcTime(e *Expr) bool {
	return isProcTime(e, nil) || slices.ContainsFunc(e.Args, readsProcTime)
}
