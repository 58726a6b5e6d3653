package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// This file handles two uses of time for rows that change. One is the time at which such a row
// reads the table of FOR SYSTEM_TIME AS OF. The other is a SELECT list that reads the wall clock,
// as NOW() does, or PROCTIME(), which is the time of the row's last change. An update or a deletion
// must retract the row with the values that were emitted, but by then both times have moved on. So
// the verb map_once computes the row once and stores it.
//
// map_once accepts only a table. A step with a TTL whose old rows no reader needs emits just its
// new rows, and stores no copy of them (expiry.omitsTable). Nothing is retracted after such a step,
// so the SELECT list stays a plain map there.

// lookupTime sets the time at which the left side of a temporal join reads its table.
func (l *lowering) lookupTime(o section, r *relation.Relation) {
	j, verb := r.Join, o.sub("join")
	// The left side is a stream, whose records read the table at their event time.
	if j.RowTime == nil {
		l.inEventTime(j.Left.Input)
		return
	}

	// History is empty if the script has not said how long to keep replaced versions. An explicit
	// 'forever' has the same effect, but gets no warning.
	history := "forever"
	if connector.Expires(j.History) {
		history = j.History
	} else if j.History == "" && l.Local == nil {
		l.report.Warnf(r.Pos, "the join keeps every version of %s forever, because a row that changes "+
			"may have any earlier time; %s", j.Alias, setATTL)
	}

	verb.setExpr("time", j.OfSides(expr.InMillis(j.RowTime)))
	verb.set("history", history)
	o.key.HeadComment += ", and by the versions in join.history"
}

// stamped writes the step that windows.StampRows has put before a query that reads the PROCTIME()
// of changing input rows. The step stores that time with each row, as a further column.
func (l *lowering) stamped(r *relation.Relation) stream {
	s := l.relation(r.Query.Input)
	l.projectOnce(&s, r, "stamp")
	return s
}

// stampsGroups reports whether the query r has PROCTIME() beside its aggregates, and those are a
// table. project then stores the selected rows. It reports false if no row is ever retracted: the
// group omits its table, as explained above, or a local run has replaced it by constants.
func (l *lowering) stampsGroups(r *relation.Relation) bool {
	g := r.Query.Group
	if g == nil || !r.Updating || l.expiry.omitsTable(r) || l.Local != nil && l.Local.Empty[g] {
		return false
	}
	return slices.ContainsFunc(r.Columns, relation.Column.ReadsProcTime)
}

// storesClock reports whether the query r selects the wall clock for rows that may be updated or
// deleted, so that project must store them. It reports false if a step upstream omits its table, as
// explained above.
func (l *lowering) storesClock(r *relation.Relation) bool {
	if !r.Updating || !slices.ContainsFunc(l.demand.columns(r), relation.Column.ReadsClock) {
		return false
	}
	return !slices.ContainsFunc(upstream(nil, r), l.expiry.omitsTable)
}

// projectOnce computes the columns of the query r for each new row of a table, and stores them.
func (l *lowering) projectOnce(s *stream, r *relation.Relation, role string) section {
	o := l.stateful(s, r, role, describe(r.Facts)+"; state is bounded by the rows of the input")
	for _, c := range l.demand.columns(r) {
		o.sub("map_once").setExpr(c.Field, c.Value, l.guards.OfColumn(r, c)...)
	}
	return o
}
