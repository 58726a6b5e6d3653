package decision

import (
	"cmp"

	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// A transition has Changes for the user, and Actions for the restore. For an aggregate that was
// renamed from old to total, From is old, To is total, the change says "kept", and the actions
// include action.Continue. From is empty for a new step, and To for a removed one. Continues and
// the methods after it in this file are shorthands for reading the actions.
//
// ../../doc.go defines "backfill".

// Transition is what becomes of one step. Each phase of a comparison adds to it or replaces it.
type Transition struct {
	// From is the name of the stored step, or "" for a new one. To is that of the new step, or "".
	From, To string
	// Changes[0] is about the step as a whole.
	Changes []Change
	// Migration, if set, starts the migration of an aggregate's values.
	Migration func() *aggregate.Migration
	// Empty is true if the step's stored entries are discarded, and KeyChanged if the key is the
	// reason. Empty can be false for a new step, which has none.
	Empty, KeyChanged bool
	// Resuming is for a table that starts empty. It names the sources and operators upstream that
	// keep their offsets or their state. They will not send the table's rows again, so the table
	// lacks those rows.
	Resuming []string
	// Remedy tells the user how to avoid the losses.
	Remedy string

	// Actions tells the restore what to do, and Checkpoint where to find the stored entries.
	Actions    action.List
	Checkpoint Checkpoint
	// DroppedWith has the other names for which --drop-state covers the losses of the step.
	DroppedWith []string
	// History is for later phases of the same comparison.
	History History
}

// History tells how a Transition came about.
type History struct {
	// Broken lists the rules that the edit breaks, even if a later phase has avoided the loss.
	Broken []Rule
	// Remarked is true if the reason says more than "its state is restored", as after a rename.
	// Package explain then does not report the step as unchanged.
	Remarked bool
	// GivenUp is true after Transition.GiveUp, which replaces the first verdict on the step by a loss
	// with another cause. It affects only messages: the step gets no advice to keep its event time,
	// and a backfill that computes the step does not quote the reason of the loss.
	GivenUp bool
	// ApartFromPairs is for a join that has lost its state only because of how it matches left and
	// right rows (pairs). It is the transition that the join had before that loss. Suppose that an
	// edit changes only the ON of a broadcast lookup, which is a join that keeps copies of a whole
	// table. Its stored keys are then wrong, so its state is given up. This field shows package
	// recompute that the records are otherwise valid, and only need new keys.
	//
	// It is set for a join whose shortcut no longer fits, and for a broadcast lookup with an
	// unfinished backfill. It is nil otherwise.
	ApartFromPairs *Transition
}

// Name returns the step's current name, or its stored name if it was removed.
func (t *Transition) Name() string { return cmp.Or(t.To, t.From) }

// Do adds actions. Each replaces any earlier action of its type.
func (t *Transition) Do(actions ...action.Action) {
	for _, a := range actions {
		t.Actions = t.Actions.With(a)
	}
}

// DoAlso adds an action of a type that a step can have several times.
func (t *Transition) DoAlso(a action.Action) { t.Actions = t.Actions.Plus(a) }

// Replace resets t to the given actions. Only From, To and the list of broken rules stay.
func (t *Transition) Replace(actions ...action.Action) {
	*t = Transition{From: t.From, To: t.To, Actions: actions, History: History{Broken: t.History.Broken}}
}

// StartEmpty withdraws all changes and actions, and lets the step start without its entries.
func (t *Transition) StartEmpty(actions ...action.Action) {
	t.Replace(actions...)
	t.Empty = true
}

// Continues reports whether the step has action.Continue. That is not the opposite of Empty: a
// lookup that a backfill computes may keep only its queue, and is then neither continued nor Empty.
func (t *Transition) Continues() bool { return action.Has[action.Continue](t.Actions) }

// KeyForm returns the form of the stored keys of a step that continues.
func (t *Transition) KeyForm() int { return action.Get[action.Continue](t.Actions).KeyForm }

// Inputs returns the conversion of the stored rows of each input, or nil if they need none.
func (t *Transition) Inputs() []*keyed.Reshaping { return action.Get[action.Reshape](t.Actions).Inputs }

// RenamesColumns reports whether a column of a table gets the stored values of another one.
func (t *Transition) RenamesColumns() bool {
	return t.Inputs() != nil && len(t.Inputs()[0].Renamed) > 0
}

// ComputedAs returns the role of the step in a backfill that starts.
func (t *Transition) ComputedAs() action.ReaderKind {
	return action.Get[action.Recompute](t.Actions).As
}

// Marking returns how the stored rows of a table are marked for a scan.
func (t *Transition) Marking() stage.Marking { return action.Get[action.MarkRows](t.Actions).Marking }

// Waiting returns the conversion of the records that wait in the step itself, or nil.
func (t *Transition) Waiting() *action.WaitingRecords {
	return action.Get[action.ConvertWaiting](t.Actions).Records
}

// Inherited returns the Records of each action.InheritWaiting, such as those of a removed stage
// whose queue the step takes over.
func (t *Transition) Inherited() (all []*action.WaitingRecords) {
	for _, a := range action.All[action.InheritWaiting](t.Actions) {
		all = append(all, a.Records)
	}
	return all
}

// Source returns the stored step whose entries t converts. That is From, unless the step has shared
// the state of an equal step.
func (t *Transition) Source() string {
	return cmp.Or(action.Get[action.ReadFrom](t.Actions).Step, t.From)
}

// ChecksValues reports whether the restore checks the stored entries, and fails for one that does
// not fit. Examples are a value that exceeds its new type, and a row that a new primary_key would
// give another key.
func (t *Transition) ChecksValues() bool { return action.Has[action.CheckValues](t.Actions) }

// MayRefuse reports whether the restore may still refuse the edit because of an entry that it
// finds. A comparison reads no entries, and so cannot tell that in advance.
func (t *Transition) MayRefuse() bool { return t.Actions.MayRefuse() }
