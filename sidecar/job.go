package sidecar

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/duplicate"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/inputwatch"
	"github.com/weirstream/weir/sidecar/internal/preflight"
	"github.com/weirstream/weir/sidecar/internal/process"
	"github.com/weirstream/weir/sidecar/internal/restore"
	"github.com/weirstream/weir/sidecar/internal/statedir"
	"github.com/weirstream/weir/sidecar/internal/status"
	"github.com/weirstream/weir/sidecar/internal/storeio"
	"github.com/weirstream/weir/sidecar/internal/worker"
)

// Job is one instance of a job.
type Job struct {
	settings *Settings
	// cluster and catalog are there once connect has succeeded.
	cluster *kafka.Cluster
	catalog *checkpoint.Catalog
	metrics *admin.Metrics
	writes  *storeio.Writes
	status  *status.Tracker
	started time.Time
	// backOff is the pause after the next failure of a coordinator that has let another one try. The coordinating goroutine owns it.
	backOff  time.Duration
	stop     chan struct{}
	stopOnce sync.Once
	watchdog process.Watchdog
	// peers is this instance among those of the job, nil where there is only one.
	peers atomic.Pointer[cluster]
	// host runs the subtasks of this instance. It is set once connect has succeeded.
	host *worker.Host
	// lease is held while Run runs. Run owns it, duplicates and resolver.
	lease      *statedir.Lease
	duplicates *duplicate.Detector
	resolver   *restore.Resolver
	// worked is the last attempt that has come as far as to work, and may have left a transaction open. Run owns it.
	worked *attempt
	// ending is what became of the work when Run returned nil.
	ending string
	// left is what an attempt left behind that could not be drained in time. Run owns it.
	left *leftovers
}

// New returns an instance that Run runs.
func New(s Settings) *Job {
	if s.Timeouts.Missing == 0 {
		s.Timeouts.Missing = consumer.MissingAfter
	}
	j := &Job{settings: &s, metrics: admin.NewMetrics(), started: time.Now(), stop: make(chan struct{}), watchdog: process.NewWatchdog()}
	j.status = status.NewTracker(s.Logger)
	j.writes = storeio.NewWrites(&s)
	return j
}

// connect opens the checkpoint store, connects to Kafka and checks that the cluster fits the job.
func (j *Job) connect(ctx context.Context) error {
	s := j.settings
	j.status.SetState(admin.Starting, "opening the checkpoint store "+s.Checkpoint.Store.String())
	var err error
	if j.catalog, err = storeio.Open(ctx, s); err != nil {
		return err
	}
	j.status.SetState(admin.Starting, "connecting to Kafka at "+strings.Join(s.Kafka.Brokers, ", "))
	ctx, cancel := context.WithTimeoutCause(ctx, s.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	cluster, err := preflight.Connect(ctx, s)
	if err != nil {
		return err
	}
	j.cluster = cluster
	j.status.SetState(admin.Starting, "checking topics, rights and settings of the brokers")
	if err := preflight.Check(ctx, cluster, s); err != nil {
		return err
	}
	j.status.SetConnected()
	return nil
}

// Close closes the connections to Kafka, after Run.
func (j *Job) Close() {
	j.unclaim()
	if j.cluster != nil {
		j.cluster.Close()
	}
}

// Stop asks for a last checkpoint, after whose commit Run returns nil. Any goroutine may call it, repeatedly.
func (j *Job) Stop() { j.stopOnce.Do(func() { close(j.stop) }) }

// Metrics are what the job reports of itself.
func (j *Job) Metrics() *admin.Metrics { return j.metrics }

// Run connects, and runs attempts until a stop has drained the job (nil), ctx ends, or an error comes up that no restart can
// mend. A stop that cannot be completed in time ends with a *StopError. It is called once.
func (j *Job) Run(ctx context.Context) error {
	err := j.run(ctx)
	if err != nil && ctx.Err() == nil && j.stopping() && !failure.IsFinal(err) {
		err = j.unfinished(err)
	}
	undrained := (*StopError)(nil)
	switch {
	case err == nil:
		j.status.SetState(admin.Stopped, "")
	case errors.As(err, &undrained):
		j.status.SetState(admin.Stopped, err.Error())
	case ctx.Err() == nil:
		j.status.SetState(admin.Failed, err.Error())
	}
	return err
}

// Claim takes the state folder for this process, as Run would. It fails with *AnotherInstanceError where another process
// has it: whoever calls it before Run learns that before a port is in the way. Close gives the folder back.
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
	ctx, cancel := j.boundStop(ctx)
	defer cancel()
	for _, w := range j.settings.Warnings {
		j.status.Warn(w)
	}
	stopLogging := status.LogUnseenFields(j.settings.Graph, j.settings.Logger)
	defer stopLogging()
	if err := j.connect(ctx); err != nil {
		return err
	}
	j.host = worker.NewHost(worker.Env{
		Settings: j.settings, Kafka: j.cluster, Catalog: j.catalog, Writes: j.writes, Lease: j.lease, Metrics: j.metrics, Status: j.status,
	})
	j.duplicates = duplicate.NewDetector(duplicate.Options{Settings: j.settings, Catalog: j.catalog, Status: j.status, Shutdown: j.stop, Owner: j.owner})
	j.resolver = &restore.Resolver{Options: restore.Options{
		Settings: j.settings, Kafka: j.cluster, Catalog: j.catalog, Lease: j.lease, Status: j.status, Duplicates: j.duplicates,
		Owner: j.owner, LastAttempt: func() record.Attempt { return j.peers.Load().newest() },
	}}
	j.ending = endingDrained
	if j.settings.Cluster == nil {
		return j.attempts(ctx)
	}
	c, err := j.joinCluster()
	if err != nil {
		return err
	}
	j.peers.Store(c)
	return c.run(ctx)
}

func (j *Job) attempts(ctx context.Context) error {
	unwatch := inputwatch.Start(ctx, inputwatch.Options{
		Settings: j.settings, Kafka: j.cluster, Catalog: j.catalog, Lease: j.lease, LastCommit: j.lastCommit, Report: j.status.SetRisks,
	})
	defer unwatch()
	pause, fenced := max(j.settings.Restart.Min, j.backOff), 0
	j.backOff = 0
	for {
		a, err := j.once(ctx)
		peers := j.peers.Load()
		if err == nil {
			if peers != nil {
				_ = peers.judge(a, nil) // no attempt has failed
			}
			if j.stopping() || ctx.Err() != nil {
				return nil // what ended ctx came after the last commit
			}
			pause = j.settings.Restart.Min // drained for a rebalance
			j.duplicates.SetAlone(true)
			continue
		}
		if ctx.Err() != nil {
			j.relinquish(ctx)
			return context.Cause(ctx)
		}
		if cure := process.FileLimitHint(err); cure != "" {
			err = fmt.Errorf("%w%s", err, cure)
		}
		if fenced = timesFenced(fenced, a, err); fenced > 0 && j.settings.ExactlyOnce() {
			if rival := j.duplicates.CheckFenced(ctx, a.txns, fenced); rival != nil {
				err = fmt.Errorf("%w (%w)", rival, err)
			}
		}
		again := !failure.IsFinal(err)
		j.status.NoteFailure(a.Number, err, again)
		if !again || j.stopping() {
			a.abandon(ctx)
			return err
		}
		if peers != nil {
			if gives := peers.judge(a, err); gives != nil {
				a.abandon(ctx)
				j.backOff = min(2*pause, j.settings.Restart.Max)
				return errors.Join(j.pause(ctx, pause, err), gives)
			}
		}
		if a.committed() {
			pause = j.settings.Restart.Min
			j.duplicates.SetAlone(false) // whether somebody else has committed since, the ledger tells
		}
		if lost := (*LostMemberError)(nil); errors.As(err, &lost) && a.committed() {
			continue // which says nothing of those that are left
		}
		if err := j.pause(ctx, pause, err); err != nil {
			a.abandon(ctx)
			return err
		}
		pause = min(2*pause, j.settings.Restart.Max)
	}
}

// timesFenced counts how often in a row attempts may have been fenced before they got anywhere.
func timesFenced(before int, a *attempt, err error) int {
	switch {
	case !failure.MayBeFenced(err):
		return 0
	case a.committed():
		return 1
	}
	return before + 1
}

// pause waits before another attempt.
func (j *Job) pause(ctx context.Context, pause time.Duration, cause error) error {
	j.settings.Logger.Error("the attempt ended, another one follows", "pause", pause, "error", cause)
	j.status.SetState(admin.Recovering, cause.Error())
	select {
	case <-time.After(pause):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-j.stop:
		return cause
	}
}

// once runs one attempt.
func (j *Job) once(ctx context.Context) (*attempt, error) {
	j.status.SetState(admin.Recovering, "")
	j.writes.Reset()
	closing, over := context.WithCancel(ctx)
	returned := j.watchdog.Watch(closing)
	defer returned()
	a, err := j.newAttempt(ctx)
	defer a.close()
	defer over()
	if err != nil {
		return a, err
	}
	j.status.SetCoordinated(a)
	defer j.status.SetCoordinated(nil)
	done := make(chan struct{})
	defer close(done)
	go a.awaitStop(done)
	if j.peers.Load() != nil {
		go a.show(done)
	}
	j.worked = a
	err = a.work(ctx)
	if errors.Is(context.Cause(ctx), errStopTimeout) {
		j.left = a.leave(ctx)
	}
	return a, err
}

// began is called when an attempt starts to process.
func (j *Job) began(a *attempt) {
	j.status.SetState(admin.Running, "")
	process.ReleaseProgramPages()
	j.settings.Logger.Info("processing", "job", j.settings.Job, "attempt", a.Number, "checkpoint", a.Base.Checkpoint, "subtasks", a.Plan.Subtasks,
		"settled_in", a.took.settle.Round(time.Millisecond), "staffed_in", a.took.staff.Round(time.Millisecond),
		"restored_in", a.took.restore.Round(time.Millisecond))
}

// Hangs delivers an error where the job can only go on in another process. Run does not return then, and Close must not be called.
func (j *Job) Hangs() <-chan error { return j.watchdog }
