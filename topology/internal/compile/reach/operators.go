package reach

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// This file has a rule for each kind of operator. Suppose that the input up to 9:20 is lost:
//
//	a filter or a map               affects the results up to 9:20
//	an hourly window                affects those up to 10:00
//	a join within 5 minutes         affects those up to 9:25
//	a total, a session, other joins can affect any result, which is an obstacle

// windowed is the verb.State of an operator that may put the records of a stream into windows.
type windowed interface{ StreamWindows() *window.Options }

// joinState is the verb.State of a join.
type joinState interface {
	// LooksUp reports whether the join is a lookup, in which only left records cause results.
	LooksUp() bool
	// HasInterval reports whether the join limits the time between the rows that it matches.
	HasInterval() bool
	// Span is the greatest distance in time between a record and a result that depends on it.
	Span() int64
}

// operator returns the affected results of an operator with one input, or nil if there are none.
// floor is as for OfTopic.
func (t *tracer) operator(o *dag.OperatorNode, floor int64) *Reach {
	// move is nil unless o gives its records another event time.
	move := o.Compiled.Retimes
	r := t.union(o.From, floor)
	if r == nil {
		return nil
	}

	s := steps.Of(t.graph, o)
	// With a key such as the hour of the order, the bound of that key tells which rows are
	// affected.
	if key := s.Keys[verb.Left]; key.Given() {
		e := key.Computed()
		r.Column, r.Last = r.bounds.ofKey(e)
		r.bounds.setKey(e)
	}
	if !keepsKey(o, s) {
		r.Column, r.Last = "", ""
	}
	in := r.bounds
	r.bounds = in.through(o, s)

	switch {
	case move != nil:
		r.retime(move, in)
	case o.Keyed:
		r.Stateful = true
		r.keyed(o, s, in)
	// A custom verb, which an embedding program has added, may give its results any time unless its
	// traits promise otherwise.
	case s.Kind == steps.Added && o.Compiled.Traits.Results == verb.AnyResults:
		r.block("operator " + o.Name + " may change the times of its records")
	}
	return r
}

// keepsKey reports whether the results of o have the same key as the records that o processes. That
// is not so if the step gives its results another key, or if a top-N operator appends a number to
// the key of each row (Numbered).
func keepsKey(o *dag.OperatorNode, s *steps.Step) bool {
	return s.ResultKey == "" && !o.Compiled.Traits.Ranked.Numbered
}

// retime applies an operator that gives records another event time. The new time is at most
// move.Later after the old one, and the watermark is held back by move.Earlier. If the bounds of
// the input, in, give a tighter limit for the expression of the new time, r.Time gets that limit.
func (r *Reach) retime(move *verb.Retiming, in bounds) {
	r.Wait += move.Earlier.Milliseconds()
	r.Time += move.Later.Milliseconds()
	e := steps.ComputedBy(dag.ProgramOf(move.From))
	if at := in.of(e); at.Kind() == row.IsInt && e.Type.IsTimestamp() {
		r.Time = min(r.Time, at.Int())
	}
	r.bounds.setTime(e, r.Time)
}

// keyed applies an operator with state, whose input has the bounds in. The effect of a lost record
// ends at the deadline of its key (top.until or final_at), or with its last window. Without either,
// the operator is an obstacle, unless each result is just one row of an input table.
func (r *Reach) keyed(o *dag.OperatorNode, s *steps.Step, in bounds) {
	var windows *window.Options
	if state, ok := o.Compiled.State.(windowed); ok {
		windows = state.StreamWindows()
	}
	deadline := s.Value("top.until")
	if !deadline.Given() {
		deadline = s.Value(expiry.DeadlineOption)
	}

	switch end := in.of(deadline.Computed()); {
	// The affected keys are final at that deadline, so their last result comes just before it.
	case end.Kind() == row.IsInt:
		r.Time = max(r.Time, end.Int()-1)
	case windows != nil && !deadline.Given():
		r.window(o.Name, windows)
	case o.Compiled.Traits.LatestWins && o.In.Table: // each result is one row of the input
	// The key has a time, as with GROUP BY FLOOR(ts TO HOUR), but nothing ever closes an old hour.
	case r.bounds.hasKey():
		r.block("a late record can change any old key of " + o.Name + ", which weir.final_windows prevents for windows")
	case o.Op == dag.Deduplicate:
		r.block("operator " + o.Name + " would pass the repeats of lost records")
	default:
		r.block("operator " + o.Name + " keeps totals or rows that belong to no window")
		r.Timeless = true
	}
}

// window extends r to the last window that can contain an affected record, and sets the bounds of
// the window's start and end. Sessions have no such end, and are an obstacle.
func (r *Reach) window(operator string, w *window.Options) {
	r.bounds[window.StartColumn] = row.OfInt(w.LastStart(r.Time))
	r.Time = w.LastResult(r.Time)
	if w.Sessions() {
		r.block("a session of " + operator + " can last for any time")
		return
	}
	r.bounds[window.EndColumn] = row.OfInt(r.Time + 1)
}

// join returns the affected results of an operator with two inputs, or nil if there are none. The
// effect of a lost record ends only in two kinds of join: a lookup of a stream in a table without
// lost rows, and a join with an interval. Any other is an obstacle.
func (t *tracer) join(o *dag.OperatorNode, floor int64) *Reach {
	inputs := o.InputsBySide()
	state, isJoin := o.Compiled.State.(joinState)
	columns := steps.Of(t.graph, o).Columns
	// A lookup in a complete table acts like a map: a lost record affects only its own results. The
	// right side is traced without the floor, because only rows that are really lost make it
	// incomplete. Column and Last describe the key of an input, so no join passes them on.
	if isJoin && state.LooksUp() && t.union(inputs[verb.Right], record.NoTime) == nil {
		r := t.union(inputs[verb.Left], floor)
		if r != nil {
			r.bounds, r.Column, r.Last = ofSides(r).project(columns), "", ""
		}
		return r
	}

	r := t.union(o.Inputs(), floor)
	if r == nil {
		return nil
	}
	r.Stateful = true
	r.bounds, r.Column, r.Last = nil, "", ""
	if !isJoin || !state.HasInterval() {
		r.block("join " + o.Name + " can match rows of any age")
		r.Timeless = true
		return r
	}

	// If an order of 9:20 is lost, its refund of 9:25 has a wrong result too, although no refund is
	// lost. So the bounds of the columns treat all records of both sides up to that time as
	// affected.
	r.Time += state.Span()
	// partners is the floor that makes those records count as affected. A floor is a time at the
	// sources, and an operator before the join may have moved a record's time back by up to Wait.
	// The union is not nil, because the sources that have made r non-nil count with this floor too.
	partners := r.Time + t.union(o.Inputs(), r.Time).Wait
	r.bounds = ofSides(t.union(inputs[verb.Left], partners), t.union(inputs[verb.Right], partners)).project(columns)
	return r
}

// ofSides returns the bounds as the expressions of a join see them. A side may be nil.
func ofSides(sides ...*Reach) bounds {
	all := bounds{}
	for side, r := range sides {
		if r == nil {
			continue
		}
		for name, value := range r.bounds {
			all[dag.SideNames[side]+"."+name] = value
		}
	}
	return all
}
