package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// A backfill normally computes one operator together with its own stage Rows. This file covers a
// pattern in which the stage belongs to the next operator, called the store:
//
//	scores.rows -> top with output: changes -> map keyed by position, with table: true
//
// A top with output: changes emits a stream. If its only reader stores that stream by position, the
// two operators together turn one table into another, and a backfill computes them as one.
//
// The top emits records such as "position 2 is now Ann". The map stores the last one of each
// position, so its table is the current ranking.
//
// ../../doc.go defines "backfill", "stage" and "top".

// positioner is a verb.State that tells whether its results are the positions of a table's ranking.
// column is the field of a result that has the position. The state of a top implements it, and
// positionStore tests for it.
type positioner interface {
	Positions() (column string, ok bool)
}

// positionStore returns the operator that stores the positions which the named one emits, or "".
// The store must be the only reader, and a map with one input and a stage Rows. Its key can be
// checked only in a plan with a graph.
func positionStore(verbs *dag.Registry, b *blueprint.Blueprint, name string) string {
	state, _ := blueprint.StateOf(verbs, b.Operator(name)) // an unknown state has no positions
	ranking, ok := state.(positioner)
	if !ok {
		return ""
	}

	column, ok := ranking.Positions()
	operators, sinks := inspect.Readers(b, name)
	// The top must emit positions, to exactly one operator and no sink. A top with its own stage
	// Rows needs no store.
	if !ok || len(operators) != 1 || len(sinks) > 0 || b.Operator(name+stepname.Rows) != nil {
		return ""
	}

	store := operators[0]
	if len(store.From) > 1 || store.Step.Kind != steps.Map || b.Operator(store.Name+stepname.Rows) == nil {
		return ""
	}
	if g := b.Graph(); g != nil && !keyedByPosition(g.Operator(store.Name), column) {
		return ""
	}
	return store.Name
}

// keyedByPosition reports whether the key of store reads column, which has the position in the
// ranking. The only other thing that it may read is the key by which the top groups its rows.
func keyedByPosition(store *dag.OperatorNode, column string) bool {
	if store.Key == nil {
		return false
	}

	names := store.Key.Program.Names()
	isOther := func(name string) bool { return name != column && name != dag.RecordKey && name != store.In.Key.Name }
	return slices.Contains(names, column) && !slices.ContainsFunc(names, isOther)
}

// makerOf returns the owner of a step of b, such as total for total.rows. If that owner is a store,
// it returns the top before it.
func makerOf(verbs *dag.Registry, b *blueprint.Blueprint, step string) string {
	owner := stepname.Owner(step)
	o := b.Operator(owner)
	// A store is a stateless operator whose only input is an operator. positionStore checks the
	// rest.
	if o != nil && !o.HasState() && len(o.From) == 1 && b.Operator(o.From[0]) != nil &&
		positionStore(verbs, b, o.From[0]) == owner {
		return o.From[0]
	}
	return owner
}

// storeOf returns the store behind o if o is such a top, and otherwise o itself.
func (p *planner) storeOf(o *dag.OperatorNode) *dag.OperatorNode {
	if store := positionStore(p.now.Verbs(), p.now, o.Name); store != "" {
		return p.now.Graph().Operator(store)
	}
	return o
}

// computeStore returns storeOf(o). If that is not o itself, it becomes a reader of the backfill
// too. The first version of the stored description of a backfill does not know such readers, so the
// version is raised.
func (p *planner) computeStore(o *dag.OperatorNode) *dag.OperatorNode {
	store := p.storeOf(o)
	if store != o {
		p.work.Readers = append(p.work.Readers, store.Name)
		p.work.Version = backfill.SecondVersion
	}
	return store
}
