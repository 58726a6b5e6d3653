package migrate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// refuseOtherEventTimes gives up the state of a window or a join if a retime before it has changed.
// The watermark is not stored, so a longer wait would set it back and reopen closed windows.
func refuseOtherEventTimes(before, now *blueprint.Blueprint, list []Transition) {
	retimes := func(o blueprint.OperatorBlueprint) bool { return o.Retimes != "" }
	if !slices.ContainsFunc(before.Operators, retimes) && !slices.ContainsFunc(now.Operators, retimes) {
		return
	}

	for _, t := range continuing(list) {
		state, _ := blueprint.StateOf(blueprint.VerbsOf(now), now.Operator(t.To)) // it continues, so it is valid
		if c, ok := state.(closer); !ok || !c.Closes() {
			continue
		}

		was, is := eventTimeOf(before, t.From), eventTimeOf(now, t.To)
		if was != is {
			t.giveUp("its event time was %s and is now %s, so records could fall into a time that it has closed",
				was, is)
		}
	}
}

// eventTimeOf describes all changes of the event time before an operator.
func eventTimeOf(b *blueprint.Blueprint, operator string) string {
	var changes []string
	blueprint.Skipping(b, []string{operator}, func(o *blueprint.OperatorBlueprint) bool {
		if o.Retimes != "" {
			changes = append(changes, o.Retimes)
		}
		return true
	})

	slices.Sort(changes)
	return cmp.Or(strings.Join(changes, ", "), "that of its input")
}
