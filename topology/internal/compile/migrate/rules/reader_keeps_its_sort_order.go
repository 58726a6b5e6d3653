package rules

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// A table with a sorted copy emits each change twice: at once, and again when the watermark has
// passed. Suppose that the original is at 10:05 and the copy at 10:00. A count that an edit moves
// from the copy to the original would miss five minutes of changes. One that moves the other way
// would get them twice.
//
// ../../doc.go defines "sorted copy" and "backfill".

// ReaderKeepsItsSortOrder refuses the state of a step that has read either an original or its
// sorted copy, and would now get the changes of the other. A backfill may then compute it again.
//
// A reader that had a sorted copy itself (the field Copied) has state for both runs, so this rule
// never refuses it. Any other reader has read one run: the copy if its field OnlySorted is set, and
// otherwise the original. It is refused in three cases:
//
//	the input keeps both runs, and the reader switches to the other one or now reads both
//	the input keeps only the copy, and the reader has read the original
//	the input keeps only the original, and the reader has read the copy
func (r OnInputs) ReaderKeepsItsSortOrder(p diff.Pair, t *decision.Transition) string {
	was, is := p.Before.Operator(stepname.Owner(t.From)), p.Now.Operator(stepname.Owner(t.To))
	if was == nil || is == nil || was.Copied {
		return ""
	}

	// moves is true if the reader switches to the other run, or gains a copy and so reads both.
	moves := is.Copied || was.OnlySorted != inspect.OnlySorted(p.Now, is)
	for _, input := range inspect.CopiedInputs(p.Before, was) {
		i := slices.IndexFunc(r.list, func(other decision.Transition) bool { return other.From == input })
		if i < 0 {
			continue
		}

		how := diff.CopyingOf(p.Before, p.Now, input, r.list[i].To)
		// These are the three cases of the list above, in that order.
		if how == diff.SameCopying && moves || how == diff.BecomesCopy && !was.OnlySorted ||
			how == diff.LosesCopy && was.OnlySorted {
			return fmt.Sprintf("it has read %s in another order, so it would miss or repeat the changes that wait there",
				p.Name(stepname.Owner(input)))
		}
	}
	return ""
}
