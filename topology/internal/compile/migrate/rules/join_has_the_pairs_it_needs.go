package rules

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// A pair is a left and a right row that match. With the shortcut filter_in_join and WHERE seats >
// 100, a join stores all rows, but only the pairs that pass. After an edit to seats > 50, pairs are
// missing. The join can usually revise them: it compares its stored rows again after the start.
// Otherwise its state is given up, and a backfill may compute it.
//
// ../../doc.go defines "backfill" and "shortcut".

// A join that has skipped pairs either does not need them, or can form them from its stored rows.
const joinHasThePairsItNeeds decision.Rule = "JoinHasThePairsItNeeds"

// judgePairings applies that rule. When it gives a join up, it saves the transition so far in
// History.ApartFromPairs, for package recompute to fall back on. It runs last, so that this
// transition has passed all other rules.
func judgePairings(c *decision.Comparison) {
	for i, p := range c.Pairs {
		verdict := c.List[i]
		if !verdict.Continues() {
			continue
		}

		// p.Was.Skips describes the rows and pairs that the stored join has left out. needed lists
		// those that the new plan would not leave out too, such as the pairs that fail seats > 100.
		needed := diff.NeededSkips(p.Now, p.Was, p.Is)
		if join := joinToRevise(p, needed != nil); join != nil {
			revise(&c.List[i], join)
		} else if needed != nil {
			c.List[i].GiveUp(joinHasThePairsItNeeds, lacksSkipped, needed[0])
			c.List[i].History.ApartFromPairs = &verdict
		}
	}
}

// joinToRevise returns the new state of a join that is to revise its pairs, or nil. lacksPairs is
// true if the new pipeline may need pairs that the stored join has skipped.
func joinToRevise(p diff.Pair, lacksPairs bool) action.Reviser {
	// A revision can only add pairs of stored rows. Those are missing only if the join has itself
	// applied the condition of a filter downstream, which Pairs then holds.
	if !slices.ContainsFunc(p.Was.Skips, func(rows skip.Rows) bool { return rows.Pairs != "" }) {
		return nil
	}

	_, could := reviserOf(p, p.Before, p.Was)
	switch join, can := reviserOf(p, p.Now, p.Is); {
	// There is no revision in three cases. The stored join does not allow one (!could). Or pairs
	// are missing, but the new join has a sorted copy. Or no pair is missing now, and a later edit
	// could still revise the new join (can).
	case !could, p.Is.Copied && lacksPairs, can && !lacksPairs:
		return nil
	// The new join sorts by time, as it does for a window downstream. Such a window takes the added
	// pairs only from a backfill, so a join that a backfill can compute is left to that.
	case lacksPairs && p.Sorts(p.Now, p.Is) && join.Recomputable():
		return nil
	// Either pairs are missing, or this is the last chance to form them: after an edit that adds a
	// TTL, for example, the join can no longer revise.
	default:
		return join
	}
}

// reviserOf returns the state of the join o, which is a step of the plan b. It reports whether the
// pairs that o stores could be revised after an edit. They cannot if o sorts by time, because older
// results may then wait downstream of it. The state is returned even then, and is nil only if o is
// no join.
func reviserOf(p diff.Pair, b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) (action.Reviser, bool) {
	state, _ := blueprint.StateOf(p.Now.Verbs(), o) // it continues, so it is valid
	join, ok := state.(action.Reviser)
	return join, ok && join.Revisable() && !p.Sorts(b, o)
}

// revise adds the actions by which a join forms its pairs again: a migration that prepares its
// queue, and RevisePairs for the timers that do the work.
func revise(t *decision.Transition, join action.Reviser) {
	t.Do(action.Get[action.Migrate](t.Actions).After(join.RewindRecords), action.RevisePairs{Join: join})
	t.Changes[0].Fate = verb.Migrated
	t.Note("it compares its stored rows again")
}
