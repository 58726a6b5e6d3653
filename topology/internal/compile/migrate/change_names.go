package migrate

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
)

// withFormerNames returns a copy of now in which an operator has Previously if it takes the place of
// exactly one removed operator, and no other could. Without compiler.follow_renames, the name of an
// operator is the identity of its state.
func withFormerNames(before, now *blueprint.Blueprint) *blueprint.Blueprint {
	if !blueprint.SettingsOf(now).FollowRenames {
		return now
	}

	var pairs []operatorPair
	for _, was := range removedOwners(before, now) {
		for i := range now.Operators {
			is := &now.Operators[i]
			p := operatorPair{before, now, was, is}
			if ownsEntries(now, is) && blueprint.Predecessor(before, is.Name, is.Previously) == nil && p.samePlace() {
				pairs = append(pairs, p)
			}
		}
	}

	named := *now
	named.Operators = slices.Clone(now.Operators)
	for _, p := range pairs {
		if slices.ContainsFunc(pairs, func(q operatorPair) bool { return (q.was == p.was) != (q.is == p.is) }) {
			continue
		}
		for i := range named.Operators {
			if o := &named.Operators[i]; stepname.Owner(o.Name) == p.is.Name {
				o.Previously = p.was.Name + strings.TrimPrefix(o.Name, p.is.Name)
			}
		}
	}
	return &named
}

// ownsState reports whether o is an operator that has state or stores its results.
func ownsState(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return stepname.Owner(o.Name) == o.Name && (o.HasState() || b.Operator(o.Name+stepname.Rows) != nil)
}

// ownsEntries is ownsState, and is also true for an operator that only sorts.
func ownsEntries(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return ownsState(b, o) || sortsFor(b, o) != nil
}

// removedOwners returns the stored operators whose state no operator claims, and which the user has
// not asked to drop.
func removedOwners(before, now *blueprint.Blueprint) (removed []*blueprint.OperatorBlueprint) {
	for i := range before.Operators {
		was := &before.Operators[i]
		claims := func(is blueprint.OperatorBlueprint) bool { return is.Name == was.Name || is.Previously == was.Name }
		if ownsEntries(before, was) && !slices.ContainsFunc(now.Operators, claims) &&
			!slices.Contains(before.Dropping, was.Name) {
			removed = append(removed, was)
		}
	}
	return removed
}

// samePlace reports whether both operators do the same with the same records, for the same topic.
func (p operatorPair) samePlace() bool {
	sharesTopic := func(k blueprint.SinkBlueprint) bool {
		return blueprint.Reaches(p.now, p.is.Name, k.From) &&
			blueprint.Reaches(p.before, p.was.Name, writtenTo(p.before, k.Topic))
	}
	if p.was.StateVerb() != p.is.StateVerb() || !slices.ContainsFunc(p.now.Sinks, sharesTopic) {
		return false
	}

	p.was, p.is = new(*p.was), new(*p.is)
	newKeyMatcher(p.before, p.now).match(p)
	p.matchQuotes()
	sameKey := p.was.Key == p.is.Key && p.was.KeyMeans == p.is.KeyMeans
	if !p.aggregates() {
		return sameKey && (&paths{from: p.before, to: p.now}).sameOperator(p.was, p.is) && p.sameSteps()
	}
	return (sameKey || p.sameKeyValues()) && p.sameRecords() && p.keepsAccumulators()
}

// keepsAccumulators reports whether the new aggregate computes all that the stored one has.
func (p operatorPair) keepsAccumulators() bool {
	sameSteps := p.sameSteps()
	stored, current := blueprint.Accumulators(p.was), blueprint.Accumulators(p.is)
	return eachMatches(stored, current, func(was, is accumulate.Field) bool {
		return sameSteps && was.SameCall(is) || was.Function == is.Function && p.sameValue(was.Argument, is.Argument)
	})
}
