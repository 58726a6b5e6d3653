package kept

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// A step that serves both a kept output and a replayed one continues from the replay: after the
// repair, it has the state that the replay has computed, not its former state. The functions in
// this file find the steps for which that would disturb the kept output.
//
// Two queries can share their first steps:
//
//	orders -> by_shop -+-> top_shops  kept
//	                   +-> by_city    replayed
//
// If the replay corrects a total of by_shop, the kept top_shops still has the old one.
//
// ../doc.go defines "in-flight record", "transition" and "lookup".

// shared returns the sources and the operators of a kept topic that continue from the replay.
func (d Division) shared(b *blueprint.Blueprint, topic string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(feeding(b, topic))), d.Keeps)
}

// SharedTotals returns why the rows of a kept topic could disagree with the replayed state, or "".
// If two queries read one view with totals, the replay may give that view other totals.
//
// It also returns a reason if any step of b has state and feeds no sink. Divide assigns such a step
// to no query. The step would take its state from the replay, while the steps that feed it may
// restore their former state.
func (d Division) SharedTotals(b *blueprint.Blueprint, topic string) string {
	g := b.Graph()
	for _, o := range causesOf(g, topic) {
		// The replay can change the rows of o if o stores a table, or the totals of an aggregate
		// over a stream (State). An operator with UniqueKey is exempt: it computes nothing, and
		// only gives each row a new key.
		if !d.Keeps(o.Name) && o.Keyed && (o.Out.Table || o.State != nil) && !o.Compiled.Traits.UniqueKey {
			return "it reads " + g.Names.Subject(o.Name) + ", which would be computed again for another query"
		}
	}
	for _, o := range b.Operators {
		if o.HasState() && !feedsSink(b, o.Name) {
			return g.Names.Subject(o.Name) + " has state, but writes to no topic"
		}
	}
	return ""
}

// causesOf returns the operators whose results cause records in a topic. In a lookup or an as-of
// join (LooksUp), only the stream causes results, so the operators that make its table are left
// out.
func causesOf(g *dag.Graph, topic string) (causes []*dag.OperatorNode) {
	var streams []string
	for i := range g.Sinks {
		if k := &g.Sinks[i]; k.Topic == topic {
			streams = dag.Union(streams, k.From)
		}
	}
	for i := 0; i < len(streams); i++ {
		o := g.Operator(streams[i])
		if o == nil {
			continue
		}
		causes = append(causes, o)
		inputs := o.Inputs()
		if join, isJoin := o.Compiled.State.(interface{ LooksUp() bool }); isJoin && join.LooksUp() {
			inputs = o.From
		}
		streams = dag.Union(streams, inputs)
	}
	return causes
}

// feedsSink reports whether the results of the owner of step reach a sink.
func feedsSink(b *blueprint.Blueprint, step string) bool {
	return slices.ContainsFunc(b.Sinks, func(k blueprint.SinkBlueprint) bool {
		return b.Reaches(stepname.Owner(step), k.From)
	})
}

// SharedWait returns why a rollback cannot keep a topic, or "". A shared step may hold a result
// that the replay passes on while the kept query gets no records.
//
// Suppose that an order waits in a shared sort when the former state is stored. The kept query has
// not had that order. The replay may release it while the kept query is muted (muted.go), so the
// order would never reach the kept topic.
func (d Division) SharedWait(b *blueprint.Blueprint, topic string) string {
	g := b.Graph()
	for _, name := range d.shared(b, topic) {
		if canWait(b, name) {
			return "records can wait in " + g.Names.Subject(name) + ", which it shares with a query that is rolled back"
		}
	}
	return ""
}

// canWait reports whether a source or an operator can hold records at a checkpoint.
//
// Records wait in a verb that sorts (FollowsTime), in the stage Order that sorts for a verb, and in
// an asynchronous call. They also wait in a sorted copy (Copied), which is a second run of a step
// for the readers that need the order of time. The table of a source with event time sorts too,
// unless it takes its changes on arrival (ImmediateRows).
func canWait(b *blueprint.Blueprint, name string) bool {
	g := b.Graph()
	if o := g.Operator(name); o != nil {
		return o.FollowsTime() || o.Order != nil || o.Compiled.Async || b.Operator(name).Copied
	}
	s := g.Source(name)
	return s.Rows != nil && s.Time.IsEventTime() && (!s.Pace.ImmediateRows || b.Operator(name+stepname.Rows).Copied)
}

// SharedSteps returns the steps with state that serve a kept topic and continue from the replay. A
// rollback checks that no record waits in them.
func (d Division) SharedSteps(b *blueprint.Blueprint) (names []string) {
	own := feeding(b, d.Topics...)
	for _, o := range b.Operators {
		if o.HasState() && own[stepname.Owner(o.Name)] && !d.Keeps(o.Name) {
			names = append(names, o.Name)
		}
	}
	return names
}

// Unused returns the sources and the operators of b that serve only the kept topics.
func (d Division) Unused(b *blueprint.Blueprint) map[string]bool {
	unused, others := feeding(b, d.Topics...), d.feedingOthers(b)
	maps.DeleteFunc(unused, func(name string, _ bool) bool { return others[name] })
	return unused
}

// Needed returns list without the transitions of steps that serve only kept topics. list compares
// saved, the plan of the savepoint at which the replay starts, with now. A kept query need not fit
// that savepoint.
func (d Division) Needed(saved, now *blueprint.Blueprint, list decision.List) decision.List {
	wasUnused, isUnused := d.Unused(saved), d.Unused(now)
	return slices.DeleteFunc(slices.Clone(list), func(t decision.Transition) bool {
		return isUnused[stepname.Owner(t.To)] || t.To == "" && wasUnused[stepname.Owner(t.From)]
	})
}

// MayNeed reports whether a kept query may need certain in-flight records of a checkpoint with the
// plan b. destination is the name under which they are stored, which tells the step or topic that
// gets them. It is false only for the steps and the topics that are known to belong to other
// queries.
//
// It errs toward true, because dropping a needed record would lose data.
func (d Division) MayNeed(b *blueprint.Blueprint, destination string) bool {
	needed := feeding(b, d.Topics...)
	for _, o := range b.Operators {
		// SameAs names an equal step that runs in place of o. That step may belong to another
		// query, whose records the kept query then needs too.
		if o.SameAs != "" && needed[stepname.Owner(o.Name)] {
			return true
		}
	}

	// A destination names a topic, or a step followed by a description of its input.
	_, described, _ := strings.Cut(destination, physical.StepPrefix)
	step, _, _ := strings.Cut(described, " ")
	owner := stepname.Owner(step)
	for _, k := range b.Sinks {
		// The records are for the topic of k, or for a step of k. A sink may have the name of a
		// source or an operator, so the step may also be one of a needed owner with that name.
		if destination == physical.TopicPrefix+k.Topic || owner == k.Name {
			return needed[owner] || slices.Contains(d.Topics, k.Topic)
		}
	}
	// An owner that feeds no topic at all is not known to belong to another query.
	return needed[owner] || !d.feedingOthers(b)[owner]
}
