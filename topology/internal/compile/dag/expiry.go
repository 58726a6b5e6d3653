package dag

import (
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/verb"
)

// A TTL makes results depend on the order of the input. With a TTL of one hour, records at 9:00,
// 9:40 and 10:20 keep their key alive. If the one of 10:20 comes second, the key expires in
// between. This file tells which TTL applies to an operator, and which of its steps restores the
// order in a backlog.
//
// ../doc.go defines "backlog", "final row", "stage" and "top".

// Closes reports whether o must always wait for the watermark, because some of its results are
// caused by the watermark alone, as when a window ends. That holds for each verb for which a record
// can be late. It also holds if the verb's state has a method Closes that returns true, as for
// windows and sessions, unless the verb has declared that no record is too late for it (Flexible).
func (o *OperatorNode) Closes() bool {
	state, ok := o.Compiled.State.(interface{ Closes() bool })
	return o.Compiled.ReportsLate || ok && state.Closes() && !o.Compiled.Traits.Pace.Flexible
}

// TTLOf returns the shortest TTL, in milliseconds, that makes the results of o depend on the order
// of its input, or 0. For a join other than a lookup, that includes the TTLs after which the rows
// of a side are final.
//
// Suppose that a join reads a count with a TTL of one hour. A row of the other side matches a count
// before that expires, and not afterwards. So the join depends on that hour too.
func (g *Graph) TTLOf(o *OperatorNode) int64 {
	ttl := o.Compiled.Traits.Pace.TTL
	if o.Sides == nil || o.looksUp() {
		return ttl
	}
	return pace.Shortest(ttl, g.Merged(o.Inputs()).FinalTTL)
}

// finalTTL returns the shortest TTL after which results of o become final, or 0 if no TTL does
// that. inherited is the shortest such TTL of the inputs of o. If o closes, it always waits for the
// watermark, which is then what makes its results final.
func (o *OperatorNode) finalTTL(inherited int64) int64 {
	if !o.Out.Final || o.Closes() {
		return 0
	}
	return pace.Shortest(inherited, o.Compiled.Traits.Pace.TTL)
}

// calm returns for how many milliseconds after a change a result of o cannot become final. If a
// count with a TTL of one hour changes at 9:00, it cannot expire before 10:00. A join that reads
// the count can therefore match a record of 9:30 at once, without waiting to learn whether the
// count has expired. An operator without state returns inherited, the same period for its input.
// Operators with state other than aggregates and tops promise nothing, and return 0.
func (o *OperatorNode) calm(inherited int64) int64 {
	switch {
	case !o.Keyed:
		return inherited
	case o.Op == Aggregate, o.Op == TopN:
		return o.Compiled.Traits.Pace.TTL
	}
	return 0
}

// SortingRole tells which step of o would sort a backlog for a TTL: the stage Order (RoleOrder),
// the verb with its own queue (RoleVerb), or neither (""). It does not tell whether any TTL needs
// that.
func (g *Graph) SortingRole(o *OperatorNode) Role {
	needs := o.Compiled.Traits.Pace

	switch {
	// A lookup never sorts. Neither does a verb that depends on the order of arrival, such as
	// last(), if an input record can replace an earlier one that has a later time (Superseding).
	// Sorting by time would put the replaced record last, and the verb would keep it.
	case o.looksUp(), needs.Order == pace.ByArrival && g.Merged(o.From).Superseding:
		return ""
	// If o has the stage Order, that stage sorts in two cases: o has no TTL of its own, and sorts
	// only for an operator downstream, or the stage sorts all records anyway.
	case o.Order != nil && (needs.TTL == 0 || o.waits() && !o.ordersOnDemand()):
		return RoleOrder
	}
	return RoleVerb
}

// addSortingStages gives the stage Order to each aggregate without a TTL and without event time
// that feeds an operator with a TTL (Demand.Sorted). Such an aggregate must sort a backlog for that
// reader, and has no queue of its own. The stage passes live records on at once.
func (g *Graph) addSortingStages() {
	for i := range g.Operators {
		o := &g.Operators[i]
		c := &o.Compiled
		// With InOrder, the verb leaves sorting to the stage. An aggregate whose TTL goes by the times
		// of records has InOrderWithExpiry instead, and one with event time has the stage already. An
		// aggregate that emits only at checkpoints (EmitsAtBarriers) gets no stage: its results depend
		// on when those are taken.
		if o.Demand.Sorted && o.Order == nil && o.Op == Aggregate && c.Time == verb.InOrder && !c.EmitsAtBarriers {
			in := o.In
			in.By = o.Out.By               // the stage comes after the key change
			o.Order = OrderStage(in, true) // live records pass on arrival
		}
	}
}
