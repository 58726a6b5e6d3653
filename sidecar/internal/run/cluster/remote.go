package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/monitor/probe"
)

// The coordinator has one remote for each connected instance. It turns the calls of worker.Worker
// into messages, and keeps what the instance last reported about itself.

// remote is the worker of another instance, at the end of a connection.
type remote struct {
	id, address string
	// since is when it was connected.
	since time.Time
	conn  *control.Conn
	views viewSender
	// received belongs to the goroutine that calls receive.
	received viewHistory
	// other is true if the instance runs a different pipeline than this one. exclusion logs that it
	// gets no subtasks for that reason.
	other     bool
	exclusion exclusionLog
	// revision and version are those of the instance's pipeline and of its binary.
	revision, version string
	// changed is called when the instance wants to leave, or reports on its services, its preloads
	// or its revision.
	changed func()
	// order is the last preload order that was sent, or nil. mover.mu guards it.
	order *control.Preload
	// cancel ends the connection. serve sets it while other goroutines may call it, so mu guards it.
	// done is closed when the connection has ended, and only then may cause be read.
	cancel context.CancelCauseFunc
	done   chan struct{}
	cause  error
	mu     struct {
		sync.Mutex
		// deployment is the instance's part of the current attempt, or nil. Deploy sets it and Close
		// clears it. Run and Drained are only called between those two, so they need no nil check.
		deployment *remoteDeployment
		leaving    bool
		// confirmed is closed when the instance has received the last End with Drained. It is nil
		// while no confirmation is due.
		confirmed chan struct{}
		// services is the last report of the instance, or nil.
		services  *control.Services
		preloaded control.Preloaded
		// view is the last status that the instance has sent.
		view jobstatus.Status
	}
}

// remoteDeployment is the part of an attempt that another instance runs.
type remoteDeployment struct {
	attempt record.Attempt
	// ctx ends with the attempt, and over cancels it.
	ctx  context.Context
	over context.CancelFunc
	// report passes a subtask's report to the coordinator.
	report func(context.Context, control.Report) error
	// ready is closed when the instance has restored its subtasks. failed holds its first error.
	ready  chan struct{}
	failed chan error
	// setReady closes ready, once.
	setReady func()
	// drained is true once the final checkpoint is committed. The coordinating goroutine owns it.
	drained bool
}

var errReplaced = errors.New("the instance has reconnected")

func newRemote(id, address string, conn *control.Conn) *remote {
	return &remote{
		id: id, address: address, since: time.Now(), conn: conn, done: make(chan struct{}), cancel: func(error) {},
	}
}

// serve receives what the instance says until ctx ends or the connection does.
func (m *remote) serve(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	m.mu.Lock()
	m.cancel = cancel
	m.mu.Unlock()
	m.cause = m.conn.Run(ctx, m.receive)
	close(m.done)
	return m.cause
}

// end ends the connection.
func (m *remote) end(cause error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cancel(cause)
}

// receive handles one message of the instance. It passes those of the current attempt to the
// deployment, and stores what the instance reports about itself. An error ends the connection.
func (m *remote) receive(msg control.Message) error {
	s := m.present()
	if !msg.Concerns(s.number()) {
		return nil // the message belongs to another attempt
	}
	// Ready, Report and Failed each belong to an attempt, so they get here only if s is not nil.
	switch {
	case msg.Ready != nil:
		s.setReady()
	case msg.Report != nil:
		if s.ctx.Err() == nil {
			_ = s.report(s.ctx, *msg.Report) // it fails only if the attempt has ended
		}
	case msg.Failed != nil:
		s.fail(&failure.RemoteError{Fault: msg.Failed.Fault})
	case msg.Leave != nil:
		m.mu.Lock()
		m.mu.leaving = true
		m.mu.Unlock()
		m.changed()
	case msg.Ended != nil:
		m.confirm()
	case msg.Services != nil:
		m.mu.Lock()
		m.mu.services = msg.Services
		m.mu.Unlock()
		m.changed()
	case msg.Preloaded != nil:
		m.mu.Lock()
		m.mu.preloaded = *msg.Preloaded
		m.mu.Unlock()
		m.changed()
	case msg.View != nil:
		return m.look(msg.View)
	}
	return nil
}

// number returns the attempt, or 0 for nil.
func (s *remoteDeployment) number() record.Attempt {
	if s == nil {
		return 0
	}
	return s.attempt
}

func (s *remoteDeployment) fail(err error) {
	select {
	case s.failed <- err:
	default:
	}
}

// Deploy implements worker.Worker.
func (m *remote) Deploy(
	ctx context.Context, d control.Deploy, report func(context.Context, control.Report) error,
) error {
	s := &remoteDeployment{attempt: d.Attempt, report: report, ready: make(chan struct{}), failed: make(chan error, 1)}
	s.setReady = sync.OnceFunc(func() { close(s.ready) })
	s.ctx, s.over = context.WithCancel(context.WithoutCancel(ctx))
	m.mu.Lock()
	m.mu.deployment = s
	m.mu.Unlock()
	m.send(control.Message{Deploy: &d})
	select {
	case <-s.ready:
		return nil
	case err := <-s.failed:
		return err
	case <-m.done:
		return &failure.LostMemberError{Instance: m.id, Cause: m.cause}
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// send queues a message. If the queue is full, it ends the connection.
func (m *remote) send(msg control.Message) {
	if err := m.conn.Send(msg); err != nil {
		m.end(err)
	}
}

// Begin implements worker.Worker.
func (m *remote) Begin(first record.Identity) {
	if s := m.present(); s != nil {
		m.send(control.Message{Begin: &control.Begin{Attempt: s.attempt, Identity: first}})
	}
}

// Resume implements worker.Worker.
func (m *remote) Resume() {
	if s := m.present(); s != nil {
		m.send(control.Message{Resume: &control.Resume{Attempt: s.attempt}})
	}
}

// present returns the instance's part of the current attempt, or nil if it has none.
func (m *remote) present() *remoteDeployment {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.deployment
}

// Trigger implements worker.Worker.
func (m *remote) Trigger(b record.Barrier) {
	m.send(control.Message{Trigger: &control.Trigger{Barrier: b}})
}

// Committed implements worker.Worker.
func (m *remote) Committed(n record.CheckpointID) {
	if s := m.present(); s != nil {
		m.send(control.Message{Committed: &control.Committed{Attempt: s.attempt, Checkpoint: n}})
	}
}

// Run implements worker.Worker.
func (m *remote) Run(ctx context.Context) error {
	select {
	case err := <-m.present().failed:
		return err
	case <-m.done:
		return &failure.LostMemberError{Instance: m.id, Cause: m.cause}
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// SetCuts implements worker.Worker.
func (m *remote) SetCuts(n record.CheckpointID, cuts []checkpoint.Cuts) {
	if s := m.present(); s != nil {
		m.send(control.Message{Cuts: &control.Cuts{Attempt: s.attempt, Checkpoint: n, Topics: cuts}})
	}
}

// Flush implements worker.Worker.
func (m *remote) Flush(n record.CheckpointID) {
	if s := m.present(); s != nil {
		m.send(control.Message{Flush: &control.Flush{Attempt: s.attempt, Checkpoint: n}})
	}
}

// Drained implements worker.Worker. Close then tells the instance that the attempt was drained
// (End.Drained).
func (m *remote) Drained() { m.present().drained = true }

// Close implements worker.Worker. It queues the End of the attempt under the lock, so that the
// instance gets it before the permission to leave (releaseIfLeaving).
func (m *remote) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.mu.deployment
	if s == nil {
		return
	}
	s.over()
	m.mu.deployment = nil
	if s.drained {
		m.mu.confirmed = make(chan struct{})
	}
	if err := m.conn.Send(control.Message{End: &control.End{Attempt: s.attempt, Drained: s.drained}}); err != nil {
		m.cancel(err)
	}
}

// confirm records that the instance knows that its last attempt is drained.
func (m *remote) confirm() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.confirmed != nil {
		close(m.mu.confirmed)
		m.mu.confirmed = nil
	}
}

// awaitConfirmation waits until the instance knows that its last attempt is drained, or is gone. A
// coordinator calls it before it resigns, because the end of its term would discard an End message
// that is still queued.
func (m *remote) awaitConfirmation(ctx context.Context) {
	m.mu.Lock()
	confirmed := m.mu.confirmed
	m.mu.Unlock()
	if confirmed == nil {
		return
	}
	select {
	case <-confirmed:
	case <-m.done:
	case <-ctx.Done():
	}
}

// awaitsReport reports whether the instance has yet to send its first report of the services that
// it can reach. It gets no subtasks until then.
func (m *remote) awaitsReport() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.services == nil
}

// outages returns the services that the instance cannot reach.
func (m *remote) outages() outages {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.services == nil {
		return nil
	}
	return m.mu.services.Outages
}

// probes returns the instance's latest results of testing whether it can reach the services,
// brokers and destinations of the job.
func (m *remote) probes() probe.Results {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.services == nil {
		return nil
	}
	return m.mu.services.Probes
}

// leaves says whether the instance wants to leave.
func (m *remote) leaves() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.leaving
}

// releaseIfLeaving permits the instance to leave if it has asked to, and reports whether it has.
// The instance must not be a worker of the current attempt.
func (m *remote) releaseIfLeaving() bool {
	if m.leaves() {
		m.send(control.Message{End: &control.End{Leave: true}})
		return true
	}
	return false
}

// endWait is how long an instance may take to hear that the job has ended.
const endWait = time.Second

// endJob tells the instance why the job ends, and waits until it has hung up.
func (m *remote) endJob(f control.Fault) {
	m.send(control.Message{End: &control.End{Job: &f}})
	select {
	case <-m.done:
	case <-time.After(endWait):
	}
}

// look answers a request for the job's status, or stores a status that the instance has sent. It calls
// m.changed if the instance now reports another verdict on whether its revision could continue the
// job; see check.go.
func (m *remote) look(text []byte) error {
	view, err := m.received.decode(text)
	if err != nil {
		return fmt.Errorf("decode the status of instance %s: %w", m.id, err)
	}
	if view.Kind == viewRequest {
		m.views.reply()
		return nil
	}
	before := m.verdict()
	m.mu.Lock()
	m.mu.view = view.Status
	m.mu.Unlock()
	if m.verdict() != before {
		m.changed()
	}
	return nil
}

// fill merges the instance's last status into s.
func (m *remote) fill(s *jobstatus.Status) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.AddShare(&m.mu.view)
}

// fillSpare adds to the status of the job the pipeline's views that a spare serves, and the outages
// of the spare's services.
func (m *remote) fillSpare(s *jobstatus.Status) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.Views = append(s.Views, m.mu.view.Views...)
	if len(m.mu.view.Subtasks) > 0 {
		// A spare has no subtasks, so this status is from an earlier attempt, and is stale.
		return
	}
	for _, service := range m.mu.view.Services {
		s.AddService(service)
	}
}
