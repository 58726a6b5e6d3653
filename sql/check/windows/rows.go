package windows

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A window usually runs inside an aggregate. That is not possible over rows that change, or if the
// query needs each row of a session and not only aggregates of them. A step of its own then stores
// each row until its windows close, and emits it with their bounds. This file builds that step.

// windowRows builds that step for the window w. It returns the columns of in followed by the bounds
// of w, or nil after an error. The condition where is applied before the window, and may be nil. A
// window without a known timing needs no such step; see untimed.go.
func windowRows(
	b *clause.Builder, q clause.Context, w *eventtime.Window, in *clause.Input, where *syntax.Expr,
) *clause.Input {
	if !w.Timing.Known {
		return untimedRows(b, q, *w, in, where)
	}

	at := w.Call.Pos
	// The step counts towards the script's limits on the number of queries and their columns.
	if !b.Admit(at, len(in.Names.Columns)) {
		return nil
	}

	s := &relation.WindowRows{Rows: clause.NewSide(in, "l_", at), Window: w}
	if where != nil {
		s.Where = b.PerRow(b.Condition(in.Names, where, "WHERE"), "WHERE")
	}
	// A row whose time (w.By) is null belongs to no window.
	if w.Timing.Nullable {
		s.Where = b.And(s.Where, b.IsNotNull(w.By))
	}

	names := clause.ScopeOf(s.Rows.Columns)
	if w.Gap > 0 {
		var partition []*expr.Expr
		for _, e := range w.Call.Partition {
			partition = append(partition, b.PerRow(b.Storable(b.Bind(names, e)), "PARTITION BY"))
		}
		s.Rows.Key = b.Apply(at, "ROW", expr.KeyParts(partition)...)
	}

	// A row is emitted when its window closes. A session has no maximum length, so the distance
	// between a column and the new event time is unknown.
	columns := relation.WithoutTiming(s.Rows.Columns)
	for i := range columns {
		// The step emits new records, so no column is still their PROCTIME() or a part of their
		// key.
		columns[i].IsProcTime, columns[i].FromKey = false, nil
	}

	// The bounds are window_start, window_end and window_time. With true, their timings describe rows
	// that are emitted when the window closes.
	bounds := relation.WindowColumns(w, true)
	from, to := expr.Stored(w.Start, expr.Field, "window_start"), expr.Stored(w.End, expr.Field, "window_end")
	bounds[0].Read, bounds[1].Read, bounds[2].Read = w.FromInstants(from, to)

	r := &relation.Relation{Name: q.Name, Previously: q.Previously, Pos: at, WindowRows: s}
	r.Facts = relation.Facts{Timed: true, Branches: in.Branches}
	// Both sides of a join may have such a step, so the alias keeps their names apart.
	if q.Joined {
		r.AddToNames("-" + in.Alias)
	}
	rows := &clause.Input{Relation: r, Names: clause.ScopeOf(slices.Concat(columns, bounds)), Alias: in.Alias}

	time := b.Bind(names, w.Call.Time)
	// A stream only needs the window's time as its event time. For rows that change, the step must
	// also know how long a window still takes changes after its end.
	if !in.Updating {
		s.Retime = eventtime.RetimeTo(time, w.Timing)
		return rows
	}

	if syntax.CallsProcTime(w.Call.Time) {
		time = carryStamp(s.Rows, b.Place(at, in.Names.Stamp))
	}
	s.Table = &relation.TableWindows{Time: time, Wait: tableWait(b, w, in.Relation), OnProcTime: in.OnProcTime}
	// The rows are assigned to their windows now, so Closed has only the expressions for the bounds.
	// OverTable makes a later GROUP BY on those bounds give a stream, and not a table.
	rows.Closed = &eventtime.Window{Start: bounds[0].Read, End: bounds[1].Read, Time: bounds[2].Read}
	bounds[1].Timing.Window.OverTable = true
	return rows
}
