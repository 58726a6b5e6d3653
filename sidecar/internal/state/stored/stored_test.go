package stored

import (
	"log/slog"
	"strings"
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

func TestAFailedPinIsReported(t *testing.T) {
	store, err := checkpoint.NewDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, "job")
	if err != nil {
		t.Fatal(err)
	}

	var log strings.Builder
	deleted := Checkpoint{&checkpoint.Manifest{Checkpoint: 7}}
	release := tryPin(t.Context(), catalog, deleted, slog.New(slog.NewTextHandler(&log, nil)))
	release()
	if !strings.Contains(log.String(), "no longer lists checkpoint 7") {
		t.Errorf("the log is %q", log.String())
	}
}
