package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
)

// This file carries out the coordinator's messages in a follower: it starts and ends attempts,
// passes barriers and commits to the subtasks, and reports failures back. A run (attemptRun) is
// this instance's part in one attempt.

// handle carries out one message of the coordinator. It ignores the messages of other attempts. An
// error ends the connection.
//
// The run t is nil before the first Deploy. Its number is then 0, for which Concerns rejects every
// message that belongs to an attempt, so t.with is never called on nil. t.end accepts nil.
func (f *follower) handle(
	ctx context.Context, cancel context.CancelCauseFunc, conn *control.Conn, m control.Message,
) error {
	// The announcement of a commit names no attempt, so Concerns below would drop it.
	f.node.noteAnnouncement(m)
	t := f.current()
	if !m.Concerns(t.number()) {
		return nil
	}
	switch {
	// This instance is shutting down and has nothing uncommitted. It must leave rather than ignore
	// the message, because the coordinator cannot begin the attempt while it waits for this
	// instance.
	case m.Deploy != nil && f.node.stopsSettled():
		return gracefulStop(endingIdle)
	case m.Deploy != nil:
		t.end(errOver)
		f.begin(ctx, cancel, conn, t, *m.Deploy)
	case m.Begin != nil:
		t.with(func(s *worker.Deployment) {
			s.Begin(m.Begin.Identity)
			f.node.opts.Status.SetState(jobstatus.Running, "")
			f.node.log().Info("processing for the coordinator", "attempt", s.Spec().Attempt,
				"checkpoint", s.Spec().Checkpoint, "subtasks", s.Subtasks())
		})
	case m.Resume != nil:
		t.with((*worker.Deployment).Resume)
	case m.Trigger != nil:
		t.with(func(s *worker.Deployment) { s.Trigger(m.Trigger.Barrier) })
	case m.Committed != nil:
		t.with(func(s *worker.Deployment) { s.Committed(m.Committed.Checkpoint) })
	case m.Cuts != nil:
		t.with(func(s *worker.Deployment) { s.SetCuts(m.Cuts.Checkpoint, m.Cuts.Topics) })
	case m.Flush != nil:
		t.with(func(s *worker.Deployment) { s.Flush(m.Flush.Checkpoint) })
	case m.End != nil:
		return f.ended(conn, t, m.End)
	case m.Preload != nil:
		f.node.moves.followOrder(*m.Preload)
	case m.Idleness != nil:
		f.node.idleness.Store(m.Idleness)
	case m.View != nil:
		return f.look(m.View)
	}
	return nil
}

// ended handles the End message for the run t. It returns a gracefulStop if this instance may
// leave. An instance that is shutting down leaves at the end of any attempt. If it is settled, it
// reports endingLeft, which says that its work is committed, and otherwise endingUndrained. An
// instance that stays acknowledges a drain with the message Ended.
func (f *follower) ended(conn *control.Conn, t *attemptRun, end *control.End) error {
	switch {
	case end.Job != nil:
		return &failure.RemoteError{Fault: *end.Job}
	case end.Leave:
		return gracefulStop(endingIdle)
	}
	t.end(errOver)
	if end.Drained {
		f.node.opts.Host.Settle()
	}
	switch stops := f.node.opts.Shutdown.Requested(); {
	case stops && f.node.opts.Host.Settled():
		return gracefulStop(endingLeft)
	case stops:
		return gracefulStop(endingUndrained)
	case end.Drained:
		return conn.Send(control.Message{Ended: &control.Ended{}})
	}
	return nil
}

// job returns the job's status from the coordinator, or nil if this instance follows none.
func (f *follower) job() *jobView {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.job
}

// look stores the status of the job that the coordinator has sent. A spare learns from it that the
// job runs, and that the records of its own last attempt are committed.
func (f *follower) look(view []byte) error {
	s, err := f.job().receive(view)
	if s == nil {
		return err
	}
	f.node.progress.Observe(s)
	own := memberOf(f.node.port.Instance(), s)
	select {
	case f.viewed <- struct{}{}:
	default:
	}
	f.exclusion.note(f.node.log(), "this instance is excluded; the job continues without it", own.LeftOut, own.Unable)
	if own.Role == jobstatus.RoleSpare && f.current().over() {
		f.node.opts.Status.SetState(jobstatus.Running, "") // there is nothing to restore here
		// If a later attempt than this instance's last one has committed a checkpoint, that attempt
		// has taken over the records which this instance left uncommitted. A checkpoint that it has
		// only restored does not show that.
		if c := s.Checkpoints.Committed; c != nil && !c.Restored && s.Attempt > int64(f.current().number()) {
			f.node.opts.Host.Settle()
		}
	}
	return nil
}

// errInstance marks errors after which this process must not go on, while other instances may.
var errInstance = errors.New("this instance cannot continue")

// begin starts the run of an attempt, after the previous run has released everything.
func (f *follower) begin(
	ctx context.Context, cancel context.CancelCauseFunc, conn *control.Conn, before *attemptRun, d control.Deploy,
) {
	t := newAttemptRun(ctx, d.Attempt)
	f.mu.Lock()
	f.mu.current = t
	f.mu.Unlock()
	f.runs.Go(func() {
		defer close(t.done)
		defer t.cancel(errOver)
		before.wait()
		t.run(f.node, d, conn, func(err error) {
			if f.mayBeLate(t.ctx, err) {
				cancel(errLate)
			} else if err != nil && t.ctx.Err() == nil {
				f.failed(cancel, d.Attempt, err)
			}
		})
	})
}

var errLate = errors.New("attempt marker not found in checkpoint.store; the attempt may have been superseded")

// mayBeLate reports whether err says that the checkpoint store lacks the attempt marker, and the
// previous run did not fail in the same way. The coordinator writes that marker so that workers can
// verify that they use its store. A missing marker does not prove that the store is the wrong one:
// a process that was paused acts on an old Deploy message, whose marker later attempts have
// removed. The caller therefore only ends the connection. Messages on a new connection are current,
// so a second such error counts as a failure.
func (f *follower) mayBeLate(ctx context.Context, err error) bool {
	if _, unannounced := errors.AsType[*failure.OtherStoreError](err); !unannounced {
		f.unannounced.Store(false)
		return false
	}
	return ctx.Err() == nil && !f.unannounced.Swap(true)
}

// failed reports the error of a run to the coordinator. If no further attempt can succeed here, it
// ends this instance instead. The exception is an error that needs an administrator and is not
// local to this instance: it concerns the whole job, so the coordinator must learn of it.
func (f *follower) failed(cancel context.CancelCauseFunc, attempt record.Attempt, err error) {
	f.node.opts.Status.NoteFailure(attempt, err, true) // true says that another attempt follows
	if failure.IsFinal(err) && (!failure.NeedsIntervention(err) || failure.IsLocal(err)) {
		cancel(fmt.Errorf("%w: %w", errInstance, err))
		return
	}
	f.send(cancel, control.Message{
		Failed: &control.Failed{Attempt: attempt, Fault: failure.ToFault(f.node.port.Instance(), err)},
	})
}
