package repair

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
)

func TestARollbackWaitsAtItsCutForAllResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker := NewTracker(new(checkpoint.Written), &checkpoint.Repair{Phase: checkpoint.Replaying})
		for n := record.CheckpointID(1); n <= 5; n++ {
			report := new(control.Report)
			report.Checkpoint, report.Settled = n, n >= 4
			tracker.Report(report)
			tracker.Committed(n)
			if done := tracker.Progress().Done; done != (n == 5) {
				t.Fatalf("checkpoint %d: done is %v", n, done)
			}
			time.Sleep(time.Hour)
		}
	})
}
