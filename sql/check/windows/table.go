package windows

import (
	"strconv"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A window over rows that change must know the event time at which each row appears, so that it can
// tell when no further change will fall into it. This file finds the columns that are tied to that
// time, and how long such a window waits.

// rowTime returns the timing of e, an expression over changing rows. It reports an error if the
// timing is unknown.
func rowTime(b *clause.Builder, e *expr.Expr, in *clause.Input) eventtime.Timing {
	t := relation.TimingOf(e, rowTimes{}.of(in.Relation))
	if e.Has(expr.HasError) {
		return eventtime.Timing{}
	}
	if !t.Known {
		b.Errorf(e.Pos, "this is not the event time of these changing rows; use a column with a WATERMARK before any "+
			"GROUP BY or regular join, or GROUP BY a period such as FLOOR(time TO HOUR), whose results follow each change")
	}
	return t.ByValue()
}

// rowTimes finds the columns of changing rows that have a bounded distance from the event time of
// the change that adds their row. It caches the columns of each relation.
type rowTimes map[*relation.Relation][]relation.Column

// of returns the columns of r with their timings, and caches them. A GROUP BY, a regular join and a
// join of two tables can change a row at any later time, so their results have no known timings.
func (known rowTimes) of(r *relation.Relation) []relation.Column {
	columns, done := known[r]
	switch {
	case done, !r.Timed:
	case !r.Updating:
		columns = r.Columns
	case r.Table != nil:
		columns = []relation.Column{{Read: r.Table.Time, Timing: eventtime.Exactly(0)}}
	case r.Unnest != nil:
		columns = known.ofSide(r.Unnest.Parent)
	case r.Join != nil && r.Join.Kind != relation.Regular && r.Join.Kind != relation.Tables:
		columns = known.ofSide(r.Join.Left)
	default:
		for i, c := range r.Columns {
			columns = append(columns, relation.Column{Read: c.Read, Timing: known.ofColumn(r, i)})
		}
	}

	known[r] = columns
	return columns
}

// ofSide returns the columns that the side s of a join or an UNNEST passes on, with their timings.
func (known rowTimes) ofSide(s *relation.Side) (columns []relation.Column) {
	for _, c := range s.Columns {
		if carried, used := s.Used[c.CarriedAs]; used {
			columns = append(columns, relation.Column{Read: c.Read, Timing: relation.TimingOf(carried.Value, known.of(s.Input))})
		}
	}
	return columns
}

// ofColumn returns the timing of column i of a query, a ranking or a union whose rows change.
func (known rowTimes) ofColumn(r *relation.Relation, i int) (t eventtime.Timing) {
	in := func(input *relation.Relation) eventtime.Timing {
		return relation.TimingOf(input.Columns[i].Read, known.of(input))
	}

	switch {
	// The column is the time of the row's last change, which StampRows stores as its PROCTIME().
	case r.Query != nil && r.Query.Once && relation.IsProcTime(r.Columns[i].Value, nil):
		t = eventtime.Exactly(0)
	case r.Query != nil && r.Query.Group == nil:
		t = relation.TimingOf(r.Columns[i].Value, known.of(r.Query.Input))
	case r.Rank != nil:
		t = in(r.Rank.Input)
	case r.Union != nil:
		t = in(r.Union[0])
		for _, branch := range r.Union[1:] {
			t = t.Either(in(branch))
		}
	}
	return t
}

// watermarkDelay returns by how many milliseconds the records of r can be ahead of the watermark
// that they cause. That is the greatest disorder among its sources, not counting a source whose
// records reach r through a step that holds them until the watermark (followsWatermark).
func watermarkDelay(r *relation.Relation) (delay int64) {
	seen := map[*relation.Relation]bool{}
	for next := []*relation.Relation{r}; len(next) > 0; next = next[1:] {
		switch r := next[0]; {
		case seen[r], !r.Timed, followsWatermark(r):
		case r.Table != nil:
			delay = max(delay, r.Table.Disorder)
		default:
			seen[r] = true
			next = append(next, r.Inputs()...)
		}
	}
	return delay
}

// followsWatermark reports whether r emits a row only once the watermark has reached it.
func followsWatermark(r *relation.Relation) bool {
	switch {
	case r.Query != nil:
		return r.Query.Group != nil && r.Query.Group.Window != nil
	case r.Rank != nil:
		return r.Rank.Window != nil
	case r.Over != nil:
		return !r.Over.OnArrival
	case r.Join != nil:
		return r.Join.Kind == relation.AsOf
	}
	return r.Recognize != nil || r.WindowRows != nil || r.HasTimers() && r.Timed
}

// tableWait returns how many milliseconds after its end a window over table still takes changes. The
// window closes when the watermark reaches its end plus that wait. By default, the wait is the delay
// of the watermark, because Flink would still count a change that comes that long after the end. The
// script can set another wait (Session.WindowWait).
//
// The window's time column can be earlier than the event time of its change, by at most Lag.Upper.
// That is added, so that such a row still reaches its window.
func tableWait(b *clause.Builder, w *eventtime.Window, table *relation.Relation) int64 {
	wait := watermarkDelay(table)
	if chosen := b.Session.WindowWait; chosen != nil {
		wait = chosen.Milliseconds()
	}
	return wait + max(w.Timing.Lag.Upper, 0)
}

// groupTable applies a window in GROUP BY to rows that change or have no event time, and reports
// whether that is valid. It overwrites the input with the rows and their bounds. WHERE precedes
// such a window, and the other keys of GROUP BY are the partition of a session.
func groupTable(b *clause.Builder, q clause.Context, in *clause.Input, s *syntax.Select) bool {
	w, table := in.Window, *in
	if w.Gap > 0 && s.GroupingSets != nil { // each set would have other sessions
		b.Unsupported(s.Pos, "SESSION beside grouping sets over rows that change", "write a query for each set")
		return false
	}

	in.Names.Updating = true // the scope then refuses PROCTIME(), unless the rows have a stamp
	if w.Gap > 0 {
		w.Call.Partition = otherKeys(s, in.Names)
	}

	rows := windowRows(b, q, w, &table, in.Where)
	if rows == nil {
		return false
	}

	// The bounds follow the input's columns. The query cannot name them as columns, and reads them
	// with calls such as TUMBLE_START. boundOf only checks such a call. Its value comes from
	// in.Closed, which has the expressions that read the bounds from the rows of windowRows.
	named := len(table.Names.Columns)
	*in = *rows
	in.Names, in.Times = clause.ScopeOf(rows.Names.Columns[:named]), rows.Names.Columns[named:]
	in.Names.Bound = func(call *syntax.Window, bound string) *expr.Expr {
		if e := boundOf(b, &table, call, bound); e.Has(expr.HasError) {
			return e
		}
		return in.Closed.Bound(bound)
	}
	return true
}

// otherKeys returns the entries of GROUP BY besides the window, with positions and aliases replaced
// by their items of the SELECT list.
func otherKeys(s *syntax.Select, names *clause.Scope) (keys []*syntax.Expr) {
	for _, e := range s.GroupBy {
		if call, _ := syntax.WindowCall(e); call == nil {
			keys = append(keys, selectedAs(e, s, names))
		}
	}
	return keys
}

// selectedAs returns the entry of the SELECT list to which e refers by its alias or its position,
// or else e itself. A column of the input takes precedence over an alias.
func selectedAs(e *syntax.Expr, s *syntax.Select, names *clause.Scope) *syntax.Expr {
	isAlias := e.Kind == syntax.Column && e.Table.Text == "" && syntax.MatchNames(e.Name, names.Names) == nil
	isPosition := e.Kind == syntax.Literal && e.Type.IsInteger()

	for i, item := range s.Items {
		if isAlias && syntax.MatchNames(e.Name, []string{item.Alias.Text}) != nil ||
			isPosition && e.Text == strconv.Itoa(i+1) {
			return item.Expr
		}
	}
	return e
}
