package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A step and its sorted copy have one description, so all rules judge them together. The sorted copy
// is behind its original by the changes that wait in it. Each reader must therefore go on with the
// state of the one that it has read so far.

// copying tells how a change of the pipeline affects the sorted copy of a step.
type copying uint8

const (
	// sameCopying means that both pipelines have a copy, or neither has.
	sameCopying copying = iota
	// gainsCopy gives the stored state to the step and to its new copy.
	gainsCopy
	// losesCopy keeps only the state of the original, and becomesCopy only that of the copy.
	losesCopy
	becomesCopy
)

// copyingOf compares the two ends of t.
func copyingOf(before, now *blueprint.Blueprint, t *Transition) copying {
	switch was, is := before.Operator(t.From), now.Operator(t.To); {
	case was == nil || is == nil || was.Copied == is.Copied:
		return sameCopying
	case is.Copied:
		return gainsCopy
	case onlySorted(now, is):
		return becomesCopy
	}
	return losesCopy
}

// onlySorted is step.OnlySorted, also in a pipeline without copies.
func onlySorted(b *blueprint.Blueprint, step *blueprint.OperatorBlueprint) bool {
	if g := blueprint.GraphOf(b); g != nil {
		return g.OnlySorted(stepname.Owner(step.Name))
	}
	return step.OnlySorted
}

// otherCopy objects to the state of a step that has read either an original or its sorted copy,
// and would now get the changes of the other. A backfill may then compute it again.
func (c *comparison) otherCopy(p operatorPair, t *Transition) string {
	was, is := p.before.Operator(stepname.Owner(t.From)), p.now.Operator(stepname.Owner(t.To))
	if was == nil || is == nil || was.Copied {
		return ""
	}

	moves := is.Copied || was.OnlySorted != onlySorted(p.now, is)
	for _, input := range copiedInputs(p.before, was) {
		i := slices.IndexFunc(c.list, func(other Transition) bool { return other.From == input })
		if i < 0 {
			continue
		}

		how := copyingOf(p.before, p.now, &c.list[i])
		if how == sameCopying && moves || how == becomesCopy && !was.OnlySorted || how == losesCopy && was.OnlySorted {
			return fmt.Sprintf("it has read %s in another order, so it would miss or repeat the changes that wait there",
				p.name(stepname.Owner(input)))
		}
	}
	return ""
}

// copiedInputs returns the nearest steps with state before an operator, if they have sorted copies.
func copiedInputs(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) (steps []string) {
	stateless := func(o *blueprint.OperatorBlueprint) bool { return !ownsState(b, o) }
	for _, name := range blueprint.Skipping(b, o.From, stateless) {
		if b.Operator(name+stepname.Rows) != nil {
			name += stepname.Rows
		}
		if step := b.Operator(name); step != nil && step.Copied {
			steps = append(steps, name)
		}
	}
	return steps
}

// withSortedCopies returns list with a transition for each sorted copy that has state.
func withSortedCopies(before, now *blueprint.Blueprint, list []Transition) (all []Transition) {
	for _, t := range list {
		t.copying = copyingOf(before, now, &t)

		// A recomputed table keeps only the keys that its sinks have, which are those of the original.
		if t.copying == becomesCopy && (t.continues || t.reentry != nil) && t.marking != stage.MarkKeys {
			t.From += stepname.Sorted
		}
		all = append(all, t)

		if is := now.Operator(t.To); is != nil && is.Copied && is.HasState() {
			all = append(all, t.ofSortedCopy(namesOf(before, now)))
		}
	}
	return all
}

// ofSortedCopy returns the transition of the sorted copy. Losses and forms are those of the original,
// which reports them.
func (t *Transition) ofSortedCopy(names *scriptnames.Names) Transition {
	c := Transition{
		From: t.From, To: t.To + stepname.Sorted, Empty: t.Empty, Migration: t.Migration,
		tables: t.tables, migrate: t.migrate, resort: t.resort, marking: t.marking, computedAs: t.computedAs,
		shared: t.copying == gainsCopy, places: t.places, reviser: t.reviser, reentry: t.reentry, timers: t.timers,
	}

	if c.shared && t.continues {
		c.add("", verb.New, false, "it starts with a copy of the state of %s, and sorts by time", names.Step(t.From))
		return c
	}
	if !c.shared && c.From != "" {
		c.From += stepname.Sorted
	}
	c.add("", t.Changes[0].Fate, false, "it is the sorted copy of %s", names.Step(t.To))
	c.Changes[0].Collateral = t.Changes[0].Collateral
	return c
}

// InFlightToCopies returns the stored destinations of in-flight records after steps have gained or
// lost their sorted copies. The records go where the state goes.
func InFlightToCopies(list []Transition, destinations []string) (now []string) {
	for _, name := range destinations {
		described, isStep := strings.CutPrefix(name, physical.StepPrefix)
		step, _, _ := strings.Cut(described, " ")
		original, isCopy := strings.CutSuffix(step, stepname.Sorted)
		renamed := func(to string) string { return physical.StepPrefix + to + described[len(step):] }

		i := slices.IndexFunc(list, func(t Transition) bool {
			return t.copying != sameCopying && stepname.Owner(t.From) == stepname.Owner(step)
		})
		switch {
		case !isStep || i < 0, list[i].copying == losesCopy && !isCopy:
			now = append(now, name)
		case list[i].copying == gainsCopy:
			now = append(now, name, renamed(step+stepname.Sorted))
		case list[i].copying == becomesCopy && isCopy:
			now = append(now, renamed(original))
		}
	}
	return now
}
