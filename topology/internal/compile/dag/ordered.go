package dag

import (
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/verb"
)

// Ordering tells where the records of a source or an operator are in the order of time. The
// optimizer rule skip_sort (package rewrite) uses it to find the sorts that would change nothing.
//
// Records are in order if each subtask has them by due time, key and origin, as a sort leaves them.
// An operator runs as up to three steps that may sort. These are the values for a running total
// with event time, a new key and table: true:
//
//	       In     Sorts  Out
//	Order  false  true   true  the new key has mixed the records, so they wait for the watermark
//	Verb   true   false  true  each record has one result, with the same key and due time
//	Rows   true   true   true  the table would sort again, which skip_sort prevents
//
// A missing stage passes on what it gets, so Rows.Out always describes what the readers get. A
// source has only Rows. See ../doc.go for the terms stage, due time and origin.
type Ordering struct{ Order, Verb, Rows StepOrdering }

// StepOrdering is the part of an Ordering that describes one step.
type StepOrdering struct {
	// In is true if the records reach the step in order.
	In bool
	// Sorts is true if the step buffers its input until the watermark has passed, and sorts it.
	Sorts bool
	// Out is true if the results leave the step in order.
	Out bool
}

// findOrderings sets the Ordering of all streams. Their Pace must be complete.
func (g *Graph) findOrderings() {
	for i := range g.Sources {
		s := &g.Sources[i]
		s.Ordering.Rows = stageOrdering(s.Rows, false, s.RowsOnArrival())
	}

	for i := range g.Operators {
		o := &g.Operators[i]
		o.Ordering.Order = stageOrdering(o.Order, g.inputInOrder(o), o.Compiled.Arrival || o.Pace.Immediate)
		o.Ordering.Verb = verbOrdering(o, o.Ordering.Order.Out)
		o.Ordering.Rows = stageOrdering(o.Rows, o.Ordering.Verb.Out, o.Pace.ImmediateRows)
	}
}

// inputInOrder reports whether records reach o in order. A second input or a new key mixes them.
func (g *Graph) inputInOrder(o *OperatorNode) bool {
	switch {
	case len(o.Inputs()) != 1 || o.Key != nil:
		return false
	// A branch is a further, named output of a verb such as route. It takes the results of that
	// verb directly, and not those of the stage Rows.
	case o.Branch:
		return g.Stream(o.From[0]).Ordering.Verb.Out
	}
	return g.Stream(o.From[0]).Ordering.Rows.Out
}

// stageOrdering describes a stage, which may be nil. A stage sorts if its input has event time,
// unless onArrival says that it takes records without waiting for the watermark. A stage that does
// not sort promises no order.
func stageOrdering(stage *StageNode, inOrder, onArrival bool) StepOrdering {
	if stage == nil {
		return StepOrdering{In: inOrder, Out: inOrder}
	}
	sorts := stage.In.Timed && !onArrival
	return StepOrdering{In: inOrder, Sorts: sorts, Out: sorts}
}

// verbOrdering describes the verb of o. A verb keeps the order if each result has the key and the
// due time of its input record. A filter does. A window does not: its result is due at its end.
func verbOrdering(o *OperatorNode, inOrder bool) StepOrdering {
	c := &o.Compiled
	// These promise no order: a verb whose code the compiler cannot inspect (Extension), a verb
	// that does not wait for the watermark (Arrival, Immediate), and an UNNEST of a table, which
	// gives rows new keys.
	if o.Op == Extension || c.Arrival || o.Pace.Immediate || o.ExpandsTable() {
		return StepOrdering{In: inOrder}
	}

	// A verb without state (not Keyed) keeps the order. So does a running aggregate after a stage
	// Order, because it has at most one result for each record. If the aggregate emits its results
	// at checkpoints instead, they have no event time, and the test of Out.Timed below excludes it.
	keepsOrder := !o.Keyed || o.Order != nil && c.Traits.Results == verb.RunningRows
	sorts := false
	if sorter, ok := c.State.(ordering.Sorter); ok { // the verb has its own queue, as deduplicate has
		sorts, keepsOrder = sorter.Sorting()
	}
	// The step before knows nothing of then_by, so its order is not the one that the verb needs.
	if o.Spec != nil && ordering.HasThenBy(o.Spec.Args, o.Verb) {
		inOrder = false
	}
	// A verb that declares rows final does so from timers, which add results between those of the
	// records.
	if c.MakesFinal {
		keepsOrder = false
	}
	// The results are in order if the verb keeps an order that its input had or that it has made.
	return StepOrdering{In: inOrder, Sorts: sorts, Out: o.Out.Timed && keepsOrder && (sorts || inOrder)}
}
