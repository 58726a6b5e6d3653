package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
)

// An instance that does not lead is a follower. This file keeps it connected to whichever instance
// coordinates the job, and sends that one its status. obey.go carries out the coordinator's
// messages.

// follower works for the coordinator while that is another instance.
type follower struct {
	node *Node
	// missing limits the rate of the warning that the coordinator is unreachable.
	missing seldom.Log
	// leaderless warns when the cluster has had no leader for long.
	leaderless leaderless
	// unannounced is true if the last run did not find the marker of its attempt. The coordinator
	// puts that marker into the checkpoint store, so that workers can verify that they use the same
	// store. The first miss may come from an outdated message, so only a second one counts as a
	// failure; see mayBeLate.
	unannounced atomic.Bool
	// exclusion logs that the coordinators exclude this instance.
	exclusion exclusionLog
	// viewed receives a value when a status of the job has arrived.
	viewed chan struct{}
	// runs counts the goroutines of attemptRuns.
	runs sync.WaitGroup
	mu   struct {
		sync.Mutex
		// conn is the connection to the coordinator, nil without one.
		conn *control.Conn
		// current is the latest run of an attempt, which may have ended.
		current *attemptRun
		// job has the job's status from that connection, and is nil without one.
		job *jobView
	}
}

func newFollower(c *Node) *follower { return &follower{node: c, viewed: make(chan struct{}, 1)} }

// lookAgainForLeader is the retry interval for connecting to a coordinator. A newly elected one
// rejects connections at first.
const lookAgainForLeader = 50 * time.Millisecond

var (
	errAnother = errors.New("another instance coordinates the job now")
)

// run follows the current coordinator until ctx ends, a stop is carried out, or this instance
// cannot work any more.
func (f *follower) run(ctx context.Context) error {
	defer f.runs.Wait()
	stop := f.node.opts.Shutdown
	lost := "" // the leader to whom the connection has ended
	for {
		changed := f.node.raft.Changed()
		leader, address := f.node.raft.Leader()
		f.leaderless.look(f.node, leader)
		// An instance that is shutting down does not connect again, because the coordinator would
		// take it for a new member. stopUnconnected ends it instead, or returns false if the leader
		// may have changed, and the loop must look again.
		if leader != f.node.port.Instance() && f.node.opts.Shutdown.Requested() {
			if !f.node.stopUnconnected(ctx, leader, lost) {
				lost = ""
				continue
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

// call connects to a coordinator. It gives up if Raft reports another leader before the dial
// completes.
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

// follow works for one coordinator. It returns nil when the connection fails or ends, and an error
// if this instance cannot work any more.
func (f *follower) follow(ctx context.Context, leader, address string) error {
	raw, err := f.call(ctx, leader, address)
	if err != nil {
		if now, _ := f.node.raft.Leader(); now == leader && !f.node.raft.StoppedGracefully(leader) {
			f.missing.Warn(f.node.log(), "the coordinator is unreachable; retrying", "instance", leader,
				"address", address, "error", err)
		}
		return nil
	}
	f.missing.Over(f.node.log(), "the coordinator is reachable again")
	f.node.opts.Status.SetFollowing()
	conn := control.NewConn(raw, f.node.settings.MemberTimeout)
	inner, cancel := context.WithCancelCause(ctx)
	f.connected(conn, &jobView{enqueue: func(m control.Message) { f.send(cancel, m) }, closed: inner.Done()})
	var watching sync.WaitGroup
	sendStatus := f.statusSender(cancel)
	watching.Go(func() { f.watch(inner, cancel, leader, sendStatus) })
	watching.Go(func() { f.node.watchRevision(inner, raw.Peer().Pipeline, sendStatus) })
	watching.Go(func() { f.watchStore(inner) })
	sendPreloaded := func(report control.Preloaded) { f.send(cancel, control.Message{Preloaded: &report}) }
	watching.Go(f.node.moves.reportPreloads(inner, sendPreloaded))
	watching.Go(func() { f.reportServices(inner, cancel) })
	err = conn.Run(inner, func(m control.Message) error { return f.handle(inner, cancel, conn, m) })
	cancel(err)
	if errors.Is(err, control.ErrMessage) {
		raw.Refuse(peer.ReasonFrame, err)
	}
	watching.Wait()
	f.connected(nil, nil)
	return f.afterDisconnect(ctx, leader, err)
}

// afterDisconnect handles the end of the control connection. It returns an error only if the
// follower must stop.
func (f *follower) afterDisconnect(ctx context.Context, leader string, err error) error {
	var remote *failure.RemoteError
	var left gracefulStop
	switch {
	case errors.As(err, &left):
		f.node.end(left)
		return nil
	case errors.As(err, &remote), errors.Is(err, errInstance): // the job has ended, or this process must exit
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	if f.current().ended() {
		return nil // the coordinator has ended the attempt itself, or has not begun one
	}
	if errors.Is(err, errAnother) && (f.node.opts.Host.Settled() || f.node.raft.StoppedGracefully(leader)) {
		return nil // the coordinator has handed over on purpose
	}
	f.node.log().Warn("lost the connection to the coordinator; waiting for a new one", "instance", leader, "because", err)
	f.node.opts.Status.SetState(jobstatus.Recovering, "lost the connection to the coordinator; waiting for a new one")
	return nil
}

// connected sets the connection to the coordinator. Nil means that it has ended, which also drops
// the job status that came through it.
func (f *follower) connected(c *control.Conn, job *jobView) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.conn, f.mu.job = c, job
}

// watch closes the connection when the leader changes. It also notifies the coordinator of a
// shutdown, and sends it this instance's status.
func (f *follower) watch(ctx context.Context, cancel context.CancelCauseFunc, leader string, sendStatus func()) {
	stop := f.node.opts.Shutdown
	show := time.NewTimer(statusInterval)
	defer show.Stop()
	var unreleased <-chan time.Time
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
			unreleased = time.After(f.node.opts.Settings.Timeouts.Shutdown / 2)
			f.leave(cancel)
		// Half of the shutdown timeout has passed, and the coordinator has not let this instance
		// go. It may hang. An instance that runs no subtasks has nothing to lose, so it stops now
		// instead of failing at the timeout.
		case <-unreleased:
			if f.current().over() {
				cancel(gracefulStop(endingIdle))
			}
		case <-show.C:
			show.Reset(time.Until(sleep.NextTick(time.Now(), statusInterval)))
			sendStatus()
		case <-ctx.Done():
			return
		}
	}
}

// leave asks the coordinator to continue without this instance. A spare asks too, because Raft may
// need its vote for the majority that records a checkpoint.
func (f *follower) leave(cancel context.CancelCauseFunc) {
	f.node.opts.Status.SetState(jobstatus.Draining,
		"waiting for the coordinator to reassign the subtasks of this instance")
	f.send(cancel, control.Message{Leave: &control.Leave{}})
}

// reportServices tells the coordinator which services, brokers and destinations this instance can
// reach. It sends a report at each change, until ctx ends.
func (f *follower) reportServices(ctx context.Context, cancel context.CancelCauseFunc) {
	for {
		outages, changed := f.node.probes.Outages()
		f.send(cancel, control.Message{Services: &control.Services{Outages: outages, Probes: f.node.ownProbes()}})
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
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

// statusInterval is the interval at which instances exchange their status.
const statusInterval = time.Second

// statusSender returns the function that sends the status of this instance on a new connection.
func (f *follower) statusSender(cancel context.CancelCauseFunc) func() {
	views := &viewSender{enqueue: func(m control.Message) { f.send(cancel, m) }}
	return func() { views.send(newViewEncoder(viewWhole, f.node.opts.View.Own())) }
}

// current returns the latest run of an attempt, or nil before the first. Its method over reports
// whether the run has released its subtasks. Its method ended is also true while the run is still
// closing because the coordinator has ended the attempt. Both are true for nil.
func (f *follower) current() *attemptRun {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.current
}
