package sidecar

import (
	"context"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
)

// worker runs a share of attempts for the coordinator: this instance's own, or another one's at the end of a connection. One
// goroutine of the coordinator uses it.
type worker interface {
	// deploy restores the share, and returns when it is ready to begin. Reports are passed on from then on.
	deploy(ctx context.Context, d control.Deploy, report func(context.Context, control.Report) error) error
	// begin, resume, trigger and committed do not block.
	begin(first record.Identity)
	resume()
	trigger(b record.Barrier)
	committed(n record.CheckpointID)
	// run returns when ctx ends or the share fails, after deploy.
	run(ctx context.Context) error
	// close ends the share, after run or a deploy that failed.
	close()
}

// ownWorker is this instance's own.
type ownWorker struct {
	job *Job
	*share
}

func (w *ownWorker) deploy(ctx context.Context, d control.Deploy, report func(context.Context, control.Report) error) (err error) {
	w.share, err = w.job.newShare(ctx, d, report)
	if err == nil {
		w.job.setShare(w.share)
	}
	return err
}

func (w *ownWorker) close() {
	w.job.setShare(nil)
	w.share.close()
	w.share = nil // its state would stay in memory beside that of the next attempt
}
