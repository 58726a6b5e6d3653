package sidecar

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
	cluster  *cluster
	missing  seldom.Log
	headless headless
	// unannounced says that the last share has not found word of its attempt in the store.
	unannounced atomic.Bool
	// tenures counts the goroutines of shares.
	tenures sync.WaitGroup
	mu      struct {
		sync.Mutex
		// conn is the connection to the coordinator, nil without one.
		conn *control.Conn
		// tenure is the latest share of an attempt, over or not.
		tenure *tenure
		// job is what the coordinator last showed of the job, nil while there is no coordinator.
		job *admin.Status
		// leftOut is why the last coordinator did not use this instance, "" where it did.
		leftOut string
	}
}

func newFollower(c *cluster) *follower { return &follower{cluster: c} }

// lookAgainForLeader is the time between two tries to reach a coordinator: one that has just been elected lets nobody in at first.
const lookAgainForLeader = 50 * time.Millisecond

var (
	errLeft    = errors.New("this instance has left the job")
	errIdle    = errors.New("this instance has no part in the job")
	errAnother = errors.New("another instance coordinates the job now")
)

// run follows whoever coordinates until ctx ends, a stop is carried out, or this instance cannot work any more.
func (f *follower) run(ctx context.Context) error {
	defer f.tenures.Wait()
	stop := f.cluster.job.stop
	lost := "" // the leader to whom the connection has ended
	for {
		changed := f.cluster.raft.Changed()
		leader, address := f.cluster.raft.Leader()
		f.headless.look(f.cluster, leader)
		if leader != "" && leader == lost && f.cluster.job.stopping() {
			f.cluster.outlast(ctx, lost)
			lost = ""
			continue
		}
		if leader != f.cluster.port.Instance() && f.cluster.job.stopping() {
			if leader == "" && f.cluster.led(ctx) {
				continue
			}
			// Nothing of the job is in this instance's hands; to call again would look like a new member.
			if leader == "" {
				f.cluster.end(f.cluster.undrained())
			} else {
				f.cluster.end(inOrder(endingIdle))
			}
			<-ctx.Done()
			return context.Cause(ctx)
		}
		if leader != "" && leader != f.cluster.port.Instance() {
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
		if f.cluster.leads(ctx.Done(), func(now string) bool { return now != leader && now != "" }) {
			cancel()
		}
	})
	return f.cluster.port.Dial(ctx, address, peer.KindControl, 0)
}

// follow works for one coordinator until it is lost (nil), or this instance cannot work any more.
func (f *follower) follow(ctx context.Context, leader, address string) error {
	raw, err := f.call(ctx, leader, address)
	if err != nil {
		f.missing.Warn(f.cluster.log(), "the coordinator cannot be reached, trying again", "instance", leader, "address", address, "error", err)
		return nil
	}
	f.missing.Over(f.cluster.log(), "the coordinator is reached again")
	f.cluster.job.status.SetFollowing()
	conn := control.NewConn(raw, f.cluster.settings.MemberTimeout)
	f.connected(conn)
	inner, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { f.watch(inner, cancel, leader) })
	err = conn.Run(inner, func(m control.Message) error { return f.obey(inner, cancel, conn, m) })
	cancel(err)
	if errors.Is(err, control.ErrMessage) {
		raw.Refuse(peer.ReasonFrame, err)
	}
	watching.Wait()
	f.connected(nil)
	return f.verdict(ctx, leader, err)
}

// verdict says what the end of a connection means: nil where another coordinator, or the same one again, is to be looked for.
func (f *follower) verdict(ctx context.Context, leader string, err error) error {
	var remote *RemoteError
	switch {
	case errors.Is(err, errLeft):
		f.cluster.end(inOrder(endingLeft))
		return nil
	case errors.Is(err, errIdle):
		f.cluster.end(inOrder(endingIdle))
		return nil
	case errors.As(err, &remote), errors.Is(err, errInstance): // the job has ended, or this process must
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	if f.current().over() {
		return nil // it may not have begun to coordinate
	}
	f.cluster.log().Warn("the coordinator is lost, looking for the next", "instance", leader, "because", err)
	f.cluster.job.status.SetState(admin.Recovering, "the coordinator is lost, looking for the next")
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
	stop := f.cluster.job.stop
	show := time.NewTicker(showEvery)
	defer show.Stop()
	for {
		changed := f.cluster.raft.Changed()
		if now, _ := f.cluster.raft.Leader(); now != "" && now != leader {
			cancel(errAnother)
			return
		}
		select {
		case <-changed:
		case <-stop:
			stop = nil
			f.leave(cancel)
		case <-show.C:
			f.show(cancel)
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
	f.cluster.job.status.SetState(admin.Draining, "waiting for the coordinator to go on without this instance")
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

// showEvery is the time between two pictures that instances show each other.
const showEvery = time.Second

func (f *follower) show(cancel context.CancelCauseFunc) {
	view, err := json.Marshal(f.cluster.job.Own())
	if err != nil {
		return // a picture is not worth an error
	}
	f.send(cancel, control.Message{View: view})
}

func (f *follower) current() *tenure {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.tenure
}

// obey carries out what the coordinator says.
func (f *follower) obey(ctx context.Context, cancel context.CancelCauseFunc, conn *control.Conn, m control.Message) error {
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
			f.cluster.job.status.SetState(admin.Running, "")
			f.cluster.log().Info("processing for the coordinator", "attempt", s.Spec().Attempt, "checkpoint", s.Spec().Checkpoint, "subtasks", s.Subtasks())
		})
	case m.Resume != nil:
		t.with((*worker.Deployment).Resume)
	case m.Trigger != nil:
		t.with(func(s *worker.Deployment) { s.Trigger(m.Trigger.Barrier) })
	case m.Committed != nil:
		t.with(func(s *worker.Deployment) { s.Committed(m.Committed.Checkpoint) })
	case m.End != nil && m.End.Job != nil:
		return &RemoteError{Fault: *m.End.Job}
	case m.End != nil && m.End.Leave:
		return errLeft
	case m.End != nil:
		t.end(errOver)
		if f.cluster.job.stopping() {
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
		return fmt.Errorf("the coordinator's view of the job: %w", err)
	}
	s.ByClockHere(time.Now())
	own := memberOf(f.cluster.port.Instance(), &s)
	f.mu.Lock()
	told := f.mu.leftOut
	f.mu.job, f.mu.leftOut = &s, own.LeftOut
	f.mu.Unlock()
	if own.LeftOut != "" && told == "" { // once, whoever coordinates
		f.cluster.log().Warn("this instance is left out, the job goes on without it", "because", own.LeftOut)
	}
	if own.Role == admin.RoleSpare && f.current().over() {
		f.cluster.job.status.SetState(admin.Running, "") // there is nothing to restore here
	}
	return nil
}

// errInstance marks errors after which this process must not go on, while other instances may.
var errInstance = errors.New("this instance ends")

// begin starts a share, after the one before has let go of everything.
func (f *follower) begin(ctx context.Context, cancel context.CancelCauseFunc, conn *control.Conn, before *tenure, d control.Deploy) {
	t := newTenure(ctx, d.Attempt)
	f.mu.Lock()
	f.mu.tenure = t
	f.mu.Unlock()
	f.tenures.Go(func() {
		defer close(t.done)
		defer t.cancel(errOver)
		before.wait()
		t.run(f.cluster, d, conn, func(err error) {
			if f.mayBeLate(t.ctx, err) {
				cancel(errLate)
			} else if err != nil && t.ctx.Err() == nil {
				f.failed(cancel, d.Attempt, err)
			}
		})
	})
}

var errLate = errors.New("checkpoint.store has no word of the attempt, which may be over")

// mayBeLate says of the end of a share that it is the first in a row to find no word of its attempt. That proves nothing of the store: a process that was paused goes on
// with what it was told before, when later attempts have cleared up after that one. What it is told over a new connection is new.
func (f *follower) mayBeLate(ctx context.Context, err error) bool {
	if _, unannounced := errors.AsType[*OtherStoreError](err); !unannounced {
		f.unannounced.Store(false)
		return false
	}
	return ctx.Err() == nil && !f.unannounced.Swap(true)
}

// failed tells the coordinator why a share has ended, or ends this instance where that is its own fault.
func (f *follower) failed(cancel context.CancelCauseFunc, attempt record.Attempt, err error) {
	f.cluster.job.status.NoteFailure(attempt, err, true)
	if failure.IsFinal(err) && (!failure.NeedsIntervention(err) || failure.IsLocal(err)) {
		cancel(fmt.Errorf("%w: %w", errInstance, err))
		return
	}
	f.send(cancel, control.Message{Failed: &control.Failed{Attempt: attempt, Fault: failure.ToFault(f.cluster.port.Instance(), err)}})
}

// tenure is the time of a share for another instance's attempt. Its methods may be called on nil, which is over.
type tenure struct {
	attempt record.Attempt
	ctx     context.Context
	cancel  context.CancelCauseFunc
	done    chan struct{}
	mu      struct {
		sync.Mutex
		share *worker.Deployment
	}
}

var errOver = errors.New("the attempt is over")

func newTenure(ctx context.Context, n record.Attempt) *tenure {
	t := &tenure{attempt: n, done: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	return t
}

// run restores the share and works until the tenure ends or the share fails. It tells why before it closes anything: that takes its time, and the others take an
// instance that is silent for lost.
func (t *tenure) run(c *cluster, d control.Deploy, conn *control.Conn, ended func(error)) {
	returned := c.job.watchdog.Watch(t.ctx)
	defer returned()
	s, err := c.job.host.Join(t.ctx, d, c.links, func(_ context.Context, r control.Report) error { return conn.Send(control.Message{Report: &r}) })
	defer s.Close()
	if err == nil {
		err = t.work(c.job.status, s, d, conn)
	}
	ended(err)
}

func (t *tenure) work(tracker *status.Tracker, s *worker.Deployment, d control.Deploy, conn *control.Conn) error {
	t.set(s)
	defer t.set(nil)
	tracker.SetDeployment(s)
	defer tracker.SetDeployment(nil)
	if err := conn.Send(control.Message{Ready: &control.Ready{Attempt: d.Attempt}}); err != nil {
		return err
	}
	return s.Run(t.ctx)
}

func (t *tenure) set(s *worker.Deployment) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.share = s
}

// with calls f with the share, if it is there.
func (t *tenure) with(f func(*worker.Deployment)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.share != nil {
		f(t.mu.share)
	}
}

// number is the attempt of a tenure, 0 for none.
func (t *tenure) number() record.Attempt {
	if t == nil {
		return 0
	}
	return t.attempt
}

// end has the tenure end.
func (t *tenure) end(cause error) {
	if t != nil {
		t.cancel(cause)
	}
}

// over says that nothing of the tenure is left.
func (t *tenure) over() bool {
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

// wait waits until nothing of the tenure is left.
func (t *tenure) wait() {
	if t != nil {
		<-t.done
	}
}
