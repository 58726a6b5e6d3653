package migrate

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// explain adds warnings and remedies, and words each change for the user. It changes no verdict.
func (c *comparison) explain() {
	warnOfMixedPeriods(c.before, c.now, c.list)
	warnOfChangedInputs(c.stored, c.now, c.list)
	warnOfOtherTimestamps(c.before, c.now, c.list)
	warnOfBacklogs(c.before, c.list)

	c.adviseFormerColumns()
	adviseLongTTL(c.before, c.now, c.list)
	adviseEventTime(c.before, c.now, c.list)
	adviseOwnInput(c.now, c.list, c.blocked)

	for i := range c.list {
		c.word(&c.list[i])
		c.list[i].droppedWith = c.releasedNames(&c.list[i])
	}
}

func (c *comparison) word(t *Transition) {
	was, is := c.stored.Operator(t.From), c.now.Operator(t.To)
	own := &t.Changes[0]
	own.Stateless = (was == nil || !was.HasState()) && (is == nil || !is.HasState())
	own.Unchanged = own.Fate == verb.Kept && !t.remarked && was != nil && is != nil && sameStep(was, is) &&
		(is.HasState() || was.Step.Keys[verb.Left].Same(is.Step.Keys[verb.Left]))
	if own.Unchanged && len(t.Changes) == 1 {
		return
	}

	words := steps.NewWording(slices.Concat(stepsUpTo(c.now, t.Name()), stepsUpTo(c.stored, t.From)))
	words.Terms = namesOf(c.before, c.now).Terms(t.Name())
	for i := range t.Changes {
		change := &t.Changes[i]
		change.Reason = words.Message(strings.ReplaceAll(change.Reason, tiedToName, ""))
		if column := words.Message(change.Field); column != change.Field {
			change.Column = column
		}
	}
}

// WordingOf returns the wording for the fields of a step of b.
func WordingOf(b *blueprint.Blueprint, step string) steps.Wording {
	return steps.NewWording(stepsUpTo(b, step))
}

// stepsUpTo returns the operator of a step, and then those before it.
func stepsUpTo(b *blueprint.Blueprint, step string) (list []*steps.Step) {
	blueprint.Skipping(b, []string{stepname.Owner(step)}, func(o *blueprint.OperatorBlueprint) bool {
		list = append(list, o.Step)
		return true
	})
	return list
}
