package decision

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// These methods add what the user reads about a step, from the harmless to the severe:
//
//	Report, Note  tell what happens, such as "its state is restored"
//	Warn          tells of a surprising result; the job still starts
//	MixPeriods    reports an aggregate without the earlier records; the job needs --accept-nulls
//	Lose          reports a loss of state; the job starts only with --drop-state
//	GiveUp        withdraws all earlier decisions, and reports the loss of the whole state
//
// ../../doc.go defines "backfill".

// Rule is the name of a condition that an edit must meet for stored state to continue whole.
type Rule string

// Computed is the fate of a reader that gets all stored rows of its tables in a backfill.
const Computed verb.Fate = "computed"

// NeedsStop is the note of a step whose restore can fail unless the job has stopped gracefully.
const NeedsStop = "stop the job gracefully before this change"

// Report adds a change that loses nothing.
func (t *Transition) Report(fate verb.Fate, reason string, args ...any) {
	t.Changes = append(t.Changes, Change{Operator: t.Name(), Fate: fate, Reason: fmt.Sprintf(reason, args...)})
}

// Note appends a remark to Changes[0], which is about the step as a whole and must exist.
func (t *Transition) Note(remark string) {
	t.Changes[0].Reason += "; " + remark
	t.History.Remarked = true
}

// Warn adds a warning about one field, or about the step if field is "".
func (t *Transition) Warn(field string, fate verb.Fate, reason string) {
	t.Changes = append(t.Changes, Change{Operator: t.To, Field: field, Fate: fate, Reason: reason, Warning: true})
}

// MixPeriods reports that the step's entries stand for records which an added aggregate will lack.
// The edit is refused without --accept-nulls, unless the step has no entries.
func (t *Transition) MixPeriods(rule Rule, field, reason string) {
	t.Break(rule, Change{Operator: t.Name(), Field: field, Fate: verb.New, Reason: reason, Nulls: true, Partial: true})
}

// MixesPeriods reports whether t has a change from MixPeriods.
func (t *Transition) MixesPeriods() bool {
	return slices.ContainsFunc(t.Changes, func(c Change) bool { return c.Partial })
}

// Break notes that the edit breaks a rule, and adds the changes that follow from that.
func (t *Transition) Break(rule Rule, changes ...Change) {
	t.History.Broken = append(slices.Clip(t.History.Broken), rule)
	t.Changes = append(t.Changes, changes...)
}

// Lose adds a loss of state, for which the edit is refused without --drop-state. The actions stay.
func (t *Transition) Lose(rule Rule, fate verb.Fate, reason string, args ...any) {
	t.Break(rule, Change{Operator: t.Name(), Fate: fate, Reason: fmt.Sprintf(reason, args...), Loses: true})
}

// GiveUp replaces all decisions about the step by the loss of its whole state.
func (t *Transition) GiveUp(rule Rule, reason string, args ...any) {
	t.StartEmpty()
	t.History.GivenUp = true
	t.Lose(rule, verb.Incompatible, reason, args...)
}

// Losses returns the changes that discard state.
func (t *Transition) Losses() []Change {
	return slices.DeleteFunc(slices.Clone(t.Changes), func(c Change) bool { return !c.Loses })
}

// Nulls returns the changes by which the pipeline reads null from stored rows.
func (t *Transition) Nulls() []Change {
	return slices.DeleteFunc(slices.Clone(t.Changes), func(c Change) bool { return !c.Nulls })
}

// EmptyFields returns the fields that have no value for the step's stored keys: new or incompatible
// fields of its state, such as an added sum, and the columns that its stored rows gain.
func (t *Transition) EmptyFields() (fields []string) {
	for _, c := range t.Changes {
		// A warning can have such a Fate too, but it only comments on its field.
		if c.Field != "" && !c.Warning && (c.Fate == verb.New || c.Fate == verb.Incompatible) {
			fields = append(fields, c.Field)
		}
	}
	for _, in := range t.Inputs() {
		fields = append(fields, in.Added...)
	}
	return fields
}
