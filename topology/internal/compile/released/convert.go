package released

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/prose"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/rankings"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/repeats"
)

// An earlier release may have compiled the same script to other steps: a top and a map, for
// example, where today one top does. Comparing those plans would report an edit that the user never
// made. Convert first rewrites the stored plan into today's steps. The result also knows how to
// rewrite the state to match; see state.go.
//
// ../doc.go defines "in-flight record" and "top".

// Conversion has two plans that can be compared, and tells where a checkpoint has the entries and the
// in-flight records of the stored one. The methods of the zero value change nothing.
type Conversion struct {
	// Before is the converted stored plan, and Now is the new one. Each operator has a typed step.
	Before, Now *blueprint.Blueprint
	// WithoutRepeats is the stored plan before the conversion has added an operator for each
	// repeated call, as in SELECT token(), token(). The names that Destination returns contain the
	// descriptions of keys from this plan.
	WithoutRepeats *blueprint.Blueprint

	sameSteps SameSteps
	// rankings and repeats are nil if the stored plan needs no such conversion.
	rankings *rankings.Conversion
	repeats  *repeats.Added
}

// SameSteps reports whether equal steps lead from the sources to was in before, and to is in now.
type SameSteps = repeats.SameSteps

// Convert prepares a stored plan for the comparison with now. It changes neither argument.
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

// addRepeatedCalls adds an operator for the second call in SELECT token(), token(), for which old
// releases made one call.
func addRepeatedCalls(c *Conversion) {
	c.WithoutRepeats = c.Before
	c.Before, c.repeats = repeats.Add(c.Before, c.Now, c.sameSteps)
}

// ReplacesSteps reports whether Before has other steps in place of stored ones.
func (c Conversion) ReplacesSteps() bool { return c.rankings != nil }

// WithSteps is the part of Convert that gives each operator of both plans a typed step. It neither adds
// nor replaces an operator.
func WithSteps(stored, now *blueprint.Blueprint) (_, _ *blueprint.Blueprint) {
	return prose.WithSteps(stored, now)
}

// Unabridged reports whether the meaning of a key is a long text in was, and is shortened with a
// digest in is. Old releases stored the full text, so the two can differ without an edit.
func Unabridged(was, is *blueprint.OperatorBlueprint) bool { return prose.Unabridged(was, is) }
