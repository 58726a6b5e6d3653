package match

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
)

// SQL names an operator after its view, so renaming the view totals to revenue turns totals-group
// into revenue-group. That would look like one removed operator and one new one, and lose the
// state. This file recognizes such a rename, and sets the option previously as a user would in a
// pipeline file.

// withFormerNames returns a copy of now in which each renamed operator has its old name in the
// field Previously. An operator counts as renamed if it does the same work as exactly one removed
// operator (samePlace), and no other new operator does that work too. Without
// compiler.follow_renames, it returns now itself, and only an explicit previously moves state to
// another name.
func withFormerNames(before, now *blueprint.Blueprint) *blueprint.Blueprint {
	if !now.Settings().FollowRenames {
		return now
	}

	var pairs []diff.Pair
	for _, was := range removedOwners(before, now) {
		for i := range now.Operators {
			is := &now.Operators[i]
			p := diff.NewPair(before, now, was, is)
			// To take over the state, the new operator must be able to store state itself, and must
			// not already continue another stored operator.
			if inspect.OwnsEntries(now, is) && before.Predecessor(is.Name, is.Previously) == nil && samePlace(p) {
				pairs = append(pairs, p)
			}
		}
	}

	named := *now
	named.Operators = slices.Clone(now.Operators)
	for _, p := range pairs {
		// The rename is ambiguous if another pair has exactly one of the two operators.
		if slices.ContainsFunc(pairs, func(q diff.Pair) bool { return (q.Was == p.Was) != (q.Is == p.Is) }) {
			continue
		}
		for i := range named.Operators {
			if o := &named.Operators[i]; stepname.Owner(o.Name) == p.Is.Name {
				o.Previously = p.Was.Name + strings.TrimPrefix(o.Name, p.Is.Name)
			}
		}
	}
	return &named
}

// removedOwners returns the stored operators that can have state, and that no new operator claims
// by its name or by previously. It leaves out those that the user has asked to drop (Dropping).
func removedOwners(before, now *blueprint.Blueprint) (removed []*blueprint.OperatorBlueprint) {
	for i := range before.Operators {
		was := &before.Operators[i]
		claims := func(is blueprint.OperatorBlueprint) bool { return is.Name == was.Name || is.Previously == was.Name }
		if inspect.OwnsEntries(before, was) && !slices.ContainsFunc(now.Operators, claims) &&
			!slices.Contains(before.Dropping, was.Name) {
			removed = append(removed, was)
		}
	}
	return removed
}

// samePlace reports whether both operators do the same with the same records, for the same topic.
// The new operator may have further accumulators if it is an aggregate.
func samePlace(p diff.Pair) bool {
	sharesTopic := func(k blueprint.SinkBlueprint) bool {
		return p.Now.Reaches(p.Is.Name, k.From) &&
			p.Before.Reaches(p.Was.Name, inspect.WrittenTo(p.Before, k.Topic))
	}
	if p.Was.StateVerb() != p.Is.StateVerb() || !slices.ContainsFunc(p.Now.Sinks, sharesTopic) {
		return false
	}

	// The next two calls rewrite the stored operator's expressions to the new spelling where both
	// mean the same. This pair is only a candidate, so they must work on copies.
	p.Was, p.Is = new(*p.Was), new(*p.Is)
	newKeyMatcher(p.Before, p.Now).match(p)
	matchQuotes(p)
	sameKey := p.Was.Key == p.Is.Key && p.Was.KeyMeans == p.Is.KeyMeans
	// Without accumulators, the operator and all steps upstream must be unchanged. An aggregate
	// only needs the same records and values of the sources, whatever their columns are called.
	if !p.Aggregates() {
		return sameKey && (&diff.Paths{From: p.Before, To: p.Now}).SameOperator(p.Was, p.Is) && p.SameSteps()
	}
	return (sameKey || p.SameKeyValues()) && p.SameRecords() && keepsAccumulators(p)
}

// keepsAccumulators reports whether each stored accumulator has a new one with the same function
// and the same input values.
func keepsAccumulators(p diff.Pair) bool {
	sameSteps := p.SameSteps()
	stored, current := p.Was.Accumulators(), p.Is.Accumulators()
	return diff.EachMatches(stored, current, func(was, is accumulate.Field) bool {
		return sameSteps && was.SameCall(is) || was.Function == is.Function && p.SameValue(was.Argument, is.Argument)
	})
}
