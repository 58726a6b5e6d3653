package sidecar

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/verified"
	"github.com/weirstream/weir/observe"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/monitor/rollbackwatch"
	"github.com/weirstream/weir/sidecar/internal/monitor/trend"
	"github.com/weirstream/weir/sidecar/internal/run/cluster"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
	"github.com/weirstream/weir/sidecar/internal/state/backup"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/reads"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/sidecar/internal/topics/preflight"
	"github.com/weirstream/weir/topology"
)

// Job is one instance of a job.
type Job struct {
	services
	started time.Time
	// departure tracks the steps of a graceful shutdown; see handover.go.
	departure *departure
	// revision is that of this instance's pipeline.
	revision string
	// graphWarnings has the problems of the pipeline that show only once records are read, such as a
	// timestamp in the wrong unit.
	graphWarnings *topology.Warnings
	// deferred is a startup check that has failed, because a topic is missing. The instance joins its
	// cluster anyway, but does not coordinate until the check passes. It is nil if nothing has failed.
	deferred *preflight.Deferred
	// view is this instance's view of the other instances. It is noPeers until the instance has
	// joined a cluster.
	view atomic.Pointer[peerView]
	// ending is the text that describes how a graceful shutdown has ended; see Ending.
	ending string
	// left describes an attempt that could not be drained in time, for the StopError. Only the
	// goroutine of Run uses it.
	left *leftovers
	// reads answers lookups of state. It is set once connect has succeeded.
	reads *reads.Reader
	// views serves the views of the pipeline. It is nil until Views is called.
	views      atomic.Pointer[viewServer]
	startViews sync.Once
	// credentials and trends are watched while Run runs.
	credentials observe.Credentials
	trends      *trend.Watcher
}

// services are the parts of an instance that outlive attempts.
type services struct {
	settings *Settings
	metrics  *admin.Metrics
	status   *status.Tracker
	// writes retries failed writes to the checkpoint store, and cleanup tracks the deletion of old
	// files from it.
	writes  *storeio.Writes
	cleanup *storeio.Cleanup
	// backups takes the scheduled savepoints.
	backups *backup.Scheduler
	// rollback provides the warnings about a rollback or a repair for the status.
	rollback *rollbackwatch.Watcher
	// verified provides the last outcomes of weir verify for the status.
	verified *verified.Watcher
	// watchdog reports work that does not return after its context has ended; see Hangs.
	watchdog *osprocess.Watchdog
	// shutdown is closed when a graceful shutdown should drain the attempt.
	shutdown osprocess.Shutdown
	// job reports the status of all instances.
	job interface{ Status() jobstatus.Status }
	// lease is the lock on the state directory. It is held while Run runs.
	lease *statedir.Lease
	// kafka and catalog are set once connect has succeeded.
	kafka   *kafka.Cluster
	catalog *checkpoint.Catalog
	// completion is nil in a job without --until.
	completion *completion
	// lastOrders holds the stored request for a rebuild as readOrders has last read it, or nil.
	lastOrders *atomic.Pointer[repair.Orders]
}

// New returns an instance that Run runs.
func New(s Settings) *Job {
	if s.Timeouts.Missing == 0 {
		s.Timeouts.Missing = consumer.MissingAfter
	}
	if s.Until != "" {
		// A bounded run keeps its checkpoint interval while it is idle. It takes no scheduled
		// savepoints: a job that continued from one could write the run's last windows again.
		s.Checkpoint.IdleInterval, s.Savepoints.Every = 0, 0
	}
	shareKafkaHistory(&s)

	j := &Job{started: time.Now(), departure: newDeparture(), graphWarnings: s.Graph.WatchWarnings()}
	tracker := status.NewTracker(s.Logger)
	j.services = services{
		settings: &s, metrics: admin.NewMetrics(), status: tracker, writes: storeio.NewWrites(&s),
		watchdog: osprocess.NewWatchdog(tracker.RunningFunction), shutdown: j.departure.draining,
		rollback: new(rollbackwatch.Watcher), cleanup: new(storeio.Cleanup), lastOrders: new(atomic.Pointer[repair.Orders]),
		verified: new(verified.Watcher),
	}
	j.revision, _ = Revision(s) // Run reports a pipeline that cannot be planned
	j.job = j
	j.trends = &trend.Watcher{Logger: s.Logger}
	j.backups = backup.NewScheduler(&s, j.lastCommit)
	j.setPeers(noPeers{})
	return j
}

// connect opens the checkpoint store, connects to Kafka and checks that the cluster fits the job.
func (j *Job) connect(ctx context.Context) error {
	s := j.settings
	j.status.SetState(jobstatus.Starting, "opening the checkpoint store "+s.Checkpoint.Store.String())
	var err error
	if j.catalog, err = j.openStore(ctx); err != nil {
		return err
	}
	if err := j.checkBound(ctx); err != nil {
		return err
	}
	j.status.SetState(jobstatus.Starting, "connecting to Kafka at "+strings.Join(s.Kafka.Brokers, ", "))
	ctx, cancel := context.WithTimeoutCause(ctx, s.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	brokers, err := preflight.Connect(ctx, s, j.waitsFor)
	if err != nil {
		return err
	}
	j.kafka = brokers
	j.status.SetState(jobstatus.Starting, "checking topics, ACLs and broker settings")
	if j.deferred, err = preflight.Check(ctx, brokers, j.catalog, s, j.waitsFor); err != nil {
		return err
	}
	ledger := ops.NewCommitPoller(s, brokers, j.catalog)
	committed := func() (checkpoint.Ref, error) { return j.commitForReads(ledger) }
	j.reads = reads.New(s, j.catalog, committed, j.status.NextCommit)
	j.status.SetConnected()
	return nil
}

// waitsFor shows in the status why the start does not go on.
func (j *Job) waitsFor(reason string) { j.status.SetState(j.status.State(), reason) }

// Close closes the connections to Kafka and ends reads of state and views, after Run.
func (j *Job) Close() {
	if views := j.startedViews(); views != nil {
		views.Close()
	}
	j.unclaim()
	if j.reads != nil {
		j.reads.Close()
	}
	if j.kafka != nil {
		j.kafka.Close()
	}
	if j.catalog != nil {
		j.catalog.Close()
	}
}

// Stop asks for a last checkpoint, after whose commit Run returns nil. Any goroutine may call it, repeatedly.
func (j *Job) Stop() {
	j.departure.markExit()
	j.beginStop()
}

// Metrics returns the metrics of the job.
func (j *Job) Metrics() *admin.Metrics { return j.metrics }

// Run connects and runs attempts until a graceful shutdown has drained the job (nil), ctx ends, or
// an error occurs that a restart cannot fix. A shutdown that does not complete in time ends with a
// *StopError. Run also returns nil when a bounded run has Finished. Run is called once.
func (j *Job) Run(ctx context.Context) error {
	err := j.run(ctx)
	// A requested stop has ended with an error that another attempt could have overcome. That is
	// reported as an incomplete stop, and not as a failure of the job.
	if err != nil && ctx.Err() == nil && closed(j.departure.begun) && !failure.IsFinal(err) {
		err = j.unfinished(err)
	}
	err = j.depart(ctx, err)
	undrained := (*StopError)(nil)
	switch {
	case err == nil:
		j.status.SetState(jobstatus.Stopped, "")
	case errors.As(err, &undrained):
		j.status.SetCause(jobstatus.Stopped, err)
	case ctx.Err() == nil:
		j.status.SetCause(jobstatus.Failed, err)
	}
	return err
}

// Claim locks the state directory for this process, as Run would. It returns an
// *AnotherInstanceError if another process holds the lock. Calling it before Run reports that error
// before a port conflict hides it. Close releases the lock.
func (j *Job) Claim() (err error) {
	if j.lease == nil {
		j.lease, err = statedir.TakeLease(j.settings)
	}
	return err
}

func (j *Job) unclaim() {
	if j.lease != nil {
		j.lease.Release()
		j.lease = nil
	}
}

// run locks the state directory, starts the background watchers, connects, and runs attempts. Run
// turns its result into the outcome of a stop or a handover.
func (j *Job) run(ctx context.Context) (err error) {
	if err := j.Claim(); err != nil {
		return err
	}
	defer func() {
		if err == nil {
			j.lease.NoteStop()
		}
		j.unclaim()
	}()
	returned := make(chan struct{})
	defer close(returned)
	go j.watchStop(returned)
	ctx, cancel := j.boundStop(ctx)
	defer cancel()
	for _, w := range j.settings.Warnings {
		j.status.WarnUntilWithdrawn(w)
	}
	for _, advice := range j.settings.Advice {
		j.settings.Logger.Info(advice)
	}
	stopLogging := status.LogMistakes(j.settings.Graph, j.graphWarnings, j.settings.Logger)
	defer stopLogging()
	stopWatching := j.credentials.Watch(j.settings.Credentials, j.settings.Instance, j.settings.Logger)
	defer stopWatching()
	stopTrends := j.trends.Watch(j.Brief, volumes(j.settings))
	defer stopTrends()
	stopTracing := j.settings.Tracer.Start()
	defer stopTracing()
	if err := j.connect(ctx); err != nil {
		return j.finish(err)
	}
	defer j.backups.Wait()
	return j.finish(j.completion.await(ctx, j.runAttempts))
}

// runAttempts runs attempts, alone or as a member of a cluster.
func (j *Job) runAttempts(ctx context.Context) (err error) {
	host := worker.NewHost(worker.Env{
		Settings: j.settings, Kafka: j.kafka, Catalog: j.catalog, Writes: j.writes, Lease: j.lease,
		Metrics: j.metrics, Status: j.status,
		JobStatus: j.Status,
	})
	j.ending = cluster.EndingDrained
	if j.settings.Cluster == nil {
		s := newSupervisor(j.services, solo{j.settings.Instance, j.lease, host}, j.lastCommit)
		err = s.run(ctx)
		j.left = s.left
		return err
	}
	// Only the coordinator applies --seek. Check the values before joining, so that a wrong one stops
	// this instance now, and not whenever it becomes the coordinator.
	if err := restore.CheckSeeks(ctx, *j.settings, j.kafka, j.catalog); err != nil {
		return err
	}
	advertise, err := cluster.OwnAddress(ctx, j.settings, j.kafka)
	if err != nil {
		return err
	}
	for {
		// ErrRejoin means that the instance has discarded its Raft log, and joins again.
		if err := j.runMember(ctx, host, advertise); !errors.Is(err, raftcoord.ErrRejoin) || ctx.Err() != nil {
			return err
		}
	}
}

// runMember joins the cluster, and runs until the instance stops or is no longer a member. An
// ephemeral instance may then return raftcoord.ErrRejoin, in order to join as a new member.
func (j *Job) runMember(ctx context.Context, host *worker.Host, advertise string) error {
	node, err := cluster.Join(cluster.Options{
		Settings: j.settings, Status: j.status, Host: host, Watchdog: j.watchdog, Shutdown: j.shutdown, View: j,
		Advertise: advertise, Kafka: j.kafka, StopWait: j.preloadTime(),
		Catalog: j.catalog, Check: j.revisionCheck(), LeaveBy: j.drainDeadline, OwesPause: j.owesPause,
	})
	if err != nil {
		return err
	}
	j.setPeers(node)
	s := newSupervisor(j.services, node, j.lastCommit)
	j.ending, err = node.Run(ctx, j.afterPreflight(node, s.run))
	j.left = s.left
	if errors.Is(err, raftcoord.ErrRejoin) {
		j.settings.Logger.Warn("this instance has discarded its Raft log", "because", err)
		j.status.SetCause(jobstatus.Recovering, err)
	}
	return err
}

// Hangs delivers an error if the job can continue only in another process. Run does not return
// then, and Close must not be called.
func (j *Job) Hangs() <-chan error { return j.watchdog.Hangs() }
