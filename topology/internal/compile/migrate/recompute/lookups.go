package recompute

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// The optimizer's rule key_lookup stores the table of a broadcast lookup under the columns of its
// ON condition. The stream records that wait in the lookup have such keys too. An edit from ON shop
// = code to ON branch = city makes all those keys wrong. Package rules, which judges the edit
// before this package does, therefore marks the lookup's state as lost.
//
// This file avoids that loss. The waiting records reenter: the restore passes them through the new
// key step; see ../inflight/forward_lookup.go. The table comes back in one of two ways:
//
//	from a scan                 normally; see reenterStream
//	from the lookup's own copy  if rows expire from the table, so a scan may lack some; see rekey
//
// History.ApartFromPairs is the lookup's transition as it was before package rules marked the state
// as lost. It is set only if the stored records have passed all other rules. inspect.RekeyerOf
// returns the code that turns a lookup's state back into input records, and is nil for all but
// broadcast lookups.
//
// ../../doc.go defines "shortcut".

// needsOwnRows reports whether o is a lookup that only gets another key, and may have rows that a
// scan of its table would miss. During an unfinished backfill of o, its own rows are incomplete,
// and cannot be used.
func (p *planner) needsOwnRows(o *dag.OperatorNode, table string) bool {
	t := p.list.To(o.Name)
	if t.History.ApartFromPairs == nil || inspect.RekeyerOf(p.now, o.Name) == nil || p.before.Backfill.Computes(t.From) {
		return false
	}
	return p.lacksExpired(table) || p.followsExpiry(p.now, table)
}

// losesOnlyHeld reports whether t is or was a broadcast lookup that would lose only its waiting
// records by starting empty. Usually no record waits, so the edit is accepted, and the restore
// fails if it finds one.
//
// It is false if rows of the table may have expired, because the scan would lack them. It is also
// false with --drop-state (Dropping), where the start must not fail.
func (p *planner) losesOnlyHeld(t *decision.Transition) bool {
	broadcasts := inspect.RekeyerOf(p.now, t.To) != nil || inspect.WasBroadcastLookup(p.now, p.before.Operator(t.From))
	return broadcasts && !p.followsExpiry(p.before, t.From) && !slices.Contains(p.before.Dropping, t.To)
}

// rekey lets a lookup keep the state that package rules has marked as lost. Its own rows and its
// waiting records enter it again, with new keys. WithTable asks for the rows. DropEntries removes
// the entries under the old keys, after the restore has read them. History.Broken, the list of
// rules that the edit breaks, is kept although the loss is avoided.
func (p *planner) rekey(o *dag.OperatorNode) {
	t := p.list.To(o.Name)
	again := p.newReentry(o, t)
	again.WithTable = true

	broken := t.History.Broken
	*t = *t.History.ApartFromPairs
	t.History.Broken = broken
	t.Do(action.DropEntries(), again)
	t.Changes = slices.Clone(t.Changes)
	t.Changes[0].Fate = verb.Migrated
	t.Note("its stored rows get their new lookup keys")
}

// reenterStream returns the action that gives new keys to the records that wait in a computed
// lookup. They cannot continue if o has no way to turn them back into input records (Join is nil),
// or if they may lack a column that is now read. The action then has an obstacle, and the restore
// fails if it finds such a record.
func (p *planner) reenterStream(o *dag.OperatorNode, t *decision.Transition) *action.Reenter {
	again := p.newReentry(o, t)
	if again.Join == nil || p.lacksPruned(p.before.Operator(t.From), p.now.Operator(t.To), verb.Left) {
		again.Obstacle = action.Misread
	} else if columns := again.Columns[verb.Left]; columns != nil {
		if i := slices.IndexFunc(columns.Added, o.NeededColumns(verb.Left).Has); i >= 0 {
			again.Obstacle = action.Lacks(diff.NamesOf(p.before, p.now).Terms(o.Name).Column(columns.Added[i]))
		}
	}
	return again
}

// newReentry returns the action that passes the stored records of the lookup o through its new key
// steps. The conversions of their columns come from the transition before the loss, if there is
// one.
//
// Scattered is set if the stored stream was routed by its lookup key. Records with the same Kafka
// key may then wait under different lookup keys, so the restore must order them by offset.
func (p *planner) newReentry(o *dag.OperatorNode, t *decision.Transition) *action.Reenter {
	again := new(action.Reenter)
	again.Join, _ = o.Compiled.State.(inspect.Rekeyer)
	again.Scattered = slices.ContainsFunc(p.before.Operator(t.From).Skips, scatters)
	if verdict := t.History.ApartFromPairs; verdict != nil {
		copy(again.Columns[:], verdict.Inputs())
	}
	return again
}

// scatters reports whether a stored shortcut has routed the stream by its lookup key, which loses
// its order. Copies is set by key_lookup. With InLanes, the records have stayed in the lanes of
// their own keys.
func scatters(rows skip.Rows) bool { return rows.Copies != nil && !rows.InLanes }
