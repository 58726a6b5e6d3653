package task

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/topology"
)

// TestWhatHasGotFurtherIsOlder, and comes first where one chain has the records of several.
func TestWhatHasGotFurtherIsOlder(t *testing.T) {
	to := func(kind topology.TargetKind, index, from int) Restored {
		return Restored{Target: topology.Target{Kind: kind, Index: index}, From: from}
	}
	step, output := topology.ToStep, topology.ToOutput
	all := []Restored{to(step, 1, 0), to(step, 3, 0), to(output, 0, 0), to(step, 1, 1), to(output, 2, 1)}
	want := []Restored{to(output, 0, 0), to(output, 2, 1), to(step, 3, 0), to(step, 1, 0), to(step, 1, 1)}
	slices.SortStableFunc(all, furtherFirst)
	if !slices.EqualFunc(all, want, func(a, b Restored) bool { return a.Target == b.Target && a.From == b.From }) {
		t.Errorf("%v, want %v", all, want)
	}
}
