package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// WindowRows emits each row when its window closes, with the bounds of that window. It stores all rows
// of the open windows, so a stream uses it only for sessions that a Group cannot compute.
type WindowRows struct {
	// Where is the condition that a row of the input must meet. It may be nil.
	Where *Expr
	// Rows has the partition of a session as its Key.
	Rows *Side
	// Retime reads the carried fields of a stream, and may be nil.
	Retime *Retime
	Window *Window
	// Table is nil for a stream.
	Table *TableWindows
}

// windowRows returns the columns of in followed by the bounds of w, or nil after an error. where
// precedes the window, and may be nil.
func windowRows(b *builder, q fromContext, w *Window, in *input, where *syntax.Expr) *input {
	at := w.call.Pos
	if !b.admit(at, len(in.names.columns)) {
		return nil
	}

	s := &WindowRows{Rows: newSide(in, "l_", at), Window: w}
	if where != nil {
		s.Where = b.perRow(b.condition(in.names, where, "WHERE"), "WHERE")
	}
	if w.timing.nullable {
		s.Where = b.and(s.Where, b.isNotNull(w.by))
	}

	names := scopeOf(s.Rows.columns)
	if w.Gap > 0 {
		var partition []*Expr
		for _, e := range w.call.Partition {
			partition = append(partition, b.perRow(b.storable(b.bind(names, e)), "PARTITION BY"))
		}
		s.Rows.Key = b.apply(at, "ROW", keyParts(partition)...)
	}

	columns := withoutTiming(s.Rows.columns) // a session has no greatest length
	for i := range columns {
		columns[i].isProcTime, columns[i].fromKey = false, nil
	}

	bounds := windowColumns(w, true)
	from, to := stored(w.start, Field, "window_start"), stored(w.end, Field, "window_end")
	bounds[0].read, bounds[1].read, bounds[2].read = w.fromInstants(from, to)

	r := &Relation{Name: q.name, Previously: q.previously, Pos: at, WindowRows: s}
	r.Facts = Facts{Timed: true, branches: in.branches}
	if q.joined {
		r.addToNames("-" + in.alias)
	}
	rows := &input{Relation: r, names: scopeOf(slices.Concat(columns, bounds)), alias: in.alias}

	time := b.bind(names, w.call.Time)
	if !in.Updating {
		s.Retime = retimeTo(time, w.timing)
		return rows
	}

	if callsProcTime(w.call.Time) {
		time = carryStamp(s.Rows, b.place(at, in.names.stamp))
	}
	s.Table = &TableWindows{Time: time, Wait: tableWait(b, w, in.Relation)}
	rows.closed = &Window{start: bounds[0].read, end: bounds[1].read, time: bounds[2].read}
	bounds[1].timing.window.overTable = true
	return rows
}

// addToNames appends role to the current and the former name of r.
func (r *Relation) addToNames(role string) {
	r.Name += role
	if r.Previously != "" {
		r.Previously += role
	}
}

// withSessionRows returns in with its sessions computed for each row. It returns nil after an error.
func withSessionRows(in *input) *input {
	if in.sessionRows == nil {
		return in
	}

	rows := in.sessionRows()
	if rows == nil {
		return nil
	}

	columns := slices.Clone(rows.names.columns)
	for i, named := range in.names.columns {
		columns[i].Name, columns[i].table = named.Name, named.table
	}
	return &input{Relation: rows.Relation, names: scopeOf(columns), alias: in.alias, where: in.where}
}

// overSessions is checker.selectOver for an input with sessions. It prefers their Group.
func overSessions(c *checker, q fromContext, s *syntax.Select, in *input) *Relation {
	perRow := func() *Relation {
		if rows := withSessionRows(in); rows != nil {
			return c.selectOver(q, s, rows)
		}
		return nil
	}

	start := progressOf(c)
	r := c.selectOver(q, s, in)
	if start.hasNewErrors(c) && !c.exhausted() {
		start.restore(c)
		return perRow()
	}

	if r != nil && r.pending != nil {
		r.sessionRows = sharedRows(c, r, perRow)
	}
	return r
}

// sharedRows returns Relation.sessionRows for view. All its readers get one result of check.
func sharedRows(c *checker, view *Relation, check func() *Relation) func() *Relation {
	var shared *Relation
	return func() *Relation {
		if shared != nil {
			return shared
		}

		earlier := len(c.Errors)
		r := check()
		if r == nil || len(c.Errors) > earlier {
			return nil
		}

		for i, named := range view.Columns {
			r.Columns[i].Name = named.Name
		}
		shared = r
		return r
	}
}
