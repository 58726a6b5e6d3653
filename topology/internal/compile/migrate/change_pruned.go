package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// prunedRecords objects to stored records that may lack a column which the pipeline needs.
func prunedRecords(p operatorPair, t *Transition) string {
	if p.queuesOnlyBacklog() {
		return ""
	}
	was, is := withShortcutFields(*p.was, *p.is, p.now)
	if need := describeNeed(was, amongStoredColumns(*is, t.inputs), p.terms()); need != "" {
		return fmt.Sprintf("optimizer.prune_state has removed the unread fields of its stored records, and it now needs %s; "+
			"undo that change to keep the state", need)
	}
	return ""
}

// withShortcutFields returns a stored step and its successor in now. If a shortcut has pruned the stored
// step, Kept of both has the fields of that shortcut.
func withShortcutFields(
	was, is blueprint.OperatorBlueprint, now *blueprint.Blueprint,
) (stored, successor *blueprint.OperatorBlueprint) {
	stored, successor = &was, &is
	if was.Pruned == nil {
		return stored, successor
	}

	stored.Kept = was.Pruned
	if s := offered(now).Pruning(is.Name); s != nil {
		successor.Kept = s.Fields
	} else if is.Pruned != nil {
		successor.Kept = is.Pruned
	}
	return stored, successor
}

// amongStoredColumns limits Kept to the columns that converted rows take from the stored rows.
// Pruning has lost nothing of an added column, and a removed column is not needed.
func amongStoredColumns(is blueprint.OperatorBlueprint, inputs []*keyed.Reshaping) *blueprint.OperatorBlueprint {
	kept := make([][]string, max(len(is.Kept), len(inputs)))
	copy(kept, is.Kept)
	for side, in := range inputs {
		if !in.Changes() {
			continue
		}
		names := []string{}
		for _, column := range in.To.Columns {
			name := column[0]
			if (kept[side] == nil || slices.Contains(kept[side], name)) && !slices.Contains(in.Added, name) {
				names = append(names, in.StoredName(name))
			}
		}
		kept[side] = names
	}
	is.Kept = kept
	return &is
}

// prunedNeed describes what is needs and the records of was may lack. It returns "" for nothing.
func prunedNeed(was, is *blueprint.OperatorBlueprint) string {
	return describeNeed(was, is, scriptnames.Terms{})
}

// describeNeed is prunedNeed with the given words for the fields.
func describeNeed(was, is *blueprint.OperatorBlueprint, terms scriptnames.Terms) string {
	var missing []string
	for i, kept := range was.Kept {
		if kept == nil {
			continue
		}
		if i >= len(is.Kept) || is.Kept[i] == nil {
			return "whole records, as it does if it uses all their fields, " +
				"with a topic for dead letters or late records, or without that setting"
		}
		for _, name := range is.Kept[i] {
			if !slices.Contains(kept, name) {
				missing = append(missing, terms.Column(name))
			}
		}
	}
	return strings.Join(missing, ", ")
}

// prunedInFlight reports whether the in-flight records for an operator may lack a column that is now
// needed. They may have been pruned for that operator or for one upstream.
func prunedInFlight(before, now *blueprint.Blueprint, operator string) bool {
	return slices.ContainsFunc(before.Operators, func(was blueprint.OperatorBlueprint) bool {
		if was.Kept == nil && was.Pruned == nil || !blueprint.Reaches(before, stepname.Owner(was.Name), []string{operator}) {
			return false
		}
		return !slices.ContainsFunc(now.Operators, func(is blueprint.OperatorBlueprint) bool {
			continues := is.Name == was.Name || is.Previously == was.Name
			return continues && prunedNeed(withShortcutFields(was, is, now)) == ""
		})
	})
}
