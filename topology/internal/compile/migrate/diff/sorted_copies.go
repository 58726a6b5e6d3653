package diff

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// Suppose that a table of exchange rates has two readers. A sink wants each change at once, and an
// as-of join wants the changes in the order of time. The steps of the table then run twice, each
// time with their own state: the original serves the sink, and the sorted copy serves the join. See
// dag/sorted_copy.go.
//
// An edit of the readers can therefore add or remove a set of state. Adding the join is GainsCopy,
// removing the join is LosesCopy, and removing the sink is BecomesCopy.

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

// CopyingOf returns what an edit does to the sorted copy of a step. stored and current are the
// names of the step in the stored and in the new plan. If the step ran twice and now runs once, it
// takes the place of the copy if it sorts by time, and otherwise that of the original.
func CopyingOf(before, now *blueprint.Blueprint, stored, current string) Copying {
	switch was, is := before.Operator(stored), now.Operator(current); {
	// A new or a removed step has no state to pass between an original and a copy.
	case was == nil || is == nil || was.Copied == is.Copied:
		return SameCopying
	case is.Copied:
		return GainsCopy
	case inspect.OnlySorted(now, is):
		return BecomesCopy
	}
	return LosesCopy
}
