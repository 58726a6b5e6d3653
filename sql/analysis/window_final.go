package analysis

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Suppose that a view counts orders by shop and hourly window, and a query sums those counts with
// GROUP BY window_end. The sums are a table whose rows change, and would be stored forever. But
// once the watermark has passed 11:00, the row for 11:00 cannot change again. It is final, and the
// step can free its state. The step is then said to close.
//
// The same holds for a ranking or a join with a window bound in its key, and for the steps
// downstream that keep the bound in theirs. This file finds those steps. A bound here is any column
// from which Timing.End can compute the time at which its row is final. A column's timing has a
// lag, which is the range of the event time minus the column's value; see eventtime.Timing.

// FinalWindows finds the groups, ranks and joins that close. steps and known cache the results of
// the methods step and ofTable.
type FinalWindows struct {
	allows func(step *relation.Relation) bool
	steps  map[*relation.Relation]finalStep
	known  map[*relation.Relation][]relation.Column
}

// finalStep describes how one step closes, and is zero for a step that does not.
type finalStep struct {
	closes bool
	// The expression in at computes the time at which a key is final.
	at *expr.Expr
	// bounds are the window bounds in the results of the step, before any SELECT list.
	bounds []relation.Column
}

// NewFinalWindows returns a FinalWindows in which a step closes only if allows returns true for it.
func NewFinalWindows(allows func(step *relation.Relation) bool) *FinalWindows {
	return &FinalWindows{
		allows: allows, steps: map[*relation.Relation]finalStep{}, known: map[*relation.Relation][]relation.Column{},
	}
}

// Closes reports whether r has a window bound in its key, and frees the state of a key once that
// window is over.
func (f *FinalWindows) Closes(r *relation.Relation) bool { return f.step(r).closes }

// At returns the expression for the time at which a key of r is final, or nil if r does not close.
// It is also nil for a join of two tables on the key of the right one (relation.Tables). Such a
// join needs no time, because its rows become final when those of its inputs do.
func (f *FinalWindows) At(r *relation.Relation) *expr.Expr { return f.step(r).at }

// HoldsBound reports whether e, an expression over the changing rows of r, contains a window bound
// in full, so that rows of different windows never have the same value of e. That is true for
// window_end and for ROW(shop, window_end), but not for the date of window_end.
func (f *FinalWindows) HoldsBound(e *expr.Expr, r *relation.Relation) bool {
	if holdsAny(e, f.ofTable(r)...) {
		return true
	}

	return r.Query != nil && slices.ContainsFunc(r.Columns, func(c relation.Column) bool {
		switch {
		case !holdsAny(e, c):
			return false
		case r.Query.Group != nil:
			return holdsAny(c.Value, f.step(r).bounds...)
		}
		return f.HoldsBound(c.Value, r.Query.Input)
	})
}

// holdsAny reports whether one of the columns can be recovered from the value of e.
func holdsAny(e *expr.Expr, columns ...relation.Column) bool {
	if e == nil {
		return false
	}
	if slices.ContainsFunc(columns, func(c relation.Column) bool { return c.Read != nil && expr.SameText(c.Read, e) }) {
		return true
	}

	return keepsTimesApart(e) &&
		slices.ContainsFunc(e.Args, func(arg *expr.Expr) bool { return holdsAny(arg, columns...) })
}

// keepsTimesApart reports whether different times in an argument always give different results.
func keepsTimesApart(e *expr.Expr) bool {
	if e.Op == expr.Cast {
		return e.Type.IsTimestamp() && types.Lossless(e.Args[0].Type, e.Type)
	}
	return e.Op == expr.Call && slices.Contains([]string{"ROW", "KEY_OBJECT", "JSON_TIME", "toMillis"}, e.Name)
}

// step decides whether and when r closes, and caches the result. A regular join can close even if
// its result is a stream. Any other step must have rows that change. Some ranks do not come from a
// ranking in the query, but only change the key of the rows to the key of a sink (relation.Rekey
// and Rank.LatestWins). Those never close.
func (f *FinalWindows) step(r *relation.Relation) finalStep {
	s, done := f.steps[r]
	switch {
	case done, !f.allows(r):
	case r.Join != nil && r.Join.Kind == relation.Regular:
		s = f.regularJoin(r.Join)
	case !r.Updating:
	case r.Join != nil:
		s = f.tableJoin(r.Join)
	case r.Query != nil && r.Query.Group != nil:
		s = f.group(r)
	case r.Rank != nil && r.Rank.Kind != relation.Rekey && !r.Rank.LatestWins:
		s = f.rank(r)
	}

	f.steps[r] = s
	return s
}

// group returns how a GROUP BY closes, from the window bounds among the parts of its key.
func (f *FinalWindows) group(r *relation.Relation) finalStep {
	var parts []relation.Column
	for _, part := range r.Key {
		if s := part.Source; s != nil {
			parts = appendBound(parts, part.FromKey, relation.TimingOf(s.Value, f.over(s.Input, s.Columns)))
		}
	}
	return finalByKey(parts)
}

// rank returns how a ranking closes, from the window bounds in its PARTITION BY.
func (f *FinalWindows) rank(r *relation.Relation) finalStep {
	var parts []relation.Column
	inputs := f.over(r.Rank.Input, r.Rank.Input.Columns)
	for i, value := range r.Rank.Key.Args {
		parts = appendBound(parts, r.Key[i].FromKey, relation.TimingOf(value, inputs))
	}
	return finalByKey(parts)
}

// finalByKey returns the step of a group or a rank whose key has the given bounds.
func finalByKey(parts []relation.Column) finalStep {
	if parts == nil {
		return finalStep{}
	}

	first := parts[0]
	return finalStep{closes: true, at: first.Timing.End(first.Read), bounds: sameWindow(parts, first.Timing, 0)}
}

// regularJoin returns how a regular join closes. One of its equalities must compare a window bound
// of each side. A key is final once neither side can change, so the side whose rows are complete
// first waits for the other.
func (f *FinalWindows) regularJoin(j *relation.Join) finalStep {
	left, right := f.ofSide(j.Left), f.ofSide(j.Right)
	for _, c := range j.Equal {
		l, r := relation.TimingOf(c.Left, left), relation.TimingOf(c.Right, right)
		if !l.ClosesLike(r) {
			continue
		}

		leftWaits, rightWaits := max(r.Lag.Upper-l.Lag.Upper, 0), max(l.Lag.Upper-r.Lag.Upper, 0)
		leftEnd, rightEnd := l.HeldFor(leftWaits).End(c.Left), r.HeldFor(rightWaits).End(c.Right)
		return finalStep{
			closes: true, at: j.OfSides(expr.New(expr.Call, "COALESCE", leftEnd.Type, leftEnd, rightEnd)),
			bounds: inEveryResult(j, sameWindow(left, l, leftWaits), sameWindow(right, r, rightWaits)),
		}
	}
	return finalStep{}
}

// tableJoin returns how a join by the key of its right table closes. A part of that key must be a
// window bound that is compared with one of the left side, and the two rows of a pair must become
// final at the same time.
func (f *FinalWindows) tableJoin(j *relation.Join) finalStep {
	table := j.Right.Input
	// A KeyForm of 0 means that the key is a ROW of its parts.
	if j.Kind != relation.Tables || table.KeyForm != 0 {
		return finalStep{}
	}

	left := f.ofSide(j.Left)
	for _, c := range table.Columns {
		i := table.Key.Index(c)
		if i < 0 {
			continue
		}

		l, r := relation.TimingOf(j.Left.Key.Args[i], left), relation.TimingOf(c.Read, f.ofTable(table))
		if l.ClosesLike(r) && l.Lag.Upper == r.Lag.Upper {
			return finalStep{closes: true, bounds: inEveryResult(j, left, f.ofSide(j.Right))}
		}
	}
	return finalStep{}
}

// inEveryResult returns those of the columns left and right whose side is present in every result
// of j. An outer join fills an absent side with nulls. j is never a right join, because the checker
// swaps the sides of one.
func inEveryResult(j *relation.Join, left, right []relation.Column) []relation.Column {
	switch j.Type {
	case syntax.Inner:
		return slices.Concat(left, right)
	case syntax.Full:
		return nil
	}
	return left
}

// over returns the columns from which an expression over r gets its timing. If the rows of r
// change, those are its bounds. If r is a stream with event time, over returns its parameter
// ofStream.
func (f *FinalWindows) over(r *relation.Relation, ofStream []relation.Column) []relation.Column {
	switch {
	case r.Updating:
		return f.ofTable(r)
	case r.Timed:
		return ofStream
	}
	return nil
}

// ofSide returns the columns with timings that one side of a join or of an UNNEST provides.
func (f *FinalWindows) ofSide(s *relation.Side) (bounds []relation.Column) {
	if !s.Input.Updating {
		return f.over(s.Input, s.BeforeJoin)
	}

	for _, c := range s.Columns {
		if carried, used := s.Used[c.CarriedAs]; used {
			bounds = appendBound(bounds, c.Read, relation.TimingOf(carried.Value, f.ofTable(s.Input)))
		}
	}
	return bounds
}

// ofTable returns the bounds of a relation with changing rows.
func (f *FinalWindows) ofTable(r *relation.Relation) []relation.Column {
	bounds, done := f.known[r]
	switch {
	case done:
	case r.Join != nil:
		bounds = f.step(r).bounds
	case r.Unnest != nil:
		bounds = f.ofSide(r.Unnest.Parent)
	default:
		for i, c := range r.Columns {
			bounds = appendBound(bounds, c.Read, f.ofColumn(r, i))
		}
	}

	f.known[r] = bounds
	return bounds
}

// ofColumn returns the timing of column i of a query, a ranking or a union whose rows change.
func (f *FinalWindows) ofColumn(r *relation.Relation, i int) (t eventtime.Timing) {
	switch c := r.Columns[i]; {
	case !r.Updating, c.Read == nil:
	case r.Query != nil && r.Query.Group != nil:
		t = relation.TimingOf(c.Value, f.step(r).bounds)
	case r.Query != nil:
		t = relation.TimingOf(c.Value, f.ofTable(r.Query.Input))
	case r.Rank != nil && c.FromKey != nil:
		t = relation.TimingOf(c.FromKey, f.step(r).bounds)
	case r.Union != nil:
		t = f.ofColumn(r.Union[0], i)
		for _, branch := range r.Union[1:] {
			t = t.Either(f.ofColumn(branch, i))
		}
	}
	return t
}

// appendBound appends the column that read reads, if its timing t is that of a window bound.
func appendBound(bounds []relation.Column, read *expr.Expr, t eventtime.Timing) []relation.Column {
	if !t.IsWindowBound() {
		return bounds
	}
	return append(bounds, relation.Column{Read: read, Timing: t})
}

// sameWindow returns the columns that are bounds of the same window as t. Their timings are those
// after a step that delays its results by up to wait milliseconds of event time.
func sameWindow(columns []relation.Column, t eventtime.Timing, wait int64) (bounds []relation.Column) {
	for _, c := range columns {
		if c.Timing.SharesWindow(t) {
			bounds = appendBound(bounds, c.Read, c.Timing.HeldFor(wait))
		}
	}
	return bounds
}
