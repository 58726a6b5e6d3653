package dag

import (
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/verb"
)

// This file decides which steps wait for the watermark. Waiting gives the order of time, but delays
// each result. A count over a table ends with the same rows in any order, so it can take changes on
// arrival. If a join reads that count as of some time, the count must sort after all.
//
// Event time and waiting for the watermark are separate facts. With time.order: on_demand, a step
// that ends with the same rows in any order sorts its input only if a reader needs that order, or
// if the input has waited already. Demand.Order carries the need toward the sources, and Pace
// carries the result toward the sinks.
//
// A step that could sort, and takes its input on arrival instead, is called immediate. With shops
// -> count by city -> sink and on_demand, both shops.rows and the count are immediate. A reader
// that wants results at once, as that sink does, is called prompt.
//
// ../doc.go defines "stage", "sorted copy" and "due time".

// Pace tells when the records of a stream come out.
type Pace struct {
	// Fixed is true for a source with time.order: always, which is the default, and for the streams
	// downstream of it. OnDemand is the same for time.order: on_demand. Both can be true.
	Fixed, OnDemand bool
	// Waited is true if all records have waited for the watermark, so that sorting delays nothing.
	Waited bool
	// Immediate is true if the verb has event time, and leaves out the sorting that it would do with
	// time.order: always. ImmediateRows is the same for the stage Rows.
	Immediate, ImmediateRows bool
	// Prompt is true if a reader takes the records as soon as they come out.
	Prompt bool
	// Copied is true if the steps run twice; see sorted_copy.go. The other fields then describe the
	// steps that serve the prompt readers.
	Copied bool

	// copyWaited is true if all records of the sorted copy have waited for the watermark.
	copyWaited bool
}

// OnArrivalSuffix ends the description of an immediate step. Checkpoints store it, and released
// versions ignore it when they compare operators.
const OnArrivalSuffix = ", on arrival"

// TimeNeutral is a verb.State whose entries may mean the same with and without event time. Only
// such a state can continue after an edit that adds or removes event time (package migrate).
// AnyOrder also tests for it, to let a verb whose Op is Extension take its input on arrival.
type TimeNeutral interface {
	// HasEventTime reports whether the state is that of an input with event time.
	HasEventTime() bool
	// WithEventTime describes the same entries for an input with or without event time. It returns
	// nil if results depend on the stored times.
	WithEventTime(timed bool) verb.State
}

// AnyOrder reports whether o may take its input on arrival. That is so if the verb ends with the
// same rows whatever the order of its input, and the operator does not have order: event_time. It
// is also true if the operator has order: on_demand.
func (o *OperatorNode) AnyOrder() bool {
	c := &o.Compiled

	switch {
	// An operator without state never sorts, so it has no choice to make. A verb for which records
	// can be late (ReportsLate), such as a window, must sort, and so must order: event_time.
	case !o.Keyed || o.Spec == nil || c.ReportsLate || ordering.InEventTime(o.Spec.Args):
		return false
	case o.ordersOnDemand():
		return true
	case c.TwoInputs != nil:
		// This is a join of two tables by key or foreign key. The others keep a row for each pair
		// (ByPair), read a table as of a time (ReadsVersions), or are lookups (AwaitsTable).
		two := c.TwoInputs
		return o.Op == Join && c.MakesTable && !two.ByPair && !two.ReadsVersions && !two.AwaitsTable
	case o.Op == Extension:
		// The compiler cannot see into this verb, so its state must declare that time does not
		// matter.
		_, neutral := c.State.(TimeNeutral)
		return neutral && c.MakesTable
	}
	// The final results of an operator that reads a table depend only on the table's current rows.
	// A top ends with the best rows in any order of input, unless a TTL removes some of them in
	// between.
	return o.In.Table || o.Op == TopN && !o.expires()
}

// ordersOnDemand reports whether o has order: on_demand, and could sort: it has the stage Order, or
// is a top with event time. This option of an operator is separate from time.order of a source.
func (o *OperatorNode) ordersOnDemand() bool {
	return (o.Order != nil || o.Op == TopN && o.In.Timed) && o.Spec != nil && ordering.OnDemand(o.Spec.Args)
}

// expires reports whether the verb removes state by the watermark or by an estimate of it.
func (o *OperatorNode) expires() bool {
	return o.Compiled.Time == verb.InOrderWithExpiry || o.Compiled.Time == verb.OnArrivalWithExpiry
}

// looksUp reports whether o is a join with at: latest, which sorts neither side.
func (o *OperatorNode) looksUp() bool {
	two := o.Compiled.TwoInputs
	if two != nil && two.AwaitsTable {
		return true
	}
	// A verb without that flag counts too if it joins a stream with a table and reports no late
	// records. It cannot be reading the table as of a time, because records could then be late.
	return two != nil && !o.Compiled.ReportsLate && !o.Compiled.MakesTable && o.Sides[verb.Right].Shape.Table
}

// waits reports whether the verb waits for the watermark, unless it is Immediate.
func (o *OperatorNode) waits() bool {
	return o.In.Timed && o.ByKey() && !o.Compiled.Arrival && !o.looksUp()
}

// FollowsTime reports whether the results of the verb follow the order of time, and not that of arrival.
func (o *OperatorNode) FollowsTime() bool { return o.waits() && !o.Pace.Immediate }

// needsOrder reports whether one side of o must get its changes in the order of time.
//
// That has three causes: a source has time.order: always, a reader needs the order, or the verb
// does.
func (o *OperatorNode) needsOrder(side int) bool {
	// Without event time there is no such order. A lookup wants only the current rows of its table.
	if !o.In.Timed || o.looksUp() && side == verb.Right {
		return false
	}
	return o.Pace.Fixed || o.Demand.Order || o.waits() && !o.AnyOrder()
}

// timeInputs returns the inputs that determine the times of the results of o: all but the table of
// a lookup.
func (o *OperatorNode) timeInputs() []string {
	if o.looksUp() {
		return o.From
	}
	return o.Inputs()
}

// spreadOrderSettings passes the setting time.order of each source on to the operators downstream.
func (g *Graph) spreadOrderSettings() {
	for i := range g.Sources {
		s := &g.Sources[i]
		s.Pace.Fixed = s.Time != nil && !s.OrderOnDemand
		s.Pace.OnDemand = s.OrderOnDemand
	}

	for i := range g.Operators {
		o := &g.Operators[i]
		for _, name := range o.timeInputs() {
			in := g.Stream(name).Pace
			o.Pace.Fixed = o.Pace.Fixed || in.Fixed
			o.Pace.OnDemand = o.Pace.OnDemand || in.OnDemand
		}
	}
}

// placeOrder decides for each table and operator whether it takes records on arrival, waits for the
// watermark, or runs twice, and notes that in its Pace. With time.order: always there is no choice.
// The Demand of all streams must be complete.
func (g *Graph) placeOrder() {
	g.findPromptReaders()

	for i := range g.Sources {
		if s := &g.Sources[i]; s.Rows != nil && s.Time != nil {
			// A table with both kinds of reader runs twice. The original then serves the prompt
			// ones.
			s.Pace.Copied = s.OrderOnDemand && s.Demand.Order && s.Pace.Prompt
			s.Pace.ImmediateRows = s.OrderOnDemand && !s.Demand.Order || s.Pace.Copied
			s.Pace.Waited = !s.Pace.ImmediateRows
			s.Pace.copyWaited = s.Pace.Copied
		}
	}

	for i := range g.Operators {
		if o := &g.Operators[i]; o.In.Timed && !o.Pace.Fixed {
			g.paceOperator(o)
		}
	}
}

// choosePace decides whether the verb of o and its stage Rows wait for the watermark. inputsWaited
// is true if all input has waited already, so that sorting adds no delay. inOrder is true if a
// reader needs the order of time.
func (o *OperatorNode) choosePace(inputsWaited, inOrder bool) {
	p := &o.Pace
	// The verb skips its sort if it accepts any order, no reader needs the order, and sorting would
	// add a delay.
	p.Immediate = o.waits() && o.AnyOrder() && !inputsWaited && !inOrder
	p.Waited = inputsWaited || o.waits() && !p.Immediate

	if o.ordersOnDemand() {
		o.chooseStages()
	}
	if o.Rows == nil || !o.Out.Timed {
		return
	}

	// An immediate operator with order: on_demand has the stage Sequence after its verb; see
	// chooseStages. After that stage, the changes of each key ascend in time, so a reader can sort
	// them, and the stage Rows need not.
	p.ImmediateRows = !p.Waited && (!inOrder || o.Sequence != nil)
	p.Waited = !p.ImmediateRows
}

// chooseStages sets the stages of an operator with order: on_demand. On arrival, its stage Order
// passes records on, and a stage Sequence orders the results. Otherwise Order sorts, and Sequence
// is needless.
func (o *OperatorNode) chooseStages() {
	if o.Order != nil {
		o.Order = OrderStage(o.Order.In, o.Pace.Immediate)
	}
	o.Sequence = nil

	if o.Pace.Immediate {
		results := o.Out
		results.Table = false // they become a table only in the stage Rows, which comes later
		o.Sequence = SequenceStage(results)
	}
}

// IgnoresWatermarks reports whether neither the results of o nor the expiry of its state depend on
// the watermark. Otherwise a source that is ahead in event time pauses for the other sources of o.
// An operator that ignores watermarks causes no such pause.
//
// That requires on_demand in each source that gives o its event times, and at least one such
// source. The table of a lookup does not count. Besides, the results must not have waited for the
// watermark, and the verb must have no window (Closes) and no state that expires.
func (o *OperatorNode) IgnoresWatermarks() bool {
	p := &o.Pace
	return !p.Fixed && p.OnDemand && !p.Waited && !o.Closes() && !o.expires() && o.Compiled.Traits.Pace.TTL == 0
}

// RowsOnArrival reports whether the table of a source with event time does not sort its changes.
// That is so if placeOrder has made it immediate, or if its readers need only its current rows
// (Demand.History is false).
func (s *SourceNode) RowsOnArrival() bool { return !s.Demand.History || s.Pace.ImmediateRows }

// VersionsOf returns the source whose table one side of o reads by event time. It returns "" unless
// each change of that side is caused by a change of the source with the same due time.
//
// For rates -> filter -> join with at: as_of, that is rates. It is "" if another join, a window or
// an operator whose state expires lies in between, because those have changes of their own.
func (g *Graph) VersionsOf(o *OperatorNode, side int) string {
	if !o.joinsAsOf(side) {
		return ""
	}

	name := o.Sides[side].From[0]
	for between := g.Operator(name); between != nil; between = g.Operator(name) {
		if !between.In.Table || len(between.Inputs()) > 1 || between.Keyed && !between.AnyOrder() || between.expires() {
			return ""
		}
		name = between.From[0]
	}
	return name
}
