// Package reorder finds the steps that must compare the positions of their records, because the
// records of one key and partition can overtake each other on their way there:
//
//	events -> deduplicate by event -> upsert by order   the events of an order take different ways
//	events -> deduplicate by order -> upsert by order   they take one way, so nothing is compared
//
// A verb that picks the first or the last record stores the positions beside its own state. An upsert
// gets a step for that; see package overtaken. Package position compares them.
//
// Only a record that stems from one input record has a position. The results of a window, for
// example, have none. A step that sorts by event time needs none.
package reorder

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/overtaken"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
)

// defaultPeriod is how long an upsert remembers positions if no step before it has a TTL.
const defaultPeriod = 24 * time.Hour

// Plan tells where positions are compared.
type Plan struct {
	// Verbs names the operators whose verbs compare them.
	Verbs []string
	// Upserts has the steps that drop overtaken records, by their names.
	Upserts map[string]Upsert
	// Shared has, by SinkStep, the name in Upserts for each input that shares its step with others.
	Shared map[string]string
	// Indexed names the operators whose several results of one record need an index each.
	Indexed []string
}

// Upsert is a step that drops overtaken records.
type Upsert struct {
	Keep overtaken.Retention
	// Sources names the sources of those records.
	Sources []string
}

// TableStep returns the name in Plan.Upserts for an operator that makes a table of a stream.
func TableStep(o *dag.OperatorNode) string { return o.Name + ".positions" }

// Decide returns the plan for g.
func Decide(g *dag.Graph) Plan {
	if g.AcceptsArrival {
		return emptyPlan()
	}
	a := analyze(g)
	for _, w := range a.findWriters() {
		a.addWriters(w)
	}
	return a.plan
}

func emptyPlan() Plan { return Plan{Upserts: map[string]Upsert{}, Shared: map[string]string{}} }

// analyze follows the records from the sources through the operators.
func analyze(g *dag.Graph) *analysis {
	a := &analysis{graph: g, flows: map[string]flow{}, plan: emptyPlan()}
	for i := range g.Sources {
		s := &g.Sources[i]
		a.flows[s.Name] = flow{
			single: s.Rows == nil && s.File == nil, tombstones: true,
			sources: []string{s.Name}, topics: []string{cmp.Or(s.Topic, s.TopicPattern)},
		}
	}
	for i := range g.Operators {
		a.addOperator(&g.Operators[i])
	}
	return a
}

// analysis is the state of Decide.
type analysis struct {
	graph *dag.Graph
	flows map[string]flow
	plan  Plan
}

// addOperator decides on the verb of o and on its table, and notes the flow of its results.
func (a *analysis) addOperator(o *dag.OperatorNode) {
	in := a.inputOf(o)
	overtakes := in.single && o.Keyed && !o.FollowsTime() && !a.reachesVerbInOrder(o)
	compares := overtakes && !a.graph.AcceptsArrival
	if compares && (picks(o) || o.Op == dag.Deduplicate && !in.tombstones && a.mayCorrect(o)) {
		a.plan.Verbs = append(a.plan.Verbs, o.Name)
		a.plan.Indexed = dag.Union(a.plan.Indexed, in.scatteredRows)
	}

	out := a.behind(o, in, overtakes)
	a.flows[o.Name] = out
	if o.Rows == nil {
		return
	}
	sortsRows := o.Out.Timed && !o.Pace.ImmediateRows
	if out.single && !sortsRows && !a.inOrder(o.Name, sameKey()) {
		a.addUpsert(TableStep(o), out, 0)
	}
	a.flows[o.Name] = flow{}
}

// picks reports whether the verb of o keeps the first or the last record of a key, or a value of it.
func picks(o *dag.OperatorNode) bool {
	traits := &o.Compiled.Traits
	return traits.Ranked.Latest || o.State != nil && traits.Pace.Order == pace.ByArrival
}

// addUpsert adds a step for records with the flow f. period is 0 for the default.
func (a *analysis) addUpsert(step string, f flow, period time.Duration) {
	keep := overtaken.Retention{Period: cmp.Or(period, f.ttl, defaultPeriod), ByWatermark: f.ttl > 0}
	a.plan.Upserts[step] = Upsert{Keep: keep, Sources: f.sources}
	a.plan.Indexed = dag.Union(a.plan.Indexed, f.scatteredRows)
}

// corrects reports whether o is a deduplication that passes an earlier record after a later one.
func (a *analysis) corrects(o *dag.OperatorNode) bool {
	return o.Op == dag.Deduplicate && slices.Contains(a.plan.Verbs, o.Name)
}
