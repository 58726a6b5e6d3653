package migrate

import (
	"slices"
	"time"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// reviser is the verb.State of a join that can form its pairs again from the rows that it has stored.
type reviser interface {
	recomputer
	// Revisable reports whether those rows suffice.
	Revisable() bool
	// RewindRecords returns the migration that prepares the stored queue.
	RewindRecords() verb.Migration
	// WakeToRevise sets the timers that do the work. It gets each entry.
	WakeToRevise(e verb.Entry, timers keyed.TimerWriter) error
}

// judgePairings handles each join that would continue, but needs other pairs. It follows all objections,
// so that a backfill can rely on Transition.apartFromPairs.
func (c *comparison) judgePairings() {
	for i, p := range c.pairs {
		verdict := c.list[i]
		if !verdict.continues {
			continue
		}

		needed := neededSkips(p.now, p.was, p.is)
		if join := p.joinToRevise(needed != nil); join != nil {
			c.list[i].revise(join)
		} else if needed != nil {
			c.list[i].giveUp(lacksSkipped, needed[0])
			c.list[i].apartFromPairs = &verdict
		}
	}
}

// joinToRevise returns nil unless p is a join that is to revise its pairs. A join that loses that ability
// uses it a last time, and so completes its pairs for any later edit.
func (p operatorPair) joinToRevise(lacksPairs bool) reviser {
	if !slices.ContainsFunc(p.was.Skips, func(rows skip.Rows) bool { return rows.Pairs != "" }) {
		return nil
	}

	_, could := p.reviserOf(p.before, p.was)
	switch join, can := p.reviserOf(p.now, p.is); {
	case !could, p.is.Copied && lacksPairs, can && !lacksPairs:
		return nil
	case lacksPairs && p.sorts(p.now, p.is) && join.Recomputable(): // a window takes new rows only from a backfill
		return nil
	default:
		return join
	}
}

// reviserOf also reports whether an edit of b can revise the pairs of o. It cannot if o sorts by time,
// because older results may then wait behind it.
func (p operatorPair) reviserOf(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) (reviser, bool) {
	state, _ := blueprint.StateOf(blueprint.VerbsOf(p.now), o) // it continues, so it is valid
	join, ok := state.(reviser)
	return join, ok && join.Revisable() && !p.sorts(b, o)
}

// sorts reports whether records wait for the watermark in a step of b, or in its sorted copy.
func (p operatorPair) sorts(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return o.Copied || !o.Step.Arrival && waitingIn(blueprint.VerbsOf(p.now), b, o.Name) != ordering.Never
}

func (t *Transition) revise(join reviser) {
	rest := t.migrate
	t.migrate = func(stored, now time.Time) verb.Migration {
		if rest == nil {
			return join.RewindRecords()
		}
		return migration.Chain(join.RewindRecords(), rest(stored, now))
	}
	t.reviser, t.Changes[0].Fate = join, verb.Migrated
	t.note("it compares its stored rows again")
}

// wakeToRevise adds the timers of a revision to the queue of t, if it has a reviser.
func wakeToRevise(t *Transition, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	if t.reviser == nil {
		return nil
	}

	timers := keyed.NewTimerWriter(c.to, c.mergeIntoQueue(emit))
	if err := walk(t.source(), func(e verb.Entry) error { return t.reviser.WakeToRevise(e, timers) }); err != nil {
		return err
	}
	return timers.Finish()
}
