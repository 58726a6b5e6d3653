package dag

import (
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/verb"
)

// Ordering tells where the records of a source or an operator are in the order of time. The rule
// skip_sort uses it to find the sorts that would change nothing.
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
	case o.Branch: // it takes the results of the verb, and not those of the stage Rows
		return g.Stream(o.From[0]).Ordering.Verb.Out
	}
	return g.Stream(o.From[0]).Ordering.Rows.Out
}

// stageOrdering describes a stage, which may be nil. A stage that does not sort promises no order.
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
	// Unknown code, a verb on arrival, and an UNNEST that gives rows new keys promise no order.
	if o.Op == Extension || c.Arrival || o.Pace.Immediate || o.ExpandsTable() {
		return StepOrdering{In: inOrder}
	}

	// A running aggregate has at most one result for each record, unless it emits at barriers.
	keepsOrder := !o.Keyed || o.Order != nil && c.Traits.Results == verb.RunningRows
	sorts := false
	if sorter, ok := c.State.(ordering.Sorter); ok { // the verb has its own queue, as deduplicate has
		sorts, keepsOrder = sorter.Sorting()
	}
	if c.MakesFinal { // timers add results between those of the records
		keepsOrder = false
	}
	// The results are in order if the verb keeps an order that its input had or that it has made.
	return StepOrdering{In: inOrder, Sorts: sorts, Out: o.Out.Timed && keepsOrder && (sorts || inOrder)}
}
