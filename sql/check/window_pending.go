package check

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/relation"
)

// A single row does not tell the bounds of some windows, such as sessions. A view or a subquery
// that merely selects and filters their rows therefore gets no operators of its own. Its window
// stays pending, and the query that groups its rows takes over its columns and its filter.
// sessions.go serves the other readers of a session.

// resume returns the input for a query that reads r, a view or a subquery with a pending window. It
// inlines r: the query reads what r reads, with the same window. The columns of the result compute
// the SELECT list of r, and its Condition is the WHERE of r. For a SESSION, SessionRows offers the
// single rows with their bounds, in case the query does not group by the window.
func resume(r *relation.Relation, alias string) *clause.Input {
	columns := slices.Clone(r.Columns)
	for i := range columns {
		columns[i].Read = columns[i].Value
		columns[i].Timing = relation.TimingOf(columns[i].Value, r.Pending.Columns)
	}

	in := &clause.Input{
		Relation: r.Pending.Input, Names: clause.NewScope("", columns), Alias: alias,
		Window: r.Pending.Window, Condition: r.Query.Where,
	}
	if r.SessionRows != nil {
		in.SessionRows = func() *clause.Input {
			rows := r.SessionRows()
			if rows == nil {
				return nil
			}
			return &clause.Input{Relation: rows, Names: clause.ScopeOf(rows.Columns)}
		}
	}
	return in
}
