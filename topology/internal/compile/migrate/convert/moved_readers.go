package convert

import (
	"cmp"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// A sink reads deduplicated orders, and an edit lets it read the orders directly. The orders that
// wait in the deduplication would never reach it. ../waiting/rewired.go finds such edits. This file
// looks whether a record does wait, because the edit is sound otherwise.

// refuseMovedReader carries out action.RefuseWaiting. specs describes the parts of the step's state.
func refuseMovedReader(t *decision.Transition, specs []verb.TableSpec, walk Walk) error {
	a := action.Get[*action.RefuseWaiting](t.Actions)
	if a == nil {
		return nil
	}

	refusal := RefuseUsualWaiting(t)
	premature := PrematureError{Operator: stepname.Owner(t.To), Obstacle: a.Effect, Loss: effectOfFlag(a)}
	if refusal == nil {
		refusal = premature
	}
	err := walk(t.Source(), func(e verb.Entry) error {
		waits, err := hasWaiting(a, specs, e)
		if waits {
			return refusal
		}
		return err
	})
	if err == nil && a.InFlight {
		return premature
	}
	return err
}

// hasWaiting reports whether a stored entry stands for a waiting record. An entry of a whole key
// group, such as a clock, does not.
func hasWaiting(a *action.RefuseWaiting, specs []verb.TableSpec, e verb.Entry) (waits bool, err error) {
	records, err := keyed.CountWaiting(e)
	if err != nil || records > 0 || e.Table == keyed.QueueTable().Name {
		return records > 0, err
	}
	spec := tables.Find(specs, e.Table)
	return a.InState && (spec == nil || spec.Keys != verb.GroupKey), nil
}

// RefuseUsualWaiting returns the error with which a restore fails if records wait in the step of t,
// and a reader would miss or repeat them. It returns nil if records seldom wait there.
func RefuseUsualWaiting(t *decision.Transition) error {
	a := action.Get[*action.RefuseWaiting](t.Actions)
	if a == nil || a.Remedy == "" {
		return nil
	}
	return MovedReaderError{operator: stepname.Owner(t.To), effect: a.Effect, remedy: a.Remedy, loss: effectOfFlag(a)}
}

// effectOfFlag returns the effect of --drop-state on such an edit.
func effectOfFlag(a *action.RefuseWaiting) string {
	if a.Converts {
		return "accepts that, but can also drop the stored values that this edit renames or converts; " +
			"to keep those, deploy that change first, and move the reader in a second deployment"
	}
	return "accepts that, and keeps the stored state"
}

// MovedReaderError means that an edit makes a reader miss or repeat the records that wait in an
// operator. A graceful stop does not avoid it.
type MovedReaderError struct {
	operator, effect, remedy string
	// loss is the effect of --drop-state.
	loss string
	// words has the script's names for operator.
	words scriptnames.StepWords
}

// Error implements error.
func (e MovedReaderError) Error() string {
	return "records are waiting in " + cmp.Or(e.words.Subject, e.operator) + ", and " + e.effect + "; " + e.remedy +
		"; or run weir rebuild, with a new topic for any appended results; or pass --drop-state, which " + e.loss
}

// Option returns the option of weir run that accepts the edit.
func (e MovedReaderError) Option() string {
	return "--drop-state=" + cmp.Or(e.words.DropName, e.operator)
}

// Step implements scriptnames.Refusal.
func (e MovedReaderError) Step() string { return e.operator }

// Worded implements scriptnames.Refusal.
func (e MovedReaderError) Worded(words scriptnames.StepWords) error {
	e.words = words
	return e
}

// OperatorDecides marks an error that a restart would repeat.
func (MovedReaderError) OperatorDecides() bool { return true }
