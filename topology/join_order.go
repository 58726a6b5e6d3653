package topology

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
)

// A SQL script can compile to several graphs, its forms: with another order of its joins, with
// timestamps in milliseconds, or with lookups that keep the order of a key. They give the same kind
// of results, but store different state. This file picks the form that fits a job's stored state.

// ScriptForm is a form in Spec.Reordering, Spec.InKeyOrder and Spec.InMillis. It is for Weir's commands.
type ScriptForm = written.Form

// GraphFor returns the graph that continues from a stored plan, which is empty for a new job. The result
// is g, unless g is a script whose joins can run in other orders. The order that keeps most
// of the stored state is then chosen. All orders read and write the same topics in the same way.
// A job that began on one of the first four releases also keeps its timestamps; see [HasMillisForm].
// Lookups keep their form too; see [KeyOrderNotes].
func GraphFor(g *Graph, stored []byte) *Graph {
	g = withDigitsOf(g, stored)
	g = withJoinOrderOf(g, stored)
	return withKeyOrderOf(g, stored)
}

// withJoinOrderOf returns the variant of g whose order of joins disturbs the stored state the
// least. stored is the plan of the checkpoint. Among equally good variants, a preferred one wins,
// and otherwise g stays.
func withJoinOrderOf(g *Graph, stored []byte) *Graph {
	others := reordered(g)
	if others == nil {
		return g
	}

	mayMoveOn := wasReordered(stored)
	best, least := g, disruption(g, stored)
	for _, other := range others {
		if other.compiled.MovesOn && !mayMoveOn {
			continue
		}
		cost := disruption(other, stored)
		if order := slices.Compare(cost, least); order < 0 || order == 0 && other.compiled.Preferred {
			best, least = other, cost
		}
	}
	return best
}

func wasReordered(stored []byte) bool {
	before, err := ParseBlueprint(stored)
	return err == nil && before.Reordered
}

// GraphWith returns the result of GraphFor whose plan has the given features.
func GraphWith(g *Graph, features map[StateFeature][]string) *Graph {
	if features[FeatureMillis] != nil {
		g = inMillis(g)
	}
	if features[FeatureJoinOrder] != nil {
		g = inJoinOrder(g, features[FeatureJoinOrder])
	}
	if features[FeatureKeyOrder] != nil {
		g = inKeyOrder(g)
	}
	return g
}

func inJoinOrder(g *Graph, uses []string) *Graph {
	for _, other := range reordered(g) {
		if slices.Contains(uses, other.compiled.JoinOrder) {
			return other
		}
	}
	return g
}

// reordered returns the graphs with other orders of joins. It returns nil if g is one of those.
func reordered(g *Graph) (others []*Graph) {
	if g == nil || g.compiled == nil {
		return nil
	}
	for _, form := range g.compiled.Reordered {
		if other := inForm(g, form); other != g {
			others = append(others, other)
		}
	}
	return others
}

// inForm returns form as a public graph. It returns g if form is nil, or if a Go program has
// changed g, because form would lack that change.
func inForm(g *Graph, form *dag.Graph) *Graph {
	if form == nil || g.inner().Edited || isChanged(g) {
		return g
	}
	other := graphOf(form)
	other.Job = g.Job
	return other
}

// isChanged reports whether a program has set a field of a node.
func isChanged(g *Graph) bool {
	compiled := graphOf(g.compiled)
	//nolint:govet // unchanged nodes share their errors
	return !reflect.DeepEqual(g.Sources, compiled.Sources) || !reflect.DeepEqual(g.Sinks, compiled.Sinks) ||
		!slices.EqualFunc(g.Operators, compiled.Operators, sameOperatorNode)
}

func sameOperatorNode(a, b OperatorNode) bool {
	sameCode := reflect.ValueOf(a.New).Pointer() == reflect.ValueOf(b.New).Pointer()
	a.New, b.New = nil, nil // functions are never deeply equal
	return sameCode && reflect.DeepEqual(a, b)
}

// disruption counts the stored operators that would lose state in g, and those that would not continue.
func disruption(g *Graph, stored []byte) []int {
	before, err := ParseBlueprint(stored)
	if err != nil {
		return nil // the job is new, or its restore reports the error
	}

	var losing, emptied int
	for _, t := range Compare(before, g.Blueprint(), func(string) bool { return false }) {
		if t.From != "" && len(t.Losses()) > 0 {
			losing++
		}
		if t.From != "" && (t.To == "" || t.Empty) {
			emptied++
		}
	}
	return []int{losing, emptied}
}
