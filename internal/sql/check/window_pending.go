package check

import "slices"

// A single row does not tell the bounds of some windows, such as sessions. A view or a subquery that
// merely selects and filters their rows has no steps. The query that groups it takes its place.
// sessions.go serves the other readers of a session.

// onlyGroups reports whether the bounds of w have no value without GROUP BY. w may be nil.
func (w *Window) onlyGroups() bool { return w != nil && (w.Gap > 0 || w.hasElapsedSteps()) }

// resume returns the input of a query with a pending window, with the columns of that query.
func resume(r *Relation, alias string) *input {
	columns := slices.Clone(r.Columns)
	for i := range columns {
		columns[i].read = columns[i].Value
		columns[i].timing = timingOf(columns[i].Value, r.pending.columns)
	}

	in := &input{
		Relation: r.pending.input, names: newScope("", columns), alias: alias,
		window: r.pending.window, condition: r.Query.Where,
	}
	if r.sessionRows != nil {
		in.sessionRows = func() *input {
			rows := r.sessionRows()
			if rows == nil {
				return nil
			}
			return &input{Relation: rows, names: scopeOf(rows.Columns)}
		}
	}
	return in
}
