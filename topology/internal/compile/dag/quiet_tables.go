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
// results of findOrderings.
func (g *Graph) findTableWaits() {
	clocks := g.findClocks()
	for i := range g.Operators {
		o := &g.Operators[i]
		g.stopFollowing(o, clocks.ofInput(o))
	}

	// The first loop has settled which sources follow no other.
	awaited := map[string][]string{}
	for i := range g.Operators {
		o := &g.Operators[i]
		// The records of a sole input may all have waited before, so that o adds no wait to name.
		if inputs := o.timeInputs(); len(inputs) == 1 {
			awaited[o.Name] = awaited[inputs[0]]
		}
		o.WaitsFor = g.awaitedSources(o, clocks.ofInput(o), awaited[o.Name])
		awaited[o.Name] = Union(awaited[o.Name], o.WaitsFor)
	}
}

// stopFollowing keeps the sources of o from following other sources, if that could change its results.
func (g *Graph) stopFollowing(o *OperatorNode, in clock) {
	if !o.needsEventTime() && !o.readsWatermark() {
		return
	}

	inputs := g.growingSources(in.sources)
	for _, s := range inputs {
		// A source that reaches o alone may still meet another one in a step with a TTL, and
		// following that one would make its records late for o.
		if !s.Time.StatesFollow && g.hasOtherTimedSource(s) {
			s.Time.FollowTable = true
		}
		goesByFront := o.needsEventTime() && o.isFlexible() && !slices.Contains(in.held, s.Name)
		if goesByFront && s.holdsBack(inputs) {
			s.Time.HoldsFront = true
		}
	}
}

// awaitedSources returns the sources for which o waits while they are quiet. before lists those for
// which all its input has waited already.
//
// A source has one watermark for all its readers. So an operator that only sorts waits too, if a
// window elsewhere keeps the source from following others. It does not wait if it can use the front.
func (g *Graph) awaitedSources(o *OperatorNode, in clock, before []string) (names []string) {
	inputs := g.growingSources(in.sources)
	for _, s := range inputs {
		lacksFront := !o.isFlexible() || s.Time.HoldsFront || slices.Contains(in.held, s.Name)
		sortsFor := o.sortsByTime() && lacksFront && !slices.Contains(before, s.Name)
		if s.holdsBack(inputs) && (o.needsEventTime() || sortsFor) {
			names = append(names, s.Name)
		}
	}
	return names
}

// holdsBack reports whether the watermark of s can stand still while one of the others advances.
func (s *SourceNode) holdsBack(others []*SourceNode) bool {
	return s.Time.FollowTable && slices.ContainsFunc(others, s.hasOtherTimes)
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

// hasOtherTimes reports whether other can get event times while s gets none. Two declarations of one
// topic are quiet together if they read the same time.
func (s *SourceNode) hasOtherTimes(other *SourceNode) bool {
	return other != s && (s.Topic == "" || other.Topic != s.Topic || other.timeText() != s.timeText())
}

// timeText returns time.from and its unit, or "" for the Kafka timestamp.
func (s *SourceNode) timeText() string {
	if p := s.Extraction.Program; p != nil {
		return p.Source() + " " + s.Extraction.Unit
	}
	return ""
}

// sortsByTime reports whether the verb of o or its stage Rows makes live records wait.
func (o *OperatorNode) sortsByTime() bool { return o.FollowsTime() || o.Ordering.Rows.Sorts }

// readsWatermark reports whether o computes CURRENT_WATERMARK, for which no record waits.
func (o *OperatorNode) readsWatermark() bool {
	n := o.Compiled.Traits.Nondeterminism
	return n != nil && n.Kind == "current_watermark"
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
