package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// One reader of a table may need its changes in the order of time, and another may want them at
// once. Sorting the table's output afterwards would not give the first reader the right changes. A
// table that processes records on arrival never emits a version of a row that arrives after a newer
// one. Also, the old row in each of its changes is the one that arrived before, which need not be
// the previous one in time. The steps that make the table therefore run twice. Each reader gets
// exactly the steps that it would have alone.
//
// The graph has one node for both runs. The planner adds the sorted copy, and package migrate gives
// it its state.
//
// A table of exchange rates may go to a sink, and also to a join that needs the rate at the time of
// each order:
//
//	rates -+-> rates.rows, on arrival ----> sink (a prompt reader)
//	       +-> its sorted copy, by time --> join with at: as_of
//
// ../doc.go defines "lookup".

// findPromptReaders marks the streams that have a prompt reader. That is a reader which takes
// records at once, without a wait for the watermark, as every sink does.
func (g *Graph) findPromptReaders() {
	mark := func(streams []string) {
		for _, name := range streams {
			g.Stream(name).Pace.Prompt = true
		}
	}

	for i := range g.Sinks {
		mark(g.Sinks[i].From)
	}
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		for side, streams := range o.InputsBySide() {
			// An operator that needs the order only for some readers can run a second time for its
			// prompt ones.
			if !o.needsOrder(side) || o.Pace.Prompt && o.mayRunTwice() {
				mark(streams)
			}
		}
	}
}

// mayRunTwice reports whether o can have a sorted copy. Its verb must accept records on arrival,
// which time.order: always (Pace.Fixed) rules out. A call to a service must not be made twice, and
// an operator with branches is never copied.
func (o *OperatorNode) mayRunTwice() bool {
	if o.Pace.Fixed || o.Branch || len(o.Compiled.Branches) > 0 || o.Compiled.Async {
		return false
	}
	// A verb that never waits for the watermark qualifies too, unless the compiler cannot see into
	// its code (Extension).
	return o.AnyOrder() || !o.waits() && o.Op != Extension
}

// paceOperator decides whether o works on arrival, sorts, or runs twice. Its inputs are decided
// already.
//
// The last argument of haveWaited and of choosePace is inOrder. It is false for the version that
// serves the prompt readers. timeInputs has all inputs but the table of a lookup, which never needs
// the order. Apart from that table, needsOrder is the same for both sides, so the left stands for both.
func (g *Graph) paceOperator(o *OperatorNode) {
	// Plan o once for prompt readers and once for those that need order. Both versions run only if
	// they differ, both have readers, and running twice is harmless.
	prompt := *o
	prompt.choosePace(g.haveWaited(o.timeInputs(), false), false)
	// Neither o nor a reader needs the order, so the prompt version suffices.
	if !o.needsOrder(verb.Left) {
		*o = prompt
		return
	}

	sorted := g.SortedCopy(o)
	isCopied := func(name string) bool { return g.Stream(name).Pace.Copied }
	differ := prompt.Pace != sorted.Pace || slices.ContainsFunc(o.timeInputs(), isCopied)
	if !differ || !o.Pace.Prompt || !o.mayRunTwice() {
		*o = *sorted
		return
	}

	*o = prompt
	o.Pace.Copied = true
	o.Pace.copyWaited = sorted.Pace.Waited
}

// haveWaited reports whether the records of all streams have waited for the watermark already, so
// that sorting them adds no delay. If inOrder is true, a stream's sorted copy counts too.
func (g *Graph) haveWaited(streams []string, inOrder bool) bool {
	return !slices.ContainsFunc(streams, func(name string) bool {
		p := g.Stream(name).Pace
		waited := p.Waited || inOrder && p.copyWaited
		return !waited
	})
}

// SortedCopy returns a copy of o with the Pace and the stages for readers that need the order of
// time. It does not change the graph.
func (g *Graph) SortedCopy(o *OperatorNode) *OperatorNode {
	sorted := *o
	sorted.Pace.Copied = false
	sorted.choosePace(g.haveWaited(o.timeInputs(), true), o.Demand.Order)
	return &sorted
}

// SortedInputs returns the inputs for which o reads the sorted copy, where one exists. If o itself
// runs twice, the node stands for the run that serves the prompt readers, and the result is nil.
// The node that SortedCopy returns gives the inputs of the other run.
func (o *OperatorNode) SortedInputs() []string {
	if o.Pace.Copied || !o.needsOrder(verb.Left) {
		return nil
	}
	return o.timeInputs()
}

// CopyHasOtherRows reports whether an operator and its sorted copy can each get rows that the other
// never gets. That is so downstream of a copied operator with state, whose intermediate rows depend
// on the order of its input.
func (g *Graph) CopyHasOtherRows(name string) bool {
	edges := g.inputEdges()
	for input := range reachable(edges, edges[name]) {
		if o := g.Operator(input); o != nil && o.Pace.Copied && o.Keyed {
			return true
		}
	}
	return false
}

// OnlySorted reports whether a source or an operator runs once, in the order of time. In the
// example at the top of this file, that holds for rates once an edit has removed the sink. The
// table then continues with the state of its former sorted copy.
func (g *Graph) OnlySorted(name string) bool {
	if o := g.Operator(name); o != nil {
		return o.SortedInputs() != nil
	}
	return g.Stream(name).Pace.Waited
}

// LoadsOnArrival reports whether a lookup gets the rows of a table without a wait for the
// watermark, whatever other readers the table has. g need not be complete.
//
// Each source upstream must have time.order: on_demand or no event time. Each operator upstream
// must be able to run twice, in case another reader needs the order of time.
func (g *Graph) LoadsOnArrival(table string) bool {
	for name := range reachable(g.inputEdges(), []string{table}) {
		if s := g.Source(name); s != nil && s.Time != nil && !s.OrderOnDemand {
			return false
		}
		if o := g.Operator(name); o != nil && !o.mayRunTwice() {
			return false
		}
	}
	return true
}
