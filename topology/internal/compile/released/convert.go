package released

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/prose"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/rankings"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/repeats"
)

// A plan of an earlier version may have other steps for the same script: a top and a map, for
// example, where today one top does. Comparing those plans would report an edit that the user never
// made. Convert first rewrites the stored plan into today's steps. The result also knows how to
// rewrite the state to match; see state.go.
//
// ../doc.go defines "in-flight record" and "top".

// Conversion is the result of Convert. It has the stored and the new plan in a form in which they
// can be compared. Its methods tell where the checkpoint has the entries and the in-flight records
// for each step of the converted plan. The methods of the zero value change nothing.
type Conversion struct {
	// Before is the converted stored plan, and Now is the new one. In both, each operator has a
	// typed step, which describes what it computes with expression trees instead of prose.
	Before, Now *blueprint.Blueprint
	// WithoutRepeats is the stored plan after all conversions but that of addRepeatedCalls. A
	// checkpoint stores in-flight records under a name that contains the text of their step's key,
	// as in "operator total by shop". addRepeatedCalls may change that text in Before, so such a
	// name must be matched against this plan.
	WithoutRepeats *blueprint.Blueprint

	sameSteps SameSteps
	// rankings and repeats are nil if the stored plan needs no such conversion.
	rankings *rankings.Conversion
	repeats  *repeats.Added
}

// SameSteps is a function that compares an operator of the stored plan with one of the new plan. It
// reports whether equal steps lead from the sources to both. The caller of Convert supplies it.
type SameSteps = repeats.SameSteps

// Convert prepares a stored plan for the comparison with the plan of the new pipeline, which is the
// argument now. It changes neither plan.
func Convert(stored, now *blueprint.Blueprint, sameSteps SameSteps) Conversion {
	c := Conversion{Before: stored, Now: now, sameSteps: sameSteps}
	for _, v := range versions {
		for _, convert := range v.steps {
			convert(&c)
		}
	}
	return c
}

// convertRankings replaces the old steps of each top-N by today's top.
func convertRankings(c *Conversion) { c.Before, c.rankings = rankings.Convert(c.Before, c.Now) }

// deriveStepsFromProse parses descriptions such as "filter total > 0" into typed steps.
func deriveStepsFromProse(c *Conversion) { c.Before, c.Now = WithSteps(c.Before, c.Now) }

// addRepeatedCalls adds an operator for the second call in SELECT token(), token(), for which plans
// of version 0 have one call.
func addRepeatedCalls(c *Conversion) {
	c.WithoutRepeats = c.Before
	c.Before, c.repeats = repeats.Add(c.Before, c.Now, c.sameSteps)
}

// ReplacesSteps reports whether the conversion of rankings has changed the stored plan.
func (c Conversion) ReplacesSteps() bool { return c.rankings != nil }

// WithSteps is the part of Convert that gives each operator of both plans a typed step. It neither adds
// nor replaces an operator.
func WithSteps(stored, now *blueprint.Blueprint) (_, _ *blueprint.Blueprint) {
	return prose.WithSteps(stored, now)
}

// Unabridged helps to compare the key of a stored operator (was) with that of its successor (is). A
// plan describes each key by its meaning, which is its formula in terms of source fields. A plan of
// version 0 has that text in full, and in later versions a very long one is shortened with a
// digest. Unabridged reports whether the first is such a long text and the second is shortened, in
// which case they can differ without an edit.
func Unabridged(was, is *blueprint.OperatorBlueprint) bool { return prose.Unabridged(was, is) }
