package status

import (
	"log/slog"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
)

func TestHistoryIsBoundedAndForgetsAbortedCheckpoints(t *testing.T) {
	tracker := NewTracker(slog.New(slog.DiscardHandler))
	tracker.SetAttempt(1, time.Now())
	tracker.NotePhase(100, admin.PhaseManifest, time.Hour)
	tracker.SetAttempt(2, time.Now())
	for n := record.CheckpointID(1); n <= 100; n++ {
		tracker.NotePhase(n+1, admin.PhaseBarrier, time.Duration(n+1)*time.Second) // checkpoints overlap
		tracker.NotePhase(n, admin.PhaseCommit, 2*time.Second)
		tracker.NotePhase(n, admin.PhaseTotal, 200*time.Second)
	}
	var s jobstatus.Status
	tracker.Fill(&s)
	past := s.Checkpoints.History
	if len(past) != historyLength || past[0].ID != 101-historyLength || len(tracker.history.open) != 1 {
		t.Fatalf("%d are open, and the history is %+v", len(tracker.history.open), past)
	}
	last := past[historyLength-1]
	if want := (jobstatus.PastCheckpoint{
		ID: 100, Attempt: 2, Time: last.Time, BarrierSeconds: 100, CommitSeconds: 2, TotalSeconds: 200,
	}); last != want {
		t.Errorf("got %+v, want %+v", last, want)
	}
}
