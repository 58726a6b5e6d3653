package stored

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/topology"
)

// Transitions returns what happens to each operator when the pipeline of s continues from the
// stored state. An operator without entries loses nothing. A new table that would lack earlier
// rows has no stored state, and still counts as a loss.
func Transitions(s *settings.Settings, from State) ([]topology.Transition, error) {
	before, err := topology.ParseBlueprint(from.Blueprint())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", from, err)
	}
	for _, p := range from.Offsets() {
		before.NoteOffsets(subscription.SourceOf(p.Source))
	}
	before.NoteClocks(from.Offsets())
	same := func(operator string) bool { return slices.Contains(s.Restore.SameKeys, operator) }
	list := topology.Compare(before, s.Graph.Blueprint(), same)
	for _, t := range list {
		for i := range t.Changes {
			if t.Changes[i].Loses && t.From != "" && !from.Holds(t.From) {
				t.Changes[i].Loses = false
				t.Changes[i].Reason += "; nothing is lost, because the operator has no entries"
			}
		}
	}
	return list, nil
}

// CheckLoss returns a *failure.StateLossError if list drops state that --drop-state does not name.
// The name of an operator or source covers its stages, such as totals.order. CheckLoss logs the
// state that is dropped on request.
func CheckLoss(s *settings.Settings, from State, list []topology.Transition) error {
	loss := &failure.StateLossError{From: from.String()}
	for _, t := range list {
		lost := t.Losses()
		if len(lost) == 0 {
			continue
		}
		owner := stepname.Owner(t.Name())
		if slices.Contains(s.Restore.DropState, t.Name()) || slices.Contains(s.Restore.DropState, owner) {
			for _, c := range lost {
				s.Logger.Warn("dropping state because of --drop-state", "what", c.String(), "from", from.String())
			}
			continue
		}
		failure.AddLoss(loss, &t)
	}
	if len(loss.Operators) > 0 {
		return loss
	}
	return nil
}

// LateHistory returns a change for each added source or topic whose earlier records will be late.
func LateHistory(s *settings.Settings, from State, list []topology.Transition) []topology.Change {
	before, err := topology.ParseBlueprint(from.Blueprint())
	if err != nil {
		return nil // Transitions reports the error
	}
	return s.Graph.LateHistory(before, list, from.Offsets())
}

// Rewired returns a warning for each reader that will miss or repeat records that wait in an operator.
func Rewired(s *settings.Settings, from State, list []topology.Transition) []topology.Change {
	before, err := topology.ParseBlueprint(from.Blueprint())
	if err != nil {
		return nil // Transitions reports the error
	}
	return s.Graph.Rewired(before, list, from.Holds)
}

// Fits reports whether the pipeline of s can keep all of the stored state.
func Fits(s *settings.Settings, from State) bool {
	strict := *s
	strict.Restore.DropState = nil
	list, err := Transitions(&strict, from)
	return err == nil && CheckLoss(&strict, from, list) == nil
}
