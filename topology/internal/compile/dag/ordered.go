package dag

import (
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/verb"
)

// findOrderedStreams sets Stream.Ordered and VerbOrdered. The Pace of all streams must be complete.
func (g *Graph) findOrderedStreams() {
	for i := range g.Sources {
		s := &g.Sources[i]
		s.Ordered = s.Rows != nil && s.Rows.In.Timed && !s.RowsOnArrival()
	}

	for i := range g.Operators {
		o := &g.Operators[i]
		sorts, inStep := o.VerbSorting()
		inStep = inStep && !o.Compiled.MakesFinal // timers add results between those of the records
		o.VerbOrdered = o.Out.Timed && inStep && (sorts || g.ReachesVerbOrdered(o))
		o.Ordered = o.SortsRows() || o.Rows == nil && o.VerbOrdered
	}
}

// ArrivesOrdered reports whether o reads one ordered stream, and keeps its key.
func (g *Graph) ArrivesOrdered(o *OperatorNode) bool {
	switch {
	case len(o.Inputs()) != 1 || o.Key != nil:
		return false
	case o.Branch:
		return g.Stream(o.From[0]).VerbOrdered
	}
	return g.Stream(o.From[0]).Ordered
}

// ReachesVerbOrdered reports whether the input of o is ordered behind the stage Order, if it has one.
func (g *Graph) ReachesVerbOrdered(o *OperatorNode) bool {
	return o.SortsInput() || o.Order == nil && g.ArrivesOrdered(o)
}

// SortsInput reports whether o has a stage Order that waits for the watermark.
func (o *OperatorNode) SortsInput() bool {
	return o.Order != nil && o.Order.In.Timed && !o.Compiled.Arrival && !o.Pace.Immediate
}

// SortsRows reports whether o has a stage Rows that waits for the watermark.
func (o *OperatorNode) SortsRows() bool {
	return o.Rows != nil && o.Rows.In.Timed && !o.Pace.ImmediateRows
}

// VerbSorting is ordering.Sorter.Sorting for any verb.
func (o *OperatorNode) VerbSorting() (sorts, inStep bool) {
	c := &o.Compiled
	if o.Op == Extension || c.Arrival || o.Pace.Immediate || o.ExpandsTable() {
		return false, false
	}
	if sorter, ok := c.State.(ordering.Sorter); ok {
		return sorter.Sorting()
	}

	// A running aggregate has at most one result for each record, unless it emits at barriers.
	return false, !o.Keyed || o.Order != nil && c.Traits.Results == verb.RunningRows
}
