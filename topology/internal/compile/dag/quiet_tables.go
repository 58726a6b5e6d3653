package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
)

// Orders are joined with the prices of their time, and the topic of the prices gets no record for a
// minute. Either no price has changed, or the producer is down, and Kafka cannot tell which. If the
// watermark of the prices followed that of the orders, the second case would give wrong bills. So
// the join waits, unless the user has set time.idle or time.follow.
//
// This file finds the sources for which that matters. All others follow each other while they are
// quiet, so that a job which sorts only for a TTL never waits.

// findTableWaits sets Timing.FollowTable, Timing.HoldsFront and OperatorNode.WaitsFor. It needs the
// results of placeOrder.
func (g *Graph) findTableWaits() {
	for i := range g.Operators {
		o := &g.Operators[i]
		if !o.needsEventTime() {
			continue
		}

		inputs := g.growingSources(g.Merged(o.timeInputs()).Sources)
		for _, s := range inputs {
			// A source that reaches o alone may still meet another one in a step with a TTL, and
			// following that one would make its records late for o.
			if !s.Time.StatesFollow && g.hasOtherTimedSource(s) {
				s.Time.FollowTable = true
			}
			if s.Time.FollowTable && slices.ContainsFunc(inputs, s.readsOtherTopic) {
				o.WaitsFor = AppendNew(o.WaitsFor, s.Name)
				s.Time.HoldsFront = s.Time.HoldsFront || o.isFlexible()
			}
		}
	}
}

// growingSources returns those of the named sources that have event time, and can get further
// records.
func (g *Graph) growingSources(names []string) (list []*SourceNode) {
	for _, name := range names {
		if s := g.Source(name); s != nil && s.Time.IsEventTime() && s.Fill == nil {
			list = append(list, s)
		}
	}
	return list
}

func (g *Graph) hasOtherTimedSource(s *SourceNode) bool {
	return slices.ContainsFunc(g.Sources, func(other SourceNode) bool {
		return other.Name != s.Name && other.Time.IsEventTime()
	})
}

// readsOtherTopic reports whether other can get records while s is quiet. Two declarations of one
// topic are quiet together.
func (s *SourceNode) readsOtherTopic(other *SourceNode) bool {
	return other != s && (s.Topic == "" || other.Topic != s.Topic)
}

// isFlexible reports whether o can take a record of any time.
func (o *OperatorNode) isFlexible() bool {
	return (o.Compiled.Traits.Pace.Flexible || !o.Keyed) && !o.Closes()
}

// needsEventTime reports whether a watermark that runs ahead of a producer can change the results of
// o, apart from the expiry of keys by a TTL.
func (o *OperatorNode) needsEventTime() bool {
	traits := &o.Compiled.Traits
	switch {
	case o.Closes():
		return true
	case !o.In.Timed || o.looksUp() || o.AnyOrder():
		return false
	case !o.isFlexible(): // a function with timers, for example
		return true
	// A regular join finds the same pairs in any order, a reader of a table ends with the same rows,
	// and last_row compares the times itself.
	case !o.FollowsTime() || o.Sides != nil || o.In.Table || traits.LatestWins:
		return false
	}

	// The operator sorts. One with a TTL does so only for that, unless it picks records by their order.
	isAsked := o.Spec != nil && ordering.InEventTime(o.Spec.Args)
	return isAsked || traits.Pace.TTL == 0 || traits.Pace.Order == pace.ByArrival
}
