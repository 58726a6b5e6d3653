package decision

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
)

// Package match creates a Comparison, in which it pairs each step of the new plan with its stored
// step, if there is one. Package rules adds a first transition for each pair, and the later phases
// revise those. For example, if an edit changes the key of a count, package rules decides that the
// stored counts are lost. Package recompute may then replace that loss by a backfill.
//
// ../../doc.go defines "transition", "backfill" and "sorted copy".

// Comparison has two plans, and the decisions so far. It passes from phase to phase.
type Comparison struct {
	// Before is the stored plan, and Now is the edited one. Where the two write the same expression
	// differently, such as value.shop and shop, Before has been rewritten to the spelling of Now.
	Before, Now *blueprint.Blueprint
	// Stored is Before without the last pass of package match, which follows renamed columns into
	// the arguments and keys of aggregates. If p was renamed to price, Stored has sum(p), and
	// Before has sum(price). Use Before to decide whether state fits, and Stored where the column
	// names must be those of the old pipeline, as when an input is traced back to its sources.
	Stored *blueprint.Blueprint
	// RespelledKeys is true if a key of Now is a stored key in another spelling. Two
	// spellings can differ in how they turn a value into bytes, so package rules then checks that
	// operators which share a key agree on that (SharedKeysHaveOneForm).
	RespelledKeys bool
	// Pairs has an element for each step of Now. List has their transitions in the same order,
	// until package recompute adds those of sorted copies and of removed steps.
	Pairs []diff.Pair
	List  List
	// Omitted has the tables that the old pipeline did not store, but whose rows the restore can
	// make from the state of their operators. Package recompute has added them to Before.
	Omitted OmittedTables
}

// Name returns the user's words for a step, an operator or a stream.
func (c *Comparison) Name(step string) string { return diff.NamesOf(c.Before, c.Now).Step(step) }

// List has the transitions of all steps.
type List []Transition

// To returns the transition of a step of the new plan. It panics for any other name.
func (l List) To(step string) *Transition {
	return &l[slices.IndexFunc(l, func(t Transition) bool { return t.To == step })]
}

// Continued returns the transition of a step that takes over stored state, or nil.
func (l List) Continued(step string) *Transition {
	if i := slices.IndexFunc(l, func(t Transition) bool { return t.To == step && t.Continues() }); i >= 0 {
		return &l[i]
	}
	return nil
}

// Continuing returns the transitions of all steps that take over stored state.
func (l List) Continuing() (found []*Transition) {
	for i := range l {
		if l[i].Continues() {
			found = append(found, &l[i])
		}
	}
	return found
}

// Backfill returns the backfill that the transitions require, or nil.
func (l List) Backfill() *backfill.Work {
	for i := range l {
		if work := action.Get[action.Backfill](l[i].Actions).Work; work != nil {
			return work
		}
	}
	return nil
}
