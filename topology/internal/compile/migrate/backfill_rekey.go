package migrate

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// If an edit changes the keys under which a lookup stores its table, the records of its stream enter it
// again. A scan provides the table, unless rows expire from it. The lookup's own rows then enter again too.

// rekeyer is the verb.State of a join; see package join for its methods.
type rekeyer interface {
	TakesKey() bool
	Unwrap(*record.Record) error
	StoredRows(verb.Entry) ([]record.Record, error)
	UnwrapRow(r *record.Record, inLanes bool) (place []byte, _ error)
}

// rekeyerOf returns nil unless an operator of now is a broadcast lookup of a topic.
func rekeyerOf(now *blueprint.Blueprint, name string) rekeyer {
	if o := cmp.Or(blueprint.GraphOf(now), &dag.Graph{}).Operator(name); o != nil {
		if join, ok := o.Compiled.State.(rekeyer); ok && join.TakesKey() {
			return join
		}
	}
	return nil
}

// needsOwnRows reports whether o is a lookup that only gets another key, and may have rows that a scan of
// its table would miss.
func (p *backfillPlanner) needsOwnRows(o *dag.OperatorNode, table string) bool {
	t := transitionTo(p.list, o.Name)
	if t.apartFromPairs == nil || rekeyerOf(p.now, o.Name) == nil || p.before.Backfill.Computes(t.From) {
		return false
	}
	return p.lacksExpired(table) || p.followsExpiry(p.now, table)
}

// losesOnlyHeld reports whether t is a broadcast lookup that can start empty without consent if it holds no record.
func (p *backfillPlanner) losesOnlyHeld(t *Transition) bool {
	return rekeyerOf(p.now, t.To) != nil && !p.followsExpiry(p.before, t.From) &&
		!slices.Contains(p.before.Dropping, t.To)
}

// rekey lets a lookup that needs its own rows continue as a broadcast would.
func (p *backfillPlanner) rekey(o *dag.OperatorNode) {
	t := transitionTo(p.list, o.Name)
	again := p.newReentry(o, t)
	again.withTable = true

	*t = *t.apartFromPairs
	t.migrate, t.reentry, t.Changes = dropEntries, again, slices.Clone(t.Changes)
	t.Changes[0].Fate = verb.Migrated
	t.note("its stored rows get their new lookup keys")
}

// reenterStream describes the records that a computed lookup holds under keys which its table will not get.
func (p *backfillPlanner) reenterStream(o *dag.OperatorNode, t *Transition) *reentry {
	again := p.newReentry(o, t)
	if again.join == nil || p.lacksPruned(p.before.Operator(t.From), p.now.Operator(t.To), verb.Left) {
		again.obstacle = misread
	} else if columns := again.columns[verb.Left]; columns != nil {
		if i := slices.IndexFunc(columns.Added, o.NeededColumns(verb.Left).Has); i >= 0 {
			again.obstacle = lacks(namesOf(p.before, p.now).Terms(o.Name).Column(columns.Added[i]))
		}
	}
	return again
}

func (p *backfillPlanner) newReentry(o *dag.OperatorNode, t *Transition) *reentry {
	again := new(reentry)
	again.join, _ = o.Compiled.State.(rekeyer)
	again.scattered = slices.ContainsFunc(p.before.Operator(t.From).Skips, scatters)
	if verdict := t.apartFromPairs; verdict != nil {
		copy(again.columns[:], verdict.inputs)
	}
	return again
}

func scatters(rows skip.Rows) bool { return rows.Copies != nil && !rows.InLanes }
