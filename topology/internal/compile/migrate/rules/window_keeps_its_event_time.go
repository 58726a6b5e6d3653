package rules

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// The verb retime gives records another event time, and delays the watermark by a configured
// duration, its wait. If an edit raises that wait from one minute to one hour, the watermark
// downstream falls by 59 minutes. Windows that were already written would get records again.

// WindowKeepsItsEventTime concerns a step that treats the time before its watermark as complete
// (ClosesTime), such as a window. It refuses the state if a retime upstream is added, removed or
// changed. The watermark downstream of a retime is not stored, so a longer wait would set it back
// and reopen closed windows.
func (OnInputs) WindowKeepsItsEventTime(p diff.Pair, t *decision.Transition) string {
	retimes := func(o blueprint.OperatorBlueprint) bool { return o.Retimes != "" }
	if !slices.ContainsFunc(p.Before.Operators, retimes) && !slices.ContainsFunc(p.Now.Operators, retimes) {
		return ""
	}

	if !inspect.ClosesTime(p.Now, p.Is) {
		return ""
	}

	was, is := eventTimeOf(p.Before, t.From), eventTimeOf(p.Now, t.To)
	if was != is {
		return fmt.Sprintf("its event time was %s and is now %s, so records could fall into a time that it has closed",
			duration.Shorten(was), duration.Shorten(is))
	}
	return ""
}

// eventTimeOf describes all retime operators upstream of an operator, in a text that can be
// compared between two plans. OperatorBlueprint.Retimes has the time expression and the wait of
// each.
func eventTimeOf(b *blueprint.Blueprint, operator string) string {
	var changes []string
	b.Skipping([]string{operator}, func(o *blueprint.OperatorBlueprint) bool {
		if o.Retimes != "" {
			changes = append(changes, o.Retimes)
		}
		return true
	})

	slices.Sort(changes)
	return cmp.Or(strings.Join(changes, ", "), "that of its input")
}
