package raftcoord

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/internal/report/seldom"
)

var (
	// ErrNotLeader means that another instance coordinates, or none. The command was not applied.
	ErrNotLeader = errors.New("this instance does not coordinate the job")
	// ErrUncertain means that leadership was lost while the command was being replicated. The
	// command may or may not be applied.
	ErrUncertain = errors.New("leadership was lost before the command was known to be applied")
	// ErrBusy means that another membership change is in progress. Nothing was changed, and the
	// caller may retry.
	ErrBusy = errors.New("the leader is busy with another change of the cluster: try again")
)

// Node is this instance's Raft server.
type Node struct {
	opts      Options
	log       *slog.Logger
	raft      *raft.Raft
	transport *raft.NetworkTransport
	stream    *stream
	machine   *machine
	store     *watchedLog
	lock      *os.File
	contact   *contact
	addresses *addressBook
	moves     *moveGate
	promises  promises
	stops     plannedStops
	// appliedAt is the address of the leader that this server last asked to be admitted to the
	// cluster. Only discovery.apply writes it.
	appliedAt string
	// answering counts the pending Raft requests, so that settleAnswers can wait for them at
	// shutdown. stopping is true from shutdown on.
	answering *semaphore.Weighted
	stopping  atomic.Bool
	// admitting is held during a change of the membership. It is a channel of capacity one and not
	// a mutex, so that the wait for it can time out.
	admitting chan struct{}
	// transferred is when the last transfer of the leadership began, or nil.
	transferred atomic.Pointer[time.Time]
	// succeeding is held during fast failover; see succeed.
	succeeding sync.Mutex
	// refusedLeader is the last leader that succeed has found dead. lostLeader is a leader that Raft
	// still reports although it is dead or silent; see leaderWatch. Both may be nil.
	refusedLeader atomic.Pointer[refusedLeader]
	lostLeader    atomic.Pointer[raft.ServerID]
	// next is set if this server has given up its cluster for a founder's; see founder.go. Discovery owns
	// next.Founder, and the goroutine that leads owns next.Others.
	next nextCluster
	// leading receives Raft's notifications of leadership changes.
	leading chan bool
	// fatal receives the first fatal error.
	fatal chan error
	// These limit the rate of warnings: about failed questions, about the wait for a cluster or a
	// leader, and about two instances with the same ID.
	asking, waiting, twins seldom.Log
	// belonging is locked while the identity of the disk changes. refusing is true if the server
	// rejects Raft connections from every cluster.
	belonging struct {
		sync.Mutex
		refusing atomic.Bool
	}
	mu struct {
		sync.Mutex
		identity identity
		// changed is closed, and replaced, when Leader or State return something else.
		changed chan struct{}
	}
}

// Open opens the disk and starts Raft, which takes part in elections at once if it has done so
// before. Run must be called next, or Close.
func Open(opts Options) (*Node, error) { return open(opts, openLog) }

// open is Open with the function that opens the log store as a parameter, for tests.
func open(opts Options, logs func(dir string) (logStore, error)) (*Node, error) {
	opts = opts.withDefaults()
	if err := errors.Join(opts.validate(), validInstance(opts.Peer.Instance())); err != nil {
		return nil, err
	}
	n := &Node{
		opts: opts, log: opts.Logger, contact: newContact(), addresses: newAddressBook(), admitting: make(chan struct{}, 1),
		leading: make(chan bool, 16), fatal: make(chan error, 1), moves: newMoveGate(),
		answering: semaphore.NewWeighted(math.MaxInt64),
	}
	n.mu.changed = make(chan struct{})
	n.machine = newMachine(n.announce, n.fail)
	n.machine.configured = n.noteMembership
	var err error
	if n.lock, err = lockDir(opts.Dir); err != nil {
		return nil, err
	}
	n.next = readNextCluster(opts.Dir)
	if err := clearDiscarded(opts); err != nil {
		return nil, errors.Join(err, n.lock.Close())
	}
	store, err := logs(opts.Dir)
	if err != nil {
		return nil, errors.Join(err, n.lock.Close())
	}
	n.store = watch(store, n.fail, func() error { return n.become(func(i *identity) { i.Begun = true }) })
	if err := n.start(); err != nil {
		return nil, errors.Join(err, n.store.Close(), n.lock.Close())
	}
	opts.Peer.Handle(peer.KindRaft, n.stream.handle)
	opts.Peer.Handle(peer.KindJoin, n.answer)
	return n, nil
}

// start starts Raft on the opened disk.
func (n *Node) start() error {
	logger := raftLogger(n.log, n.expects)
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(n.opts.Dir, 2, logger)
	if err != nil {
		return fmt.Errorf("snapshots of Raft: %w", err)
	}
	if err := n.identify(snapshots); err != nil {
		return err
	}
	server := n.self().server()
	n.stream = newStream(n.opts.Peer, server, n.addresses, n.letsIn)
	n.stream.lost, n.stream.stops = n.succeed, &n.stops
	n.stream.refused = func(from string, err error) {
		n.log.Log(context.Background(), n.levelAbout(from), "a connection of Raft was refused", "from", from, "error", err)
	}
	// One call at a time, so that replication is not pipelined: when a follower refuses an entry,
	// or is in a later term, the pipeline's goroutines can wait for each other for ever. The
	// follower then gets nothing but heartbeats, and Raft does not stop
	// (github.com/hashicorp/raft/issues/612).
	n.transport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: n.stream, MaxPool: 3, MaxRPCsInFlight: 1, Timeout: askTimeout, Logger: logger, MsgpackUseNewTimeFormat: true,
	})
	n.raft, err = raft.NewRaft(n.config(server, logger), n.machine, n.store, n.store, snapshots,
		leaderTransport{n.transport, n.contact, n.moves, newPulse(min(n.opts.Lease, n.opts.pace())), n.stream})
	if err != nil {
		return errors.Join(fmt.Errorf("starting Raft: %w", err), n.transport.Close())
	}
	n.raft.RegisterObserver(raft.NewObserver(nil, false, n.observe))
	return nil
}

// maxCommitTimeout caps Raft's CommitTimeout. An idle leader sends its commit index after one to
// two such timeouts, so a follower applies the last command within twice this time.
const maxCommitTimeout = 250 * time.Millisecond

func (n *Node) config(server raft.ServerID, logger hclog.Logger) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID, c.Logger, c.NotifyCh = server, logger, n.leading
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = n.opts.Heartbeat, n.opts.Election, n.opts.Lease
	// An idle leader repeats its commit index at this interval. Neither a commit nor an election waits for that.
	c.CommitTimeout = max(c.CommitTimeout, min(n.opts.Heartbeat/2, maxCommitTimeout))
	// Raft's heartbeats come too seldom for a follower with the default timeouts, as during a roll that
	// changes them. The repeated commit index then serves as the heartbeat.
	if n.opts.Heartbeat > n.opts.pace() {
		c.CommitTimeout = n.opts.pace() / 4
	}
	c.NoLegacyTelemetry = true
	c.MaxAppendEntries = maxEntries
	// A job that commits one checkpoint per second adds about two log entries per second, each well
	// under 1 KiB.
	c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 2048, 512, 30*time.Second
	return c
}

// observe is the filter function of a Raft observer. It handles each observation itself, and
// returns false because the observer has no channel to deliver it to. Raft calls it synchronously,
// so it must be quick.
func (n *Node) observe(o *raft.Observation) bool {
	n.contact.note(o.Data)
	if _, ok := o.Data.(raft.LeaderObservation); ok {
		n.announce()
	}
	return false
}

// announce wakes the goroutines that wait on Changed.
func (n *Node) announce() {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.mu.changed)
	n.mu.changed = make(chan struct{})
}

// fail reports a fatal error. Only the first is kept.
func (n *Node) fail(err error) {
	select {
	case n.fatal <- err:
	default:
	}
}

// Changed returns a channel that is closed when the result of Leader or State changes.
func (n *Node) Changed() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.changed
}

// State returns a copy of the state that this server has applied. It is known to be current only on
// the leader, inside Run's lead function.
func (n *Node) State() State { return n.machine.current() }

// Leader returns the instance that leads and its address, host:port; both are empty where this one knows none.
func (n *Node) Leader() (instance, address string) {
	raftAddress, id := n.raft.LeaderWithID()
	if lost := n.lostLeader.Load(); lost != nil && *lost == id {
		return "", ""
	}
	return instanceOf(id), hostPortOf(raftAddress)
}

// Apply replicates a command and waits until this server has applied it. It fails with
// ErrNotLeader, ErrUncertain, the error of ctx, or the command's own error (ErrStale or ErrOrder).
// As with ErrUncertain, the command may still be applied after ctx ends.
func (n *Node) Apply(ctx context.Context, c Command) error {
	data, err := encodeCommand(c)
	if err != nil {
		return err
	}
	var f raft.ApplyFuture
	if err := n.request(ctx, func() raft.Future { f = n.raft.Apply(data, askTimeout); return f }); err != nil {
		return err
	}
	err, _ = f.Response().(error)
	return err
}

// request starts a Raft operation, and waits for its result or the end of ctx. The end of ctx does
// not cancel the operation.
func (n *Node) request(ctx context.Context, do func() raft.Future) error {
	if n.stopping.Load() || !n.answering.TryAcquire(1) {
		return classed(raft.ErrRaftShutdown)
	}
	return await(ctx, func() error {
		defer n.answering.Release(1)
		return do().Error()
	})
}

// settleAnswers waits up to askTimeout for pending Raft requests, and makes request reject new
// ones. At shutdown Raft drops the entries that its state machine has not applied yet, and their
// futures would never complete. It does not wait if the Node is stopping already.
func (n *Node) settleAnswers() {
	if n.stopping.Swap(true) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	_ = n.answering.Acquire(ctx, math.MaxInt64) // the shutdown goes on after the timeout
}

// await waits for an answer of Raft, or for the end of ctx.
func await(ctx context.Context, answer func() error) error {
	done := make(chan error, 1)
	go func() { done <- answer() }()
	select {
	case err := <-done:
		return classed(err)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// classed turns Raft's errors into those of this package.
func classed(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return fmt.Errorf("%w (%w)", ErrNotLeader, err)
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrRaftShutdown),
		errors.Is(err, raft.ErrAbortedByRestore):
		return fmt.Errorf("%w (%w)", ErrUncertain, err)
	}
	return fmt.Errorf("Raft: %w", err)
}
