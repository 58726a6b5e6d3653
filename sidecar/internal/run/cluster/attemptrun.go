package cluster

import (
	"context"
	"errors"
	"sync"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
)

// attemptRun is a follower's run of one attempt, from the Deploy message until its deployment is
// closed. The deployment is this instance's subtasks in that attempt. A nil attemptRun counts as ended.
type attemptRun struct {
	attempt record.Attempt
	ctx     context.Context
	cancel  context.CancelCauseFunc
	// done is closed when the run has released everything.
	done chan struct{}
	mu   struct {
		sync.Mutex
		// deployment holds the restored subtasks while they run, and is nil before and after.
		deployment *worker.Deployment
	}
}

var errOver = errors.New("the attempt has ended")

func newAttemptRun(ctx context.Context, n record.Attempt) *attemptRun {
	t := &attemptRun{attempt: n, done: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	return t
}

// run restores the deployment and processes until the run is cancelled or fails. It passes the
// result to ended, which reports a failure to the coordinator. That comes before the deployment is
// closed, because closing takes time, and the other instances treat a silent instance as lost.
//
// The watchdog ends the process if the run hangs after it was cancelled.
func (t *attemptRun) run(c *Node, d control.Deploy, conn *control.Conn, ended func(error)) {
	returned := c.opts.Watchdog.Watch(t.ctx)
	defer returned()
	s, err := c.opts.Host.Join(t.ctx, d, c.links, func(_ context.Context, r control.Report) error {
		return conn.Send(control.Message{Report: &r})
	})
	defer s.Close() //nolint:staticcheck // a deployment that failed half way must be closed too, and Close accepts nil
	if err == nil {
		err = t.work(c.opts.Status, s, d, conn)
	}
	ended(err)
}

// work tells the coordinator that the subtasks are restored, and runs them until the attempt ends.
func (t *attemptRun) work(tracker *status.Tracker, s *worker.Deployment, d control.Deploy, conn *control.Conn) error {
	t.set(s)
	defer t.set(nil)
	tracker.SetDeployment(s)
	defer tracker.SetDeployment(nil)
	if err := conn.Send(control.Message{Ready: &control.Ready{Attempt: d.Attempt}}); err != nil {
		return err
	}
	return s.Run(t.ctx)
}

func (t *attemptRun) set(s *worker.Deployment) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.deployment = s
}

// with calls f if the deployment exists.
func (t *attemptRun) with(f func(*worker.Deployment)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.deployment != nil {
		f(t.mu.deployment)
	}
}

// number returns the attempt, or 0 for nil.
func (t *attemptRun) number() record.Attempt {
	if t == nil {
		return 0
	}
	return t.attempt
}

// end cancels the run.
func (t *attemptRun) end(cause error) {
	if t != nil {
		t.cancel(cause)
	}
}

// ended reports whether the run is over, or is closing because its coordinator has ended the attempt.
func (t *attemptRun) ended() bool { return t.over() || errors.Is(context.Cause(t.ctx), errOver) }

// over reports whether the run has released everything.
func (t *attemptRun) over() bool {
	if t == nil {
		return true
	}
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

// wait waits until the run has released everything.
func (t *attemptRun) wait() {
	if t != nil {
		<-t.done
	}
}
