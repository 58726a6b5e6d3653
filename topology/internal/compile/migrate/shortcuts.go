package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
)

// A blueprint describes each operator as if it had no shortcut, so all other rules judge it that way.

// offered returns the shortcuts of the graph of b.
func offered(b *blueprint.Blueprint) dag.Shortcuts {
	return cmp.Or(blueprint.GraphOf(b), &dag.Graph{}).Shortcuts
}

// skippedRows objects to the state of a join that has skipped rows which it may now need.
func skippedRows(p operatorPair, _ *Transition) string {
	needed := neededSkips(p.now, p.was, p.is)
	if i := slices.IndexFunc(needed, (*skip.Rows).OfInput); i >= 0 {
		return fmt.Sprintf("with optimizer.prune_state, "+lacksSkipped, needed[i])
	}
	return ""
}

const lacksSkipped = "it has not stored %s, and may now need them; undo that change to keep the state"

// neededSkips returns the rows that was has skipped and that is may need.
func neededSkips(now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) (needed []*skip.Rows) {
	for _, rows := range was.Skips {
		same := func(s *dag.Shortcut) bool { return s.Operator == is.Name && s.Skips.Equal(rows) }
		if !slices.ContainsFunc(offered(now), same) && !slices.ContainsFunc(is.Skips, rows.Equal) {
			needed = append(needed, &rows)
		}
	}
	return needed
}

// continueShortcuts notes the stored shortcuts that go on. An operator that can no longer share the
// state of another gets a copy of it.
func continueShortcuts(before, now *blueprint.Blueprint, list []Transition) {
	var kept dag.Shortcuts
	for _, s := range offered(now) {
		t := cmp.Or(continuedStep(list, s.Operator), holdingLookup(list, s))
		if t == nil || pairsAnew(list, s) {
			continue
		}

		shares := s.SameAs != "" && kept.Allow(s) && staysShared(before, list, s)
		if shares || hasOmitted(before.Operator(t.From), s) {
			kept = append(kept, s)
			t.shortcuts = append(t.shortcuts, s.ID())
		}
	}

	for i := range list {
		t := &list[i]
		was, owner := before.Operator(t.From), stepname.Owner(t.To)

		switch {
		case was == nil || was.SameAs == "" || t.To == "":
		case kept.RunsAs(owner) != owner:
			t.note("it shares the state of " + namesOf(before, now).Step(kept.RunsAs(owner)))
		case t.continues:
			t.storedAs, t.shared = was.SameAs, true
			t.note("it gets its own copy of the state of " + namesOf(before, now).Step(was.SameAs))
		default:
			t.storedAs = was.SameAs
		}
	}
}

// hasOmitted reports whether a stored step lacks the rows or the fields that s omits.
func hasOmitted(was *blueprint.OperatorBlueprint, s *dag.Shortcut) bool {
	return s.Fields != nil && was.Pruned != nil || s.RowsOf != "" && was.Bypassed ||
		slices.ContainsFunc(was.Skips, s.Skips.Equal)
}

// pairsAnew reports whether s concerns only the pairs of a join, and those are formed again.
func pairsAnew(list []Transition, s *dag.Shortcut) bool {
	t := continuedStep(list, s.Operator)
	return s.Pairing != nil && t != nil && (t.stream != nil || t.reviser != nil || t.reentry != nil)
}

// holdingLookup returns the transition of a computed lookup whose held records depend on whether it
// takes s, or nil.
func holdingLookup(list []Transition, s *dag.Shortcut) *Transition {
	i := slices.IndexFunc(list, func(t Transition) bool { return t.To == s.Operator && t.keepsHeld })
	if i < 0 || s.Pairing == nil {
		return nil
	}
	return &list[i]
}

// continuedStep returns the transition of a step that takes over stored state, or nil.
func continuedStep(list []Transition, step string) *Transition {
	if i := slices.IndexFunc(list, func(t Transition) bool { return t.To == step && t.continues }); i >= 0 {
		return &list[i]
	}
	return nil
}

// staysShared reports whether all steps of both operators of s continue with the same stored entries.
func staysShared(before *blueprint.Blueprint, list []Transition, s *dag.Shortcut) bool {
	return !slices.ContainsFunc(list, func(t Transition) bool {
		if stepname.Owner(t.To) != s.Operator {
			return false
		}

		other := continuedStep(list, s.SameAs+strings.TrimPrefix(t.To, s.Operator))
		return !t.continues || other == nil || before.Operator(t.From).SameAs != other.From ||
			t.rewritesForEdit() || other.rewritesForEdit()
	})
}

// rewritesForEdit is Rewrites without the conversion from an earlier form, which is the same for all
// operators that share the entries.
func (t *Transition) rewritesForEdit() bool {
	edit := *t
	if t.onlyFormDiffers {
		edit.migrate = nil
	}
	return edit.Rewrites()
}

// StoredAs returns the step under whose name the checkpoint has the entries of t.
func StoredAs(t *Transition) string { return t.holders(t.source())[0] }

// holders returns the steps under whose names the checkpoint has the entries of a stored step.
func (t *Transition) holders(step string) []string {
	if table := t.omitted[step]; table != nil {
		return table.owner.holders(table.owner.source())
	}
	return t.ranked.holders(step)
}

// source returns the stored step whose entries t converts.
func (t *Transition) source() string { return cmp.Or(t.storedAs, t.From) }

// continuesShortcut reports whether an operator continues with a stored shortcut.
func continuesShortcut(list []Transition) bool {
	return slices.ContainsFunc(list, func(t Transition) bool { return t.shortcuts != nil })
}

// chooseShortcuts makes p take the stored shortcuts that go on. With mayStart, it also takes those of
// the operators that start empty.
func chooseShortcuts(p *physical.Plan, list []Transition, mayStart bool) {
	var stored []string
	hasState := map[string]bool{}
	for i := range list {
		stored = append(stored, list[i].shortcuts...)
	}
	for _, t := range continuing(list) {
		hasState[stepname.Owner(t.To)] = true
	}

	var taken dag.Shortcuts
	for _, s := range p.KeyRules().Graph.Shortcuts {
		empty := !hasState[stepname.Owner(s.Operator)] && !hasState[s.SameAs] || pairsAnew(list, s)
		starts := mayStart && !s.Off && empty && holdingLookup(list, s) == nil && !hindersBypass(list, s) && taken.Allow(s)
		if starts || slices.Contains(stored, s.ID()) || taken.Force(s) {
			taken = append(taken, s)
		}
	}
	p.TakeShortcuts(taken)
}

// InFlightToSharers returns the stored destinations of in-flight records, and adds the operators that
// have shared one of them and now run on their own.
func InFlightToSharers(list []Transition, destinations []string) []string {
	all := slices.Clone(destinations)
	for _, name := range destinations {
		partials, described, _ := strings.Cut(name, physical.StepPrefix)
		for _, t := range list {
			if takes, found := strings.CutPrefix(described, t.storedAs+" "); found && t.storedAs != "" {
				all = append(all, partials+physical.StepPrefix+t.From+" "+takes)
			}
		}
	}
	return all
}
