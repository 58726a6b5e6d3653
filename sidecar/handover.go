package sidecar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
)

// A handover is a graceful shutdown after which Run waits for Stop. While it waits, the instance
// still answers requests to read state (Job.Lookup). It has left the cluster by then, so it reads
// the ledger to find the latest committed checkpoint.

// departure tracks how an instance leaves its job. begin, markExit and drain close the channels
// begun, exit and draining, and may be called repeatedly.
type departure struct {
	// begun is closed by StartHandover and by Stop. exit is closed by Stop only.
	begun, exit     chan struct{}
	begin, markExit func()
	// draining is closed after begun, when the drain may start. In between, this instance keeps
	// working while the instances that will get its subtasks download their state.
	draining chan struct{}
	drain    func()
	// begunAt is set before begun is closed.
	begunAt time.Time
	// done is closed when the instance has left the job. err, the result of the job, is set before
	// done is closed.
	done chan struct{}
	err  error
}

func newDeparture() *departure {
	d := &departure{begun: make(chan struct{}), exit: make(chan struct{}), done: make(chan struct{})}
	d.begin = sync.OnceFunc(func() {
		d.begunAt = time.Now()
		close(d.begun)
	})
	d.draining = make(chan struct{})
	d.drain = sync.OnceFunc(func() { close(d.draining) })
	d.markExit = sync.OnceFunc(func() { close(d.exit) })
	return d
}

// isHandover reports whether the instance leaves and the process stays up.
func (d *departure) isHandover() bool { return closed(d.begun) && !closed(d.exit) }

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// StartHandover implements admin.Handover. The instance leaves the job as after Stop, but Run
// returns only after Stop. Status and Lookup keep working meanwhile.
func (j *Job) StartHandover() { j.beginStop() }

// Leaving reports whether StartHandover or Stop has been called.
func (j *Job) Leaving() bool { return closed(j.departure.begun) }

// AwaitHandover implements admin.Handover. It also returns if Run ends for another reason.
func (j *Job) AwaitHandover(ctx context.Context) (outcome string, err error) {
	select {
	case <-j.departure.done:
		return j.ending, j.departure.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// HandoverTimeout implements admin.Handover.
func (j *Job) HandoverTimeout() time.Duration { return j.settings.Timeouts.Shutdown }

// depart publishes err, the result of the job. After a handover it waits for Stop. It returns the
// result of Run.
func (j *Job) depart(ctx context.Context, err error) error {
	d := j.departure
	// The handover came before the instance had connected to Kafka. There was nothing to drain, so
	// it counts as a success.
	if d.isHandover() && errors.Is(err, errStoppedEarly) {
		err, j.ending = nil, "this instance had not started to process"
	}
	// The process stays up after a handover even if the drain did not complete, since the next
	// attempt resumes from the last committed checkpoint and nothing is lost. Any other error ends
	// Run at once.
	_, undrained := errors.AsType[*StopError](err)
	stays := d.isHandover() && (err == nil || undrained)
	if stays {
		j.noteHandover(err)
	}
	d.err = err
	close(d.done)
	if !stays {
		return err
	}
	select {
	case <-d.exit:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// noteHandover shows in the status and the log that the instance has left the job. err is nil if
// the drain has completed.
func (j *Job) noteHandover(err error) {
	outcome := cmp.Or(err, errors.New(j.ending))
	j.setPeers(noPeers{})
	j.status.SetCause(jobstatus.Draining, fmt.Errorf("this instance has handed over and waits for SIGTERM; %w", outcome))
	j.settings.Logger.Info("this instance has handed over and waits for SIGTERM", "outcome", outcome)
}

// commitForReads returns the checkpoint that lookups of state should use. An instance that has left
// the job hears of no more commits, so it asks the ledger.
func (j *Job) commitForReads(ledger *ops.CommitPoller) (checkpoint.Ref, error) {
	if closed(j.departure.done) {
		if ref, err := ledger.Last(); err == nil {
			return ref, nil
		}
	}
	return j.lastCommit()
}
