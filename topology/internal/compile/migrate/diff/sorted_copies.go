package diff

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// A table runs twice if one reader wants its changes at once and another by time; see
// dag/sorted_copy.go. An edit of the readers can therefore add or remove a set of state. For a
// table of rates with a sink and a join as of some time, adding the join is GainsCopy. Removing the
// join is LosesCopy, and removing the sink is BecomesCopy.

// Copying tells how a change of the pipeline affects the sorted copy of a step.
type Copying uint8

// The effects on a sorted copy.
const (
	// SameCopying means that both pipelines have a copy, or neither has.
	SameCopying Copying = iota
	// GainsCopy gives the stored state to the step and to its new copy.
	GainsCopy
	// LosesCopy keeps only the state of the original, and BecomesCopy only that of the copy.
	LosesCopy
	BecomesCopy
)

// CopyingOf returns what an edit does to the sorted copy of a step, which is called stored in
// before and current in now. If the copy is gone, OnlySorted tells whether the remaining step sorts
// by time, as the copy did.
func CopyingOf(before, now *blueprint.Blueprint, stored, current string) Copying {
	switch was, is := before.Operator(stored), now.Operator(current); {
	case was == nil || is == nil || was.Copied == is.Copied:
		return SameCopying
	case is.Copied:
		return GainsCopy
	case inspect.OnlySorted(now, is):
		return BecomesCopy
	}
	return LosesCopy
}
