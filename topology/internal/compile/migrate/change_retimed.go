package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// otherEventTime objects to the state of a window or a join if a retime before it has changed.
// The watermark is not stored, so a longer wait would set it back and reopen closed windows.
func otherEventTime(p operatorPair, t *Transition) string {
	retimes := func(o blueprint.OperatorBlueprint) bool { return o.Retimes != "" }
	if !slices.ContainsFunc(p.before.Operators, retimes) && !slices.ContainsFunc(p.now.Operators, retimes) {
		return ""
	}

	state, _ := blueprint.StateOf(blueprint.VerbsOf(p.now), p.is) // it continues, so it is valid
	if c, ok := state.(closer); !ok || !c.Closes() {
		return ""
	}

	was, is := eventTimeOf(p.before, t.From), eventTimeOf(p.now, t.To)
	if was != is {
		return fmt.Sprintf("its event time was %s and is now %s, so records could fall into a time that it has closed",
			duration.Shorten(was), duration.Shorten(is))
	}
	return ""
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
