package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// FinalWindows finds the groups, ranks and joins that become final because their key has a window
// bound. In this file, a bound of changing rows is a column whose timing.end tells when its row is final.
type FinalWindows struct {
	allows func(step *Relation) bool
	steps  map[*Relation]finalStep
	known  map[*Relation][]Column
}

// finalStep is empty for a step that does not become final.
type finalStep struct {
	closes bool
	at     *Expr
	// bounds read the results of the verb.
	bounds []Column
}

// NewFinalWindows returns the facts for a pipeline in which only some steps may become final.
func NewFinalWindows(allows func(step *Relation) bool) *FinalWindows {
	return &FinalWindows{allows: allows, steps: map[*Relation]finalStep{}, known: map[*Relation][]Column{}}
}

// Closes reports whether the state of r ends with a window in its key.
func (f *FinalWindows) Closes(r *Relation) bool { return f.step(r).closes }

// At returns the time at which a key of r is final, or nil. It is also nil for a join of the kind
// Tables, which follows the final rows of its inputs.
func (f *FinalWindows) At(r *Relation) *Expr { return f.step(r).at }

// HoldsBound reports whether e, an expression over the changing rows of r, differs between windows.
// A bound does, but its date does not.
func (f *FinalWindows) HoldsBound(e *Expr, r *Relation) bool {
	if holdsAny(e, f.ofTable(r)...) {
		return true
	}

	return r.Query != nil && slices.ContainsFunc(r.Columns, func(c Column) bool {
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
func holdsAny(e *Expr, columns ...Column) bool {
	if e == nil {
		return false
	}
	if slices.ContainsFunc(columns, func(c Column) bool { return c.read != nil && sameText(c.read, e) }) {
		return true
	}

	return keepsTimesApart(e) && slices.ContainsFunc(e.Args, func(arg *Expr) bool { return holdsAny(arg, columns...) })
}

// keepsTimesApart reports whether different times in an argument always give different results.
func keepsTimesApart(e *Expr) bool {
	if e.Op == Cast {
		return e.Type.IsTimestamp() && types.Lossless(e.Args[0].Type, e.Type)
	}
	return e.Op == Call && slices.Contains([]string{"ROW", "KEY_OBJECT", "JSON_TIME", "toMillis"}, e.Name)
}

func (f *FinalWindows) step(r *Relation) finalStep {
	s, done := f.steps[r]
	switch {
	case done, !f.allows(r):
	case r.Join != nil && r.Join.Kind == Regular:
		s = f.regularJoin(r.Join)
	case !r.Updating:
	case r.Join != nil:
		s = f.tableJoin(r.Join)
	case r.Query != nil && r.Query.Group != nil:
		s = f.group(r)
	case r.Rank != nil && r.Rank.Kind != Rekey && !r.Rank.LatestWins:
		s = f.rank(r)
	}

	f.steps[r] = s
	return s
}

// keySource tells what a part of a key is made of, before grouping sets and Group.Inputs replace that.
type keySource struct {
	input *Relation
	// columns have the timings of the input, if that is a stream.
	columns []Column
	value   *Expr
}

// noteKeySources sets the source of each part that all grouping sets of g have.
func noteKeySources(parts []Column, in *input, g *Group) {
	columns := in.timedColumns()
	for i, value := range g.Key.Args {
		if g.sets == nil || g.sets.lacking(value) == nil {
			parts[i].source = &keySource{input: in.Relation, columns: columns, value: value}
		}
	}
}

func (f *FinalWindows) group(r *Relation) finalStep {
	var parts []Column
	for _, part := range r.Key {
		if s := part.source; s != nil {
			parts = appendBound(parts, part.fromKey, timingOf(s.value, f.over(s.input, s.columns)))
		}
	}
	return finalByKey(parts)
}

func (f *FinalWindows) rank(r *Relation) finalStep {
	var parts []Column
	inputs := f.over(r.Rank.Input, r.Rank.Input.Columns)
	for i, value := range r.Rank.Key.Args {
		parts = appendBound(parts, r.Key[i].fromKey, timingOf(value, inputs))
	}
	return finalByKey(parts)
}

// finalByKey returns the step of a group or a rank whose key has the given bounds.
func finalByKey(parts []Column) finalStep {
	if parts == nil {
		return finalStep{}
	}

	first := parts[0]
	return finalStep{closes: true, at: first.timing.end(first.read), bounds: sameWindow(parts, first.timing, 0)}
}

// regularJoin closes a key once neither side can change.
func (f *FinalWindows) regularJoin(j *Join) finalStep {
	left, right := f.ofSide(j.Left), f.ofSide(j.Right)
	for _, c := range j.equal {
		l, r := timingOf(c.left, left), timingOf(c.right, right)
		if !l.closesLike(r) {
			continue
		}

		leftWaits, rightWaits := max(r.lag.Upper-l.lag.Upper, 0), max(l.lag.Upper-r.lag.Upper, 0)
		leftEnd, rightEnd := l.heldFor(leftWaits).end(c.left), r.heldFor(rightWaits).end(c.right)
		return finalStep{
			closes: true, at: j.OfSides(newExpr(Call, "COALESCE", leftEnd.Type, leftEnd, rightEnd)),
			bounds: inEveryResult(j, sameWindow(left, l, leftWaits), sameWindow(right, r, rightWaits)),
		}
	}
	return finalStep{}
}

// tableJoin requires that the rows of a pair become final at the same time.
func (f *FinalWindows) tableJoin(j *Join) finalStep {
	table := j.Right.Input
	if j.Kind != Tables || table.keyForm != 0 {
		return finalStep{}
	}

	left := f.ofSide(j.Left)
	for _, c := range table.Columns {
		i := table.Key.index(c)
		if i < 0 {
			continue
		}

		l, r := timingOf(j.Left.Key.Args[i], left), timingOf(c.read, f.ofTable(table))
		if l.closesLike(r) && l.lag.Upper == r.lag.Upper {
			return finalStep{closes: true, bounds: inEveryResult(j, left, f.ofSide(j.Right))}
		}
	}
	return finalStep{}
}

// inEveryResult returns the columns of the sides that no result of j lacks.
func inEveryResult(j *Join, left, right []Column) []Column {
	switch j.Type {
	case syntax.Inner:
		return slices.Concat(left, right)
	case syntax.Full:
		return nil
	}
	return left
}

// over returns the columns with timings that a reader of r sees. A stream has them in ofStream.
func (f *FinalWindows) over(r *Relation, ofStream []Column) []Column {
	switch {
	case r.Updating:
		return f.ofTable(r)
	case r.Timed:
		return ofStream
	}
	return nil
}

func (f *FinalWindows) ofSide(s *Side) (bounds []Column) {
	if !s.Input.Updating {
		return f.over(s.Input, s.beforeJoin)
	}

	for _, c := range s.columns {
		if carried, used := s.carried[c.carriedAs]; used {
			bounds = appendBound(bounds, c.read, timingOf(carried.Value, f.ofTable(s.Input)))
		}
	}
	return bounds
}

// ofTable returns the bounds of a relation with changing rows.
func (f *FinalWindows) ofTable(r *Relation) []Column {
	bounds, done := f.known[r]
	switch {
	case done:
	case r.Join != nil:
		bounds = f.step(r).bounds
	case r.Unnest != nil:
		bounds = f.ofSide(r.Unnest.Parent)
	default:
		for i, c := range r.Columns {
			bounds = appendBound(bounds, c.read, f.ofColumn(r, i))
		}
	}

	f.known[r] = bounds
	return bounds
}

func (f *FinalWindows) ofColumn(r *Relation, i int) (t timing) {
	switch c := r.Columns[i]; {
	case !r.Updating, c.read == nil:
	case r.Query != nil && r.Query.Group != nil:
		t = timingOf(c.Value, f.step(r).bounds)
	case r.Query != nil:
		t = timingOf(c.Value, f.ofTable(r.Query.Input))
	case r.Rank != nil && c.fromKey != nil:
		t = timingOf(c.fromKey, f.step(r).bounds)
	case r.Union != nil:
		t = f.ofColumn(r.Union[0], i)
		for _, branch := range r.Union[1:] {
			t = t.either(f.ofColumn(branch, i))
		}
	}
	return t
}

func (t timing) isWindowBound() bool { return t.known && t.window != nil && !t.nullable }

// closesLike reports whether equal values of two window bounds have ends that differ only by their lags.
func (t timing) closesLike(other timing) bool {
	inUTC := t.local == nil && other.local == nil
	return t.isWindowBound() && other.isWindowBound() && (inUTC || t.isSameBound(other))
}

func appendBound(bounds []Column, read *Expr, t timing) []Column {
	if !t.isWindowBound() {
		return bounds
	}
	return append(bounds, Column{read: read, timing: t})
}

// sameWindow returns the columns that share the window of t, after a step that waits some milliseconds.
func sameWindow(columns []Column, t timing, wait int64) (bounds []Column) {
	for _, c := range columns {
		if c.timing.sharesWindow(t) {
			bounds = appendBound(bounds, c.read, c.timing.heldFor(wait))
		}
	}
	return bounds
}
