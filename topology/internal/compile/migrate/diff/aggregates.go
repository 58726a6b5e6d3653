package diff

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// An accumulator can continue if it gets the same values from the same records. Names do not
// matter: total: sum(p) may become revenue: sum(price), if p was a copy of price. The table of the
// aggregate's results must then rename its column too. This file compares the records and the
// values, and finds the renamed columns, with the help of package provenance. That package traces
// an expression back to the fields of the sources. In its results, a.Continues(b) means that a is
// known to give the values that b has given.
//
// ../../doc.go defines "top" and "stage".

// Aggregates reports whether both steps have accumulators.
func (p Pair) Aggregates() bool {
	return p.Was.Accumulators() != nil && p.Is.Accumulators() != nil
}

// SameRecords reports whether both operators are known to get the same records of the sources. A
// Selection describes which records reach a stream, whatever their columns are called.
func (p Pair) SameRecords() bool {
	was, is := provenance.Selection(p.Before, p.Was.From), provenance.Selection(p.Now, p.Is.From)
	return is.Continues(was) || p.SameSteps()
}

// SameValue reports whether an expression of each operator is known to give the same values. An
// empty text is the missing argument of a call such as count().
func (p Pair) SameValue(was, is string) bool {
	stored := provenance.Value(p.Before, p.Was.From, p.Argument(p.Was, was))
	return was == "" && is == "" || provenance.Value(p.Now, p.Is.From, p.Argument(p.Is, is)).Continues(stored)
}

// Argument returns the expression tree for text, the argument of an accumulator of o. Step.Parts
// has the compiled arguments. It also searches the new step, because package migrate/match, which
// pairs the stored steps with the new ones, may have given a stored argument the new spelling.
func (p Pair) Argument(o *blueprint.OperatorBlueprint, text string) steps.Tree {
	parts := slices.Concat(o.Step.Parts, p.Is.Step.Parts)
	if i := slices.IndexFunc(parts, func(v steps.Value) bool { return v.Text == text }); i >= 0 {
		return parts[i].Tree
	}
	return steps.Parse(text).Tree
}

// SameKeyValues reports whether the keys of both operators are known to have the same values.
func (p Pair) SameKeyValues() bool {
	return provenance.KeyValue(p.Now, p.Is).Continues(provenance.KeyValue(p.Before, p.Was))
}

// resultOwners returns the owners of was and is. It reports whether both steps are stages Rows that
// store the results of an aggregate.
func resultOwners(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) (Pair, bool) {
	if was == nil || is.StateKind != stage.Rows {
		return Pair{}, false
	}

	p := NewPair(before, now, before.Operator(stepname.Owner(was.Name)), now.Operator(stepname.Owner(is.Name)))
	return p, p.Aggregates()
}

// RenamedResults maps the new name of each renamed column to its stored name, as in {revenue:
// total}. It covers the stage Rows of an aggregate, and leaves other steps to renamedRanked. Match
// gives the index of the stored accumulator that each new one continues, or -1. Neither was nor is
// may be nil.
func RenamedResults(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) map[string]string {
	p, ok := resultOwners(before, now, was, is)
	if !ok {
		return renamedRanked(before, now, was, is)
	}

	renamed := map[string]string{}
	stored, current := p.Was.Accumulators(), p.Is.Accumulators()
	for i, source := range current.Match(stored) {
		if source >= 0 && stored[source].Name != current[i].Name {
			renamed[current[i].Name] = stored[source].Name
		}
	}
	return renamed
}

// SameResults reports whether the stored results of an aggregate, in its stage Rows, still mean the
// same although steps before them have changed. That holds if each column is new, or comes from an
// accumulator that continues with the same call. In a repair, a corrected call counts too
// (Successor; see ../match/unnamed.go).
//
// A formula such as sum(a) / count() gives false, because it may have changed although its
// accumulators have not. UsedBy is set for an accumulator inside a formula.
func SameResults(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) bool {
	p, ok := resultOwners(before, now, was, is)
	if !ok {
		return false
	}

	stored, current := p.Was.Accumulators(), p.Is.Accumulators()
	inFormula := func(f accumulate.Field) bool { return f.UsedBy != "" }
	// Without formulas, each column is exactly one accumulator, so both lists have the same length.
	if len(p.Was.Step.Columns) != len(stored) || len(p.Is.Step.Columns) != len(current) ||
		slices.ContainsFunc(slices.Concat(stored, current), inFormula) {
		return false
	}

	for i, source := range current.Match(stored) {
		if source >= 0 && !stored[source].SameCall(current[i]) && stored[source].Successor == "" {
			return false
		}
	}
	return true
}

// The next two functions concern a top that keeps only the last row of each key, with top.latest or
// a TTL. Plans of version 0 run those queries as aggregates, so the top must accept the same edits,
// such as a renamed column. inspect.EditsAsAggregate recognizes it.

// ReadsLastRows reports whether the only input of the step is the table of a top that is an
// aggregate in plans of version 0.
func (p Pair) ReadsLastRows() bool {
	return len(p.Is.From) == 1 && len(p.Is.Mirrors) == 1 &&
		inspect.EditsAsAggregate(p.Now.Operator(stepname.Owner(p.Is.Mirrors[0])))
}

// renamedRanked is RenamedResults for a top that is an aggregate in plans of version 0. It finds
// the columns that the edit renames in the map just upstream of the top. was and is are the top or
// its stage Rows. A column counts as renamed if its name is gone, and a column with a new name has
// the same values.
func renamedRanked(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) map[string]string {
	was, is = before.Operator(stepname.Owner(was.Name)), now.Operator(stepname.Owner(is.Name))
	// Both steps must be such tops with a single input, which is the map to compare.
	if !inspect.EditsAsAggregate(was) || !inspect.EditsAsAggregate(is) || len(was.From) != 1 || len(is.From) != 1 {
		return nil
	}
	// did and does are the stored and the new map. Given reports whether a map has a column.
	did, does := before.Operator(was.From[0]), now.Operator(is.From[0])
	if did == nil || does == nil || did.Step.Kind != steps.Map || does.Step.Kind != steps.Map {
		return nil
	}

	renamed := map[string]string{}
	for _, old := range did.Step.Columns {
		replaces := func(c steps.Value) bool {
			return !does.Step.Column(old.Name).Given() && !did.Step.Column(c.Name).Given() &&
				provenance.Value(now, does.From, c.Tree).Continues(provenance.Value(before, did.From, old.Tree))
		}
		if i := slices.IndexFunc(does.Step.Columns, replaces); i >= 0 {
			renamed[does.Step.Columns[i].Name] = old.Name
		}
	}
	return renamed
}
