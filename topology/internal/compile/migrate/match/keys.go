package match

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/check"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/verb"
)

// key: shop and key: value.shop give the same keys, but have different stored texts. Later phases
// compare those texts. So this file proves with package provenance that two keys are equal, and
// then overwrites the stored text with the new one, in a copy of the stored plan.

// keyMatcher compares keys and event times in terms of the columns of the sources.
type keyMatcher struct{ stored, current *provenance.Lineage }

// newKeyMatcher returns a keyMatcher with a Lineage for each plan, which traces expressions back to
// the sources.
func newKeyMatcher(before, now *blueprint.Blueprint) keyMatcher {
	return keyMatcher{provenance.NewLineage(before, nil), provenance.NewLineage(now, unreadAdditions(before, now))}
}

// match gives a stored step the description of the new key, if the two keys are provably equal. It
// reports whether that changes the description. Key is the key expression, and KeyMeans is its
// meaning.
//
// Both keys must also name the same fields. A record that the step has stored could otherwise lack
// the field of the new key, or have another value in it. For aggregates, which store accumulators
// in place of records, matchAccumulators accepts renamed fields too.
func (m keyMatcher) match(p diff.Pair) bool {
	was, is := p.Was, p.Is
	if was.Key == is.Key && was.KeyMeans == is.KeyMeans {
		return false
	}
	// A stage that only sorts finished results for a sink never looks an entry up by the record's
	// key, so any new key will do.
	if inspect.SortsResults(was) && inspect.SortsResults(is) {
		was.Key, was.KeyMeans = is.Key, is.KeyMeans
		return true
	}
	if was.Key != is.Key && !provenance.KeyExpression(p.Before, was).Equal(provenance.KeyExpression(p.Now, is)) {
		return false
	}

	// Any of three proofs suffices. The first traces both keys to the sources. The second does so
	// too, but assumes that each result of an added verb depends on all arguments of that verb. It
	// ignores how the verb describes the result, because that text may change with a respelling. The
	// third is for a very long meaning, which a plan of version 0 has in full and today's plan
	// shortens with a digest. The texts then differ without an edit, so it is enough that the steps
	// upstream are unchanged.
	byArguments := keyMatcher{m.stored.ByArguments(), m.current.ByArguments()}
	same := m.sameIdentity(p) || byArguments.sameIdentity(p) || released.Unabridged(was, is) && p.SameSteps()
	if same {
		was.Key, was.KeyMeans = is.Key, is.KeyMeans
	}
	return same
}

// sameIdentity reports whether both steps compute the same key from the sources, apart from an
// added or a removed input. A provenance.Identity has one hash for each formula by which records
// get the key, so a union of two inputs can have two. Within reports whether one set of hashes is a
// subset of the other.
func (m keyMatcher) sameIdentity(p diff.Pair) bool {
	stored, current := m.stored.Key(p.Was), m.current.Key(p.Is)
	return stored.Equal(current) ||
		stored.Within(current) && diff.GainsInput(p.Before, p.Now, p.Was, p.Is) ||
		current.Within(stored) && diff.GainsInput(p.Now, p.Before, p.Is, p.Was)
}

// matchEventTime removes differences of spelling from the verb retime, which gives records another
// event time. If a stored step sets the same event time as the new step (is), it gets the new text
// for that time (Retimes). Windows downstream would otherwise refuse a mere respelling. If no
// stored step has the same name, all are candidates.
func (m keyMatcher) matchEventTime(stored *blueprint.Blueprint, is *blueprint.OperatorBlueprint) {
	if is.Retimes == "" {
		return
	}
	for i := range stored.Operators {
		was := &stored.Operators[i]
		corresponds := was.Name == is.Name || stored.Operator(is.Name) == nil
		if corresponds && was.Retimes != "" && m.stored.EventTime(was).Equal(m.current.EventTime(is)) {
			was.Retimes = is.Retimes
		}
	}
}

// unreadAdditions returns the columns that the rows of each top have gained, and that nothing
// reads. The results of a top depend on its whole rows. Adding a column note would thus seem to
// change the key of each step downstream of the top, unless the comparison ignores that column.
func unreadAdditions(before, now *blueprint.Blueprint) map[string][]string {
	g, added := cmp.Or(now.Graph(), new(dag.Graph)), map[string][]string{}
	for i := range g.Operators {
		o := &g.Operators[i]
		was := before.Predecessor(o.Name, o.Previously)
		if was == nil || o.Compiled.Traits.Results != verb.Rankings {
			continue
		}

		// o is a top (Rankings). read has the input columns that can affect a result. Each stored
		// column is a pair of name and type.
		read := check.TracedColumns(g, o, verb.Left)
		for _, input := range was.Step.Inputs {
			for _, c := range o.In.Fields.Columns {
				had := slices.ContainsFunc(input.Columns, func(stored [2]string) bool { return stored[0] == c.Name })
				if !had && !read.Has(c.Name) {
					added[o.Name] = append(added[o.Name], c.Name)
				}
			}
		}
	}
	return added
}
