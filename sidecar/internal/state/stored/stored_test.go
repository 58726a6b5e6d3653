package stored

import (
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

func TestAStepThatHasOnlyReadItsStateHoldsNothing(t *testing.T) {
	groups := []record.KeyGroup{0, 1}
	from := Checkpoint{&checkpoint.Manifest{States: []record.StateHandle{
		{Operator: "read", KeyGroups: groups},
		{Operator: "inline", KeyGroups: groups, Inline: []byte{1}},
		{Operator: "files", KeyGroups: groups},
		{Operator: "files", Subtask: 1, KeyGroups: []record.KeyGroup{2}, Blobs: []record.Blob{{Size: 1}}},
	}}}

	for step, want := range map[string]bool{"read": false, "inline": true, "files": true} {
		if got := from.Holds(step); got != want {
			t.Errorf("Holds(%q) = %v, want %v", step, got, want)
		}
	}
}
