package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/peer"
	"github.com/weirstream/weir/internal/seldom"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/status"
	"github.com/weirstream/weir/sidecar/internal/worker"
)

// follower works for the coordinator while that is another instance.
type follower struct {
	node       *Node
	missing    seldom.Log
	leaderless leaderless
	// unannounced is true if the last run did not find the marker of its attempt in the store.
	unannounced atomic.Bool
	// runs counts the goroutines of attemptRuns.
	runs sync.WaitGroup
	mu   struct {
		sync.Mutex
		// conn is the connection to the coordinator, nil without one.
		conn *control.Conn
		// current is the latest run of an attempt, which may have ended.
		current *attemptRun
		// job is what the coordinator last showed of the job, nil while there is no coordinator.
		job *admin.Status
		// otherPipelineReason is why the last coordinator did not use this instance, "" where it did.
		leftOut string
	}
}

func newFollower(c *Node) *follower { return &follower{node: c} }

// lookAgainForLeader is the time between two tries to reach a coordinator: one that has just been elected lets nobody in at first.
const lookAgainForLeader = 50 * time.Millisecond

var (
	errLeft    = errors.New("this instance has left the job")
	errIdle    = errors.New("this instance runs no subtasks")
	errAnother = errors.New("another instance coordinates the job now")
)

// run follows whoever coordinates until ctx ends, a stop is carried out, or this instance cannot work any more.
func (f *follower) run(ctx context.Context) error {
	defer f.runs.Wait()
	stop := f.node.opts.Shutdown
	lost := "" // the leader to whom the connection has ended
	for {
		changed := f.node.raft.Changed()
		leader, address := f.node.raft.Leader()
		f.leaderless.look(f.node, leader)
		if leader != "" && leader == lost && f.node.opts.Shutdown.Requested() {
			f.node.awaitLeaderChange(ctx, lost)
			lost = ""
			continue
		}
		if leader != f.node.port.Instance() && f.node.opts.Shutdown.Requested() {
			if leader == "" && f.node.led(ctx) {
				continue
			}
			// Nothing of the job is in this instance's hands; to call again would look like a new member.
			if leader == "" {
				f.node.end(f.node.undrained())
			} else {
				f.node.end(gracefulStop(endingIdle))
			}
			<-ctx.Done()
			return context.Cause(ctx)
		}
		if leader != "" && leader != f.node.port.Instance() {
			if err := f.follow(ctx, leader, address); err != nil {
				return err
			}
			lost = leader
		}
		select {
		case <-changed:
		case <-time.After(lookAgainForLeader):
		case <-stop:
			stop = nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// call connects to a coordinator, unless another one is known before it answers.
func (f *follower) call(ctx context.Context, leader, address string) (*peer.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		if f.node.leads(ctx.Done(), func(now string) bool { return now != leader && now != "" }) {
			cancel()
		}
	})
	return f.node.port.Dial(ctx, address, peer.KindControl, 0)
}

// follow works for one coordinator until it is lost (nil), or this instance cannot work any more.
func (f *follower) follow(ctx context.Context, leader, address string) error {
	raw, err := f.call(ctx, leader, address)
	if err != nil {
		f.missing.Warn(f.node.log(), "the coordinator is unreachable; retrying", "instance", leader, "address", address, "error", err)
		return nil
	}
	f.missing.Over(f.node.log(), "the coordinator is reachable again")
	f.node.opts.Status.SetFollowing()
	conn := control.NewConn(raw, f.node.settings.MemberTimeout)
	f.connected(conn)
	inner, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { f.watch(inner, cancel, leader) })
	err = conn.Run(inner, func(m control.Message) error { return f.handle(inner, cancel, conn, m) })
	cancel(err)
	if errors.Is(err, control.ErrMessage) {
		raw.Refuse(peer.ReasonFrame, err)
	}
	watching.Wait()
	f.connected(nil)
	return f.afterDisconnect(ctx, leader, err)
}

// afterDisconnect says what the end of a connection means: nil where another coordinator, or the same one again, is to be looked for.
func (f *follower) afterDisconnect(ctx context.Context, leader string, err error) error {
	var remote *failure.RemoteError
	switch {
	case errors.Is(err, errLeft):
		f.node.end(gracefulStop(endingLeft))
		return nil
	case errors.Is(err, errIdle):
		f.node.end(gracefulStop(endingIdle))
		return nil
	case errors.As(err, &remote), errors.Is(err, errInstance): // the job has ended, or this process must
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	if f.current().over() {
		return nil // it may not have begun to coordinate
	}
	f.node.log().Warn("lost the connection to the coordinator; waiting for a new one", "instance", leader, "because", err)
	f.node.opts.Status.SetState(admin.Recovering, "lost the connection to the coordinator; waiting for a new one")
	return nil
}

func (f *follower) connected(c *control.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.conn = c
	if c == nil {
		f.mu.job = nil
	}
}

// watch ends the connection when another instance coordinates, tells the coordinator of a stop, and shows it what is done here.
func (f *follower) watch(ctx context.Context, cancel context.CancelCauseFunc, leader string) {
	stop := f.node.opts.Shutdown
	show := time.NewTicker(statusInterval)
	defer show.Stop()
	for {
		changed := f.node.raft.Changed()
		if now, _ := f.node.raft.Leader(); now != "" && now != leader {
			cancel(errAnother)
			return
		}
		select {
		case <-changed:
		case <-stop:
			stop = nil
			f.leave(cancel)
		case <-show.C:
			f.sendStatus(cancel)
		case <-ctx.Done():
			return
		}
	}
}

// leave asks the coordinator to go on without this instance, which it need not do where there is nothing to go on with.
func (f *follower) leave(cancel context.CancelCauseFunc) {
	if f.current().over() {
		cancel(errIdle)
		return
	}
	f.node.opts.Status.SetState(admin.Draining, "waiting for the coordinator to reassign the subtasks of this instance")
	f.send(cancel, control.Message{Leave: &control.Leave{}})
}

func (f *follower) send(cancel context.CancelCauseFunc, m control.Message) {
	f.mu.Lock()
	conn := f.mu.conn
	f.mu.Unlock()
	if conn == nil {
		return
	}
	if err := conn.Send(m); err != nil {
		cancel(err)
	}
}

// statusInterval is the time between two pictures that instances show each other.
const statusInterval = time.Second

func (f *follower) sendStatus(cancel context.CancelCauseFunc) {
	view, err := json.Marshal(f.node.opts.View.Own())
	if err != nil {
		return // a picture is not worth an error
	}
	f.send(cancel, control.Message{View: view})
}

func (f *follower) current() *attemptRun {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.current
}

// handle carries out what the coordinator says.
func (f *follower) handle(ctx context.Context, cancel context.CancelCauseFunc, conn *control.Conn, m control.Message) error {
	t := f.current()
	if !m.Concerns(t.number()) {
		return nil
	}
	switch {
	case m.Deploy != nil:
		t.end(errOver)
		f.begin(ctx, cancel, conn, t, *m.Deploy)
	case m.Begin != nil:
		t.with(func(s *worker.Deployment) {
			s.Begin(m.Begin.Identity)
			f.node.opts.Status.SetState(admin.Running, "")
			f.node.log().Info("processing for the coordinator", "attempt", s.Spec().Attempt, "checkpoint", s.Spec().Checkpoint, "subtasks", s.Subtasks())
		})
	case m.Resume != nil:
		t.with((*worker.Deployment).Resume)
	case m.Trigger != nil:
		t.with(func(s *worker.Deployment) { s.Trigger(m.Trigger.Barrier) })
	case m.Committed != nil:
		t.with(func(s *worker.Deployment) { s.Committed(m.Committed.Checkpoint) })
	case m.End != nil && m.End.Job != nil:
		return &failure.RemoteError{Fault: *m.End.Job}
	case m.End != nil && m.End.Leave:
		return errLeft
	case m.End != nil:
		t.end(errOver)
		if f.node.opts.Shutdown.Requested() {
			return errLeft
		}
	case m.View != nil:
		return f.look(m.View)
	}
	return nil
}

// seen returns what the coordinator last showed of the job, nil where this instance follows none.
func (f *follower) seen() *admin.Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.job
}

func (f *follower) look(view []byte) error {
	var s admin.Status
	if err := json.Unmarshal(view, &s); err != nil {
		return fmt.Errorf("decode the job status from the coordinator: %w", err)
	}
	s.ByClockHere(time.Now())
	own := memberOf(f.node.port.Instance(), &s)
	f.mu.Lock()
	told := f.mu.leftOut
	f.mu.job, f.mu.leftOut = &s, own.LeftOut
	f.mu.Unlock()
	if own.LeftOut != "" && told == "" { // once, whoever coordinates
		f.node.log().Warn("this instance is excluded; the job continues without it", "because", own.LeftOut)
	}
	if own.Role == admin.RoleSpare && f.current().over() {
		f.node.opts.Status.SetState(admin.Running, "") // there is nothing to restore here
	}
	return nil
}

// errInstance marks errors after which this process must not go on, while other instances may.
var errInstance = errors.New("this instance cannot continue")

// begin starts the run of an attempt, after the previous run has released everything.
func (f *follower) begin(ctx context.Context, cancel context.CancelCauseFunc, conn *control.Conn, before *attemptRun, d control.Deploy) {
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

// mayBeLate reports whether err is the first in a row to find no attempt marker. That does not
// prove that the store is the wrong one: a process that was paused acts on an old Deploy message,
// whose marker later attempts have removed. Messages on a new connection are current.
func (f *follower) mayBeLate(ctx context.Context, err error) bool {
	if _, unannounced := errors.AsType[*failure.OtherStoreError](err); !unannounced {
		f.unannounced.Store(false)
		return false
	}
	return ctx.Err() == nil && !f.unannounced.Swap(true)
}

// failed reports the error of a run to the coordinator, or ends this instance if the error is final
// and local.
func (f *follower) failed(cancel context.CancelCauseFunc, attempt record.Attempt, err error) {
	f.node.opts.Status.NoteFailure(attempt, err, true)
	if failure.IsFinal(err) && (!failure.NeedsIntervention(err) || failure.IsLocal(err)) {
		cancel(fmt.Errorf("%w: %w", errInstance, err))
		return
	}
	f.send(cancel, control.Message{Failed: &control.Failed{Attempt: attempt, Fault: failure.ToFault(f.node.port.Instance(), err)}})
}

// attemptRun is a follower's run of one attempt, from the Deploy message until its deployment is
// closed. A nil attemptRun counts as ended.
type attemptRun struct {
	attempt record.Attempt
	ctx     context.Context
	cancel  context.CancelCauseFunc
	done    chan struct{}
	mu      struct {
		sync.Mutex
		deployment *worker.Deployment
	}
}

var errOver = errors.New("the attempt has ended")

func newAttemptRun(ctx context.Context, n record.Attempt) *attemptRun {
	t := &attemptRun{attempt: n, done: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	return t
}

// run restores the deployment and processes until the run is cancelled or fails. It calls ended
// before it closes the deployment, because closing takes time and the others treat a silent
// instance as lost.
func (t *attemptRun) run(c *Node, d control.Deploy, conn *control.Conn, ended func(error)) {
	returned := c.opts.Watchdog.Watch(t.ctx)
	defer returned()
	s, err := c.opts.Host.Join(t.ctx, d, c.links, func(_ context.Context, r control.Report) error { return conn.Send(control.Message{Report: &r}) })
	defer s.Close() //nolint:staticcheck // a deployment that failed half way must be closed too, and Close accepts nil
	if err == nil {
		err = t.work(c.opts.Status, s, d, conn)
	}
	ended(err)
}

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
