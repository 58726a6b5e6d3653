package diff

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// Most questions about an edit concern one step, but need both whole plans, because the answer lies
// upstream or downstream. A Pair therefore holds the stored plan, the new plan, and the step in
// each of them. Steps are paired by name, or by the option previously after a rename.

// Pair is a step of the new pipeline, and the stored step that it continues. Was may be nil.
type Pair struct {
	Before, Now *blueprint.Blueprint
	Was, Is     *blueprint.OperatorBlueprint
}

// NewPair pairs a stored step (was) with its new version (is). before and now are the plans that
// contain them.
func NewPair(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) Pair {
	return Pair{Before: before, Now: now, Was: was, Is: is}
}

// PairsOf pairs each step of the new plan (now) with its version in the stored plan (before).
func PairsOf(before, now *blueprint.Blueprint) (pairs []Pair) {
	for i := range now.Operators {
		is := &now.Operators[i]
		pairs = append(pairs, NewPair(before, now, before.Predecessor(is.Name, is.Previously), is))
	}
	return pairs
}

// Owners returns the pair of the operators that the two steps belong to, such as total for
// total.rows. Its Was and Is are nil for the stages of a source. p.Was must not be nil.
func (p Pair) Owners() Pair {
	p.Was, p.Is = p.Before.Operator(stepname.Owner(p.Was.Name)), p.Now.Operator(stepname.Owner(p.Is.Name))
	return p
}

// SameStep reports whether two operators do the same, whatever their names and inputs.
func SameStep(a, b *blueprint.OperatorBlueprint) bool { return a.Step.Same(b.Step) }

// SameSteps reports whether equal steps lead from the sources to each side of both operators. It
// does not compare the operators themselves; SameStep does.
func (p Pair) SameSteps() bool {
	forward, back := Paths{From: p.Before, To: p.Now}, Paths{From: p.Now, To: p.Before}
	were, are := p.Was.Sides(), p.Is.Sides()
	return slices.EqualFunc(were[:], are[:], func(a, b []string) bool {
		return forward.SameInputs(a, b) && back.SameInputs(b, a)
	})
}
