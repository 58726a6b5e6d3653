package stored

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/formats/keywiring"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// This file compares a pipeline with the one that stored a checkpoint or savepoint. The result is a
// transition for each operator, which says whether its state is kept, converted or dropped. A start
// is refused if state would be lost, unless a flag accepts that.

// Continuing returns s with the form of its graph that best fits the stored state. A SQL script can
// have several forms, for example with different join orders; see topology.GraphFor. Transitions
// needs these settings, and so does each function that takes its result.
func Continuing(s *settings.Settings, from State) *settings.Settings {
	graph := topology.GraphFor(s.Graph, from.Blueprint())
	if graph == s.Graph {
		return s
	}
	continuing := *s
	continuing.UseVariant(graph)
	return &continuing
}

// Transitions returns what happens to each operator when the pipeline of s continues from the
// stored state. An operator without entries loses nothing. A new table that would lack earlier
// rows has no stored state, and still counts as a loss.
func Transitions(s *settings.Settings, from State) ([]topology.Transition, error) {
	return transitions(s, from, false, nil)
}

// RebuildTransitions returns what happens to each operator of the state from which a rebuild
// replays. A rebuild often corrects a formula, as from SUM(a) to SUM(a - b). SQL names an aggregate
// without an alias after its call, so that looks like a new field. Unlike Transitions, this function
// may then let the corrected aggregate continue with the stored value of the old one.
func RebuildTransitions(s *settings.Settings, from State) ([]topology.Transition, error) {
	return transitions(s, from, true, nil)
}

// transitions compares the stored blueprint with the pipeline. It first adds to the blueprint what
// the job graph does not show: the sources that have offsets, their progress in event time, and the
// in-flight records. Dropping the state of one step can change what happens to others, so it repeats
// the comparison until no further step is given up. Finally it adds advice to the losses. sample may
// be nil.
func transitions(s *settings.Settings, from State, rebuilding bool, sample starSampler) ([]topology.Transition, error) {
	s = consented(s, from)
	before, err := topology.ParseBlueprint(from.Blueprint())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", from, err)
	}
	for _, p := range from.Offsets() {
		before.NoteOffsets(subscription.SourceOf(p.Source))
	}
	before.NoteClocks(from.Offsets())
	before.NoteInFlight(inFlightOf(from)...)
	before.SampleStar = sample
	// Saved tells the comparison that a rebuild replays from this state. Recreated names the output
	// topics that were deleted and created again, and so have none of the earlier results.
	before.Saved, before.Recreated = rebuilding, s.Restore.Recreated
	list := compare(s, from, before)
	// declineConversions notes in before which steps --drop-state gives up, and reports whether it has
	// found a further one.
	for declineConversions(flagsFor(s, list), before, list) {
		list = compare(s, from, before)
	}
	explainDrops(s, from, before, list)
	topology.AdviseDrops(list, func(step string) string {
		return consent.Value(soleDropName(s, list, step), EditOf(s, from))
	})
	return list, nil
}

// compare tells what becomes of each stored operator in the new pipeline. An operator without
// entries has nothing to lose. For such an operator, compare clears the losses, the warnings about
// fields, and the marks that stored rows lack a field (Nulls).
func compare(s *settings.Settings, from State, before *topology.Blueprint) []topology.Transition {
	// --same-keys declares that an operator's new key expression yields the same keys as the old
	// one. The flag may name the operator, or its view in a SQL script.
	same := func(operator string) bool {
		view := topology.ScriptNames(s.Graph).View(operator)
		return slices.Contains(s.Restore.SameKeys, operator) || slices.Contains(s.Restore.SameKeys, view)
	}
	list := topology.Compare(before, s.Graph.Blueprint(), same)
	for at := range list {
		t := &list[at]
		empty := !topology.HasEntries(t, from.Holds)
		t.Changes = slices.DeleteFunc(t.Changes, func(c topology.Change) bool {
			return c.Warning && c.Field != "" && empty
		})
		for i := range t.Changes {
			// A step without a stored predecessor (From is "") never has entries, so its loss still
			// counts. An example is a new table that would lack earlier rows. The former keys of a topic
			// come from another step, so they count too.
			if t.Changes[i].Loses && !t.Changes[i].FormerKeys && t.From != "" && empty {
				t.Changes[i].Loses = false
				t.Changes[i].Reason += "; nothing is lost, because the operator has no entries"
			}
			if t.Changes[i].Nulls && empty {
				t.Changes[i].Nulls, t.Changes[i].Partial = false, false
				t.Changes[i].Reason = "no stored row lacks this field, because the operator has no entries"
			}
		}
	}
	return list
}

// CheckLoss returns a *failure.StateLossError if list drops state that --drop-state does not name.
// The name of an operator or source covers its stages, such as totals.order. CheckLoss logs the
// state that is dropped on request. If no state is lost, it returns the result of checkKeys.
func CheckLoss(s *settings.Settings, from State, list []topology.Transition) error {
	flags := flagsFor(consented(s, from), list)
	loss := failure.NewStateLoss(from.String(), topology.ComparedNames(s.Graph, list))
	for _, t := range list {
		lost := t.Losses()
		if len(lost) == 0 {
			continue
		}
		if drops(flags.DropState, &t) {
			for _, c := range lost {
				s.Logger.Warn("dropping state because of --drop-state", "what", c.String(), "from", from.String())
			}
			continue
		}
		failure.AddLoss(loss, &t, dropName(s, list, t.Name()))
	}
	if len(loss.Operators) > 0 {
		loss.Edit = EditOf(s, from)
		return loss
	}
	return checkKeys(s, from)
}

// checkKeys returns a *failure.PlanError if the rows in an upsert topic would lose their keys.
func checkKeys(s *settings.Settings, from State) error {
	if err := keywiring.Check(from.Blueprint(), []byte(s.Graph.Blueprint().Text()), s.Restore.Recreated); err != nil {
		return &failure.PlanError{Cause: err}
	}
	return nil
}

// CheckNulls returns a *failure.NullsError if the pipeline reads a field that stored rows lack, and
// --accept-nulls does not name their operator. It logs the fields that are accepted.
func CheckNulls(s *settings.Settings, from State, list []topology.Transition) error {
	flags := flagsFor(consented(s, from), list)
	refusal := failure.NewNulls(from.String(), s.Graph)
	for _, t := range list {
		for _, c := range t.Nulls() {
			if covers(flags.AcceptNulls, t.Name()) {
				s.Logger.Warn("reading null from stored rows because of --accept-nulls", "what", c.String(), "from", from.String())
			} else {
				refusal.Changes = append(refusal.Changes, c)
			}
		}
	}
	if len(refusal.Changes) > 0 {
		refusal.Edit = EditOf(s, from)
		return refusal
	}
	return nil
}

// LateHistory returns a warning for each added source or topic whose earlier records will be late,
// because the job's watermark has already passed them.
func LateHistory(s *settings.Settings, from State, list []topology.Transition) []topology.Change {
	before, err := topology.ParseBlueprint(from.Blueprint())
	if err != nil {
		return nil // Transitions reports the error
	}
	return s.Graph.LateHistory(before, list, from.Offsets())
}

// CheckAssumedWaiting is for a comparison that reads no entries. It returns the refusal of an edit
// that moves a reader around a step in which records nearly always wait, if that step has entries.
func CheckAssumedWaiting(s *settings.Settings, from State, list []topology.Transition) error {
	for i := range list {
		if err := topology.RefuseUsualWaiting(&list[i]); err != nil && topology.HasEntries(&list[i], from.Holds) {
			return InScript(s, EditOf(s, from), list, err)
		}
	}
	return nil
}

// Fits reports whether the pipeline of s can keep all of the stored state, without the help of
// --drop-state or --accept-nulls.
func Fits(s *settings.Settings, from State) bool {
	strict := *Continuing(s, from)
	strict.Restore.DropState, strict.Restore.AcceptNulls = nil, nil
	list, err := Transitions(&strict, from)
	return err == nil && CheckLoss(&strict, from, list) == nil && CheckNulls(&strict, from, list) == nil
}
