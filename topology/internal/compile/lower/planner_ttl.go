package lower

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
)

// A TTL needs its records in roughly the order of time, which a backlog does not have. The need
// reaches upstream. In
//
//	orders -> count by shop -> sum by city with a TTL of 1h
//
// the count must sort a backlog too, although it has no TTL. This file passes such needs from the
// last step to the first, and gives each keyed step the result as a pace.Step. A step is flexible
// if it can take a record of any time; a window is not.
//
// ../doc.go defines "backlog" and "lookup".

// paceSteps gives each keyed step its pace.Step.
func (p *planner) paceSteps() {
	steps := p.plan.Steps
	after := readers{plan: p.plan, of: make([]demand, len(steps))}

	for i := range slices.Backward(steps) { // readers come later in the plan, so they are visited first
		st := &steps[i]
		paced, own := p.paceOf(st, after.targets(st.Out))
		after.of[i] = own
		if !st.Keyed {
			continue
		}

		st.New = dag.Configure(st.New, func(s *dag.StepSetup) { s.Pace = paced })
		// The front tells how far Kafka has been read, and travels with the watermark; see
		// record.Front. A step needs it to sort a backlog. If no record can be late for a step or
		// downstream of it (Settles), the step also follows the front. It can then emit the last
		// records of a quiet topic, which the watermark never passes.
		st.SetUsesFront(paced.TTL > 0 || paced.Settles && st.NeedsWatermark() && p.hasEventTime(st))
	}
}

// demand is what some steps need of those before them.
type demand struct {
	// ttl is the shortest TTL of those steps in milliseconds, or 0. It makes the flexible steps before
	// them sort a backlog.
	ttl int64
	// strict is true if a record can be too late for one of them, as for a window. The steps before
	// them then do not get pace.Step.Settles, and so may not emit records ahead of the watermark.
	strict bool
	// loads is true if a lookup waits until its table has caught up. It becomes pace.Step.Loads in the
	// flexible steps that feed that table.
	loads bool
}

// readers has the demand of each visited step, by its index in the plan. That includes the demand
// which the step passes on from its own readers.
type readers struct {
	plan *physical.Plan
	of   []demand
}

// targets returns the combined demand of several targets.
func (r *readers) targets(targets []physical.Target) (all demand) {
	for _, t := range targets {
		one := r.target(t)
		all = demand{ttl: pace.Shortest(all.ttl, one.ttl), strict: all.strict || one.strict, loads: all.loads || one.loads}
	}
	return all
}

// target returns the demand of a step, or of the steps behind an edge. An output has none.
func (r *readers) target(t physical.Target) demand {
	if t.Kind == physical.ToStep {
		return r.of[t.Index]
	}
	if t.Kind == physical.ToEdge {
		return r.targets(r.plan.Edges[t.Index].Out)
	}
	return demand{}
}

// paceOf returns the settings for one step, and what that step needs of the steps before it. d is
// what its readers need. The settings have Closes if only the watermark may cause some results of
// the operator, as in a window. They have Settles if no record can be late for the step or for one
// downstream.
func (p *planner) paceOf(st *physical.Step, d demand) (pace.Step, demand) {
	o := p.operatorOf(st)
	// RoleSide is the step that prepares one input of a join. In the built-in joins, it gets
	// watermarks (Timed) only if that input is the table of a lookup. The lookup wants the current
	// rows of that table, so the demands of the lookup's readers do not apply to the table.
	if o != nil && st.Role == dag.RoleSide && st.Timed {
		return pace.Step{}, demand{loads: true}
	}
	// Any other step than a verb or its sort has no needs of its own, and passes the demand on.
	if o == nil || st.Role != dag.RoleVerb && st.Role != dag.RoleOrder {
		return pace.Step{TTL: d.ttl, Settles: !d.strict}, d
	}

	// A stateless operator with a stage Order only sorts, so it takes a record of any time too.
	flexible := (o.Compiled.Traits.Pace.Flexible || !o.Keyed && o.Order != nil) && !o.Closes()
	// A record can be too late for a window, and for any other verb with state and event time that
	// is not flexible.
	d.strict = d.strict || o.Closes() || o.Keyed && o.In.Timed && !flexible
	if !flexible {
		return pace.Step{Closes: o.Closes()}, d
	}
	return p.flexiblePace(st, o, d)
}

// flexiblePace returns the pace and the demand of a flexible step of o. d is the demand of its
// readers. In the example above, the count gets the TTL of 1h from d. Of its two steps, only
// count.order gets Sorts, because SortingRole names that stage.
//
// Resumes is for a verb with a TTL whose stage Order does the sorting. The verb's own queue may
// still have records from before an edit, which it must sort. pace.Step describes the other fields.
func (p *planner) flexiblePace(st *physical.Step, o *dag.OperatorNode, d demand) (pace.Step, demand) {
	needs := o.Compiled.Traits.Pace
	// Some verbs need no exact order: a count ends the same as long as each record falls between
	// the same two expiries of its key. Its intermediate results do depend on the order. If a step
	// downstream has a TTL, each such result renews that TTL, so the verb must then sort fully.
	if needs.Order == pace.AnyBetweenExpiries && d.ttl > 0 {
		needs.Order = pace.ByTime
	}
	// Without any demand, no later step depends on when this one removes an expired group.
	retains := d == demand{} && groupsStream(o)
	hidden := d == demand{} && o.ExpiryHidden && p.graph.SortingRole(o) == dag.RoleVerb
	d.ttl = pace.Shortest(d.ttl, p.graph.TTLOf(o))
	// finalizes is true if the step's timers make rows final. Either a TTL applies to o (TTLOf) and
	// its results are final rows or a table, or a TTL of o or upstream makes rows final (FinalTTL)
	// while a TTL applies to o or to a step downstream.
	finalizes := p.graph.TTLOf(o) > 0 && (o.Compiled.MakesFinal || o.Compiled.MakesTable) ||
		d.ttl > 0 && o.Lineage.FinalTTL > 0
	// calm has, for each side, the time after a change in which a row cannot become final. Within
	// that time, a join need not make a record wait to learn whether the row is final.
	var calm [2]int64
	for side, streams := range o.InputsBySide() {
		calm[side] = p.graph.Merged(streams).Calm
	}
	// Joined is true downstream of a join. A joined record has the Kafka timestamp of only one of its
	// two inputs, so the step raises that timestamp to at least the event time.
	return pace.Step{
		Calm: calm, Loads: d.loads, TTL: d.ttl, Order: needs.Order, Settles: !d.strict,
		Sorts:     d.ttl > 0 && st.Role == p.graph.SortingRole(o),
		Resumes:   st.Role == dag.RoleVerb && needs.TTL > 0 && p.graph.SortingRole(o) == dag.RoleOrder,
		Finalizes: st.Role == dag.RoleVerb && finalizes,
		BothTimes: deduplicatesByBothTimes(o),
		Joined:    p.graph.Merged(o.Inputs()).Joined,
		Retains:   retains, ExpiryHidden: hidden,
	}, d
}

// groupsStream reports whether the state of o consists of groups over a stream with event time.
// That excludes a join (Sides) and a deduplication (DropsRepeats).
func groupsStream(o *dag.OperatorNode) bool {
	return o.In.Timed && !o.In.Table && o.Sides == nil && !o.Compiled.Traits.DropsRepeats
}

// deduplicatesByBothTimes reports whether o is a deduplication that forgets a key only after its
// TTL has passed both by event time and by Kafka timestamps. That is the default. With time.order:
// always in a source (Pace.Fixed), or order: event_time in the operator, only event time counts.
// Those two options have no effect here if o takes the records of several sources on arrival,
// because such records have no common event time.
func deduplicatesByBothTimes(o *dag.OperatorNode) bool {
	traits := &o.Compiled.Traits
	mixes := len(o.Lineage.Sources) > 1 && (o.Compiled.Arrival || !o.In.Timed)
	fixed := o.Pace.Fixed || o.Spec != nil && ordering.InEventTime(o.Spec.Args)
	return traits.DropsRepeats && traits.Pace.TTL > 0 && (!fixed || mixes)
}

// operatorOf returns the operator that owns st, or nil for the step of a source or a sink.
func (p *planner) operatorOf(st *physical.Step) *dag.OperatorNode {
	if st.Owner.Kind != dag.OperatorOwner {
		return nil
	}
	return p.graph.Operator(st.Owner.Name)
}

// hasEventTime reports whether st belongs to a source with event time, or to an operator whose
// input has it.
func (p *planner) hasEventTime(st *physical.Step) bool {
	if o := p.operatorOf(st); o != nil {
		return o.In.Timed
	}
	return st.Owner.Kind == dag.SourceOwner && p.graph.Source(st.Owner.Name).Time != nil
}
