package migrate

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/convert"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// Compare returns one Transition for each step. It serves two callers. weir plan prints its
// Changes, such as "total: migrated, the state of each key is migrated". The restore carries out
// its actions, which stay unexported so that they can change between releases.
//
// ../doc.go defines "backfill".

// Transition is what becomes of one operator. It is the public form of decision.Transition, so each
// release must keep its exported fields and methods.
type Transition struct {
	// From is the operator's name in the checkpoint, or "" for a new operator. To is its name in
	// the pipeline, or "" for a removed one.
	From, To string
	// Changes has an entry for the operator, and one for each field that is not kept unchanged.
	Changes []decision.Change
	// Migration migrates the state of an aggregate, and is nil if that stays as it is. Converter
	// does the same for every verb.
	Migration func() *aggregate.Migration
	// Empty is true if none of the state can continue, and KeyChanged if the key is the reason.
	Empty, KeyChanged bool
	// Resuming is set for a table that starts empty although its input is not read again. It names
	// the sources and the operators upstream of the table that continue, and so do not send their
	// earlier records again. If the user renamed them, they would start afresh and fill the table.
	Resuming []string
	// Remedy, if set, says how to avoid the losses of this operator.
	Remedy string

	// actions, checkpoint and droppedWith are the fields of decision.Transition with those names:
	// the instructions for the restore, where it finds the stored entries, and the further names
	// for which --drop-state covers the losses.
	actions     action.List
	checkpoint  decision.Checkpoint
	droppedWith []string
}

// publish copies a decision into its public form. It omits the field History.
func publish(t *decision.Transition) Transition {
	return Transition{
		From: t.From, To: t.To, Changes: t.Changes, Migration: t.Migration,
		Empty: t.Empty, KeyChanged: t.KeyChanged, Resuming: t.Resuming, Remedy: t.Remedy,
		actions: t.Actions, checkpoint: t.Checkpoint, droppedWith: t.DroppedWith,
	}
}

// Decision returns a copy of t for the packages that carry out its actions. Both share the elements
// of Changes.
func Decision(t *Transition) *decision.Transition {
	return &decision.Transition{
		From: t.From, To: t.To, Changes: t.Changes, Migration: t.Migration,
		Empty: t.Empty, KeyChanged: t.KeyChanged, Resuming: t.Resuming, Remedy: t.Remedy,
		Actions: t.actions, Checkpoint: t.checkpoint, DroppedWith: t.droppedWith,
	}
}

// Decisions returns the internal form of each transition in a list.
func Decisions(list []Transition) decision.List {
	all := make(decision.List, len(list))
	for i := range list {
		all[i] = *Decision(&list[i])
	}
	return all
}

// Name returns the operator's current name, or its stored name if it was removed.
func (t *Transition) Name() string { return Decision(t).Name() }

// Losses returns the changes that discard state.
func (t *Transition) Losses() []decision.Change { return Decision(t).Losses() }

// Nulls returns the changes by which the pipeline reads null from stored rows.
func (t *Transition) Nulls() []decision.Change { return Decision(t).Nulls() }

// MixesPeriods reports whether an added aggregate would lack records that the entries of t stand for.
func (t *Transition) MixesPeriods() bool { return Decision(t).MixesPeriods() }

// ChecksValues reports whether the restore checks the stored entries, and fails for one that does
// not fit. Examples are a value that exceeds its new type, and a row that a new primary_key would
// give another key.
func (t *Transition) ChecksValues() bool { return action.Has[action.CheckValues](t.actions) }

// MayRefuse reports whether the restore may still refuse the edit because of an entry that it
// finds. Compare reads no entries, and so cannot tell that in advance.
func (t *Transition) MayRefuse() bool { return t.actions.MayRefuse() }

// Rewrites reports whether the stored entries must pass through a Converter even if the number of
// key groups stays the same.
func (t *Transition) Rewrites() bool { return convert.Rewrites(Decision(t)) }

// Converter returns the converter of the operator's stored entries. from and to are the stored and
// the new number of key groups. stored is the time of the checkpoint, and now is the current time.
func (t *Transition) Converter(from, to int, stored, now time.Time) *convert.Converter {
	return convert.New(Decision(t), from, to, stored, now)
}

// Forwards reports whether the restore must turn the waiting records of t into in-flight records,
// with inflight.Forward.
func Forwards(t *Transition) bool { return t.actions.Forwards() }

// BackfillOf returns the backfill that the result of Compare requires, or nil.
func BackfillOf(list []Transition) *backfill.Work { return Decisions(list).Backfill() }

// FormerRowsIn returns the records of each step that wait for a topic which p no longer writes.
// inflight.Forward fails for them, unless they are discarded or p gets the topic as a former
// output, which is a topic that the plan writes only to deliver such records.
//
// For example, an edit removes a query with ORDER BY while its last results wait for the watermark.
func FormerRowsIn(p *physical.Plan, list []Transition) (found []*action.FormerRows) {
	for i := range list {
		f := action.Get[*action.Forward](list[i].actions)
		writes := func(o physical.Output) bool { return o.Topic == f.Topic }
		if f != nil && !slices.ContainsFunc(p.Outputs, writes) {
			found = append(found, f.ToFormerTopic(&list[i].actions))
		}
	}
	return found
}
