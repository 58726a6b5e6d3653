package sidecar

import (
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
)

func TestWhatWasRestoredIsNoCommitOfTheAttempt(t *testing.T) {
	a := &attempt{Point: restore.Point{Base: restore.Base{Checkpoint: 3}}}
	var restored, own jobstatus.Status
	a.fillCheckpoints(&restored, coordinator.Status{})
	a.fillCheckpoints(&own, coordinator.Status{Last: coordinator.Committed{Checkpoint: 4}})
	if c := restored.Checkpoints.Committed; c.ID != 3 || !c.Restored {
		t.Errorf("after the restore: %+v", c)
	}
	if c := own.Checkpoints.Committed; c.ID != 4 || c.Restored {
		t.Errorf("after a commit: %+v", c)
	}
}
