package clause

import (
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Builder has the state that all steps of a script share.
type Builder struct {
	*bind.Binder
	Session connector.Session
	// RunsOnce is true for a query over finite input, whose state nothing restores. The checker is
	// then free to choose join keys and join orders that would not fit the stored state of a job. It
	// also omits most warnings about costs that grow with a stream.
	RunsOnce bool
	Forms    StreamForms
	// Relations counts the tables and queries so far.
	Relations int
	// MissingBounds counts the errors of queries that read the bounds of a hopping window or a
	// session without grouping by them. A second check may avoid those, by copying each record into
	// its windows.
	MissingBounds int
	// JoinHints has the positions of the entries of STATE_TTL that a join has used for one of its
	// sides. Hints skips those entries, so that they do not become the TTL of the query itself too.
	// It also has the positions of the hints LOOKUP that a join has applied.
	JoinHints map[syntax.Pos]bool
	// Ensured has the equalities of WHERE that a lookup in a database has checked already. Where
	// does not check them again; the type explains why it must not.
	Ensured Ensured
}

// NewBuilder returns the state before the first statement.
func NewBuilder(session connector.Session, report *syntax.Report) *Builder {
	return &Builder{
		Binder:    &bind.Binder{Report: report, Zone: expr.Zone(session.Zone)},
		Session:   session,
		Forms:     StreamForms{Expanded: map[*syntax.Window]bool{}},
		JoinHints: map[syntax.Pos]bool{},
		Ensured:   Ensured{},
	}
}

// MaxRelations limits the tables and queries of a script.
const MaxRelations = 500

// MaxColumns limits the columns of a table or a query.
const MaxColumns = 1000

// Admit counts a table or a query, and reports whether the script is within its limits.
func (b *Builder) Admit(at syntax.Pos, columns int) bool {
	b.Relations++
	if b.Relations == MaxRelations+1 || columns > MaxColumns {
		b.Errorf(at, "a script may have %d tables and queries, each with %d columns", MaxRelations, MaxColumns)
	}
	return b.Relations <= MaxRelations && columns <= MaxColumns
}

// Some steps have two forms. GROUP BY on the window bounds of a view can emit changes at once, or
// wait for the watermark and emit a stream of final rows. The same goes for some ranks and joins.
//
// A statement is checked with the first form, and keeps it if it is valid, because running jobs have
// the state of that form. Otherwise it is checked again, and all its steps take the second form. The
// choice depends on the statement and its views alone, so no other statement changes it.
//
// Take care when extending what the first form accepts. A statement that needed the second form
// would then switch to the first, and the jobs that run it would lose their state.

// StreamForms is the state of that choice.
type StreamForms struct {
	// Wanted is true during the second check. Taken counts the steps that have taken their second
	// form because of that. If none has, package check reports the errors of the first check.
	Wanted bool
	Taken  int
	// Expanded has the hopping windows whose query needs a copy of each row for each window.
	Expanded map[*syntax.Window]bool
	// Lenient is true while a statement that is valid in neither form is checked again. Steps may then
	// use a fallback, such as a join for OVER. Fallbacks counts the steps that have asked for one.
	Lenient   bool
	Fallbacks int
}

// Isolate begins a check whose result several statements share, such as that of a view. lenient
// tells whether it may use fallbacks. Calling end restores Lenient and Fallbacks, so that those
// fallbacks do not count for the current statement.
func (s *StreamForms) Isolate(lenient bool) (end func()) {
	before := *s
	s.Lenient = lenient
	return func() { s.Lenient, s.Fallbacks = before.Lenient, before.Fallbacks }
}

// FallBack reports whether a step that would be refused may use its fallback. It counts the request
// either way, which tells package check that a check with Lenient may succeed.
func (s *StreamForms) FallBack() bool {
	s.Fallbacks++
	return s.Lenient
}

// Take reports whether a step that has both forms must take the second.
func (s *StreamForms) Take() bool {
	if s.Wanted {
		s.Taken++
	}
	return s.Wanted
}

// Rename applies a list of column names, if there is one.
func (b *Builder) Rename(columns []relation.Column, names []syntax.Name) {
	if names != nil && len(names) != len(columns) {
		b.Errorf(names[0].Pos, "the list has %d names for %d columns", len(names), len(columns))
		return
	}
	for i, name := range names {
		columns[i].Name = name.Text
	}
}

// WithoutHop returns e, which may be nil, unless e reads a bound of a hopping window or a session
// for a single record. A record alone does not determine one such window, so WithoutHop refuses e
// then, and counts that in MissingBounds. A second check of the statement can avoid the error for a
// hopping window, by copying each record into each of its windows.
func (b *Builder) WithoutHop(e *expr.Expr) *expr.Expr {
	if e == nil || !e.Has(expr.ReadsHop) {
		return e
	}

	b.MissingBounds++
	return b.Refuse(e.Pos, "a bound of this window beside the columns of a single row",
		"read the bounds after GROUP BY window_start, window_end")
}

// RefuseUngrouped reports a query that reads w without grouping by its bounds.
func (b *Builder) RefuseUngrouped(at syntax.Pos, w *eventtime.Window) {
	kind := w.Kind
	if w.HasElapsedSteps() {
		kind += " over the days of " + w.Zone
	}
	b.Unsupported(at, kind+" without a group for each window", "apply GROUP BY window_start, window_end first")
}

// RefuseTimeAfter reports that e cannot be an event time, because its rows come from a call that goes
// by the wall clock.
func (b *Builder) RefuseTimeAfter(call *relation.Call, e *expr.Expr) {
	b.Errorf(e.Pos, "the rows have no event time after %s without on_time; add on_time to that call and use its "+
		"column rowtime, or insert the rows into a topic first", call.Function)
}

// BoundedTime returns the timing of e, which reads the given columns of rows. It reports an error
// unless that is known.
func (b *Builder) BoundedTime(e *expr.Expr, rows *relation.Relation, inputs []relation.Column) eventtime.Timing {
	t := relation.TimingOf(e, inputs)
	switch {
	case e.Has(expr.HasError):
		return eventtime.Timing{}
	case t.Known:
	case rows.CallByWallClock() != nil:
		b.RefuseTimeAfter(rows.CallByWallClock(), e)
	case e.Column == "":
		b.Errorf(e.Pos, "this is not the event time of a stream; use a column with a WATERMARK, "+
			"a fixed interval from it, or GREATEST, LEAST or COALESCE of such times")
	default:
		b.Errorf(e.Pos, "%s is not the event time of a stream; declare WATERMARK FOR %[1]s, and select it unchanged",
			e.Column)
	}
	return t
}
