package migrate

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// recompute decides where each step gets its entries from: its own state, the stored rows of its tables,
// or another step. It adds the transitions of removed steps and of sorted copies.
func (c *comparison) recompute() {
	c.addOmittedTables()
	noteStoredSources(c.before, c.now, c.list)
	c.blocked = reconcileTables(c.before, c.now, c.list)
	ageRows(c.before, c.now, c.list)
	announceNulls(c.before, c.now, c.list)

	c.addRemovals()
	continueShortcuts(c.before, c.now, c.list)
	c.list = withSortedCopies(c.before, c.now, c.list)
	c.keepBacklogs()
	c.guardUnsentRows()
}

// addRemovals adds a transition for each stored step that no step continues.
func (c *comparison) addRemovals() {
	taken, replaced := map[string]bool{}, map[string]string{}
	for _, p := range c.pairs {
		if other := c.before.Operator(p.is.Name); other != nil && other != p.was { // another operator had the name
			taken[other.Name] = taken[other.Name] || !other.HasState()
			replaced[other.Name] = p.was.Name
		}
		if p.was != nil {
			taken[p.was.Name] = true
		}
	}
	for i := range c.before.Operators {
		if o := &c.before.Operators[i]; !taken[o.Name] {
			c.list = append(c.list, removal(c.before, c.now, c.list, o, replaced[o.Name]))
		}
	}
}

// removal says what becomes of a stored step that no step continues. replacement is the stored
// operator that takes its name, or "".
func removal(
	before, now *blueprint.Blueprint, list []Transition, o *blueprint.OperatorBlueprint, replacement string,
) Transition {
	names := namesOf(before, now)
	t := Transition{From: o.Name, Empty: true, wasQueue: o.StateKind == stage.Order}
	switch _, err := blueprint.StateOf(blueprint.VerbsOf(now), o); {
	case err != nil:
		t.add("", verb.Dropped, true, "%v", err)
	case !o.HasState():
		t.add("", verb.Dropped, false, "it was removed from the pipeline and had no state")
	case sequenceIsObsolete(o, before, now):
		t.add("", verb.Dropped, false, "no reader needs the stored order of the rows of %s",
			names.Step(stepname.Owner(o.Name)))
	case redundant(before, now, list, o):
		t.add("", verb.Dropped, false, "it was removed from the pipeline, and its state follows from state that is kept")
	case stepname.Owner(o.Name) != o.Name:
		t.add("", verb.Dropped, true, "%s no longer has this step, whose task was to %s",
			names.Step(stepname.Owner(o.Name)), o.Does)
	case replacement != "":
		t.add("", verb.Dropped, true, "the state of %s replaces it under this name", names.Step(replacement))
	case blueprint.SettingsOf(now).FollowRenames:
		t.add("", verb.Dropped, true, "it was removed from the pipeline; if it was renamed, "+
			"deploy the new name first and the other changes afterwards")
	default:
		t.add("", verb.Dropped, true, "it was removed from the pipeline; if it was renamed, "+
			"add previously: %s to the new operator to keep the state", o.Name)
	}
	return t
}
