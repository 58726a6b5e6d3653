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
	"github.com/weirstream/weir/internal/topiclimits"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/process"
	"github.com/weirstream/weir/sidecar/internal/statedir"
	"github.com/weirstream/weir/sidecar/internal/storeio"
)

// Job is one instance of a job.
type Job struct {
	settings *Settings
	// cluster and catalog are there once connect has succeeded.
	cluster  *kafka.Cluster
	catalog  *checkpoint.Catalog
	metrics  *admin.Metrics
	failures admin.Failures
	retries  admin.Retries
	writes   *storeio.Writes
	inFlight inFlight
	risks    risks
	warnings warnings
	limits   topiclimits.Registry
	started  time.Time
	// backOff is the pause after the next failure of a coordinator that has let another one try. The coordinating goroutine owns it.
	backOff  time.Duration
	stop     chan struct{}
	stopOnce sync.Once
	watchdog process.Watchdog
	mu       struct {
		sync.Mutex
		// current is the attempt that is built and runs.
		current *attempt
		// share is what this instance does of an attempt.
		share *share
		// ranIn is the instance that each subtask ran in last, as far as this one knows.
		ranIn  []string
		state  admin.State
		reason string
		// committed is the last checkpoint that this instance has committed or was told of.
		committed checkpoint.Ref
		// shown is what the last attempt said of that, for as long as there is no other and nobody else coordinates.
		shown *admin.Committed
		// connected says that the cluster fits the job.
		connected bool
		// attempt is the number of the attempt, also while it recovers; began is when it began.
		attempt record.Attempt
		began   time.Time
	}
	// peers is this instance among those of the job, nil where there is only one.
	peers atomic.Pointer[cluster]
	// slot is full while a share is in this process: one at a time uses the state folder.
	slot chan struct{}
	// filesNeeded is the number of files that a warning has told of. Whoever fills slot owns it.
	filesNeeded int
	// lease is held while Run runs; alone says that no other instance was seen at work, sameKafka that the brokers are those of the checkpoints. Run owns all.
	lease            *statedir.Lease
	alone, sameKafka bool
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
	j := &Job{settings: &s, metrics: admin.NewMetrics(), started: time.Now(), stop: make(chan struct{}), watchdog: process.NewWatchdog(), slot: make(chan struct{}, 1)}
	j.warnings.logger = s.Logger
	j.writes = storeio.NewWrites(&s)
	j.setState(admin.Starting, "")
	return j
}

// connect opens the checkpoint store, connects to Kafka and checks that the cluster fits the job.
func (j *Job) connect(ctx context.Context) error {
	s := j.settings
	j.setState(admin.Starting, "opening the checkpoint store "+s.Checkpoint.Store.String())
	var err error
	if j.catalog, err = storeio.Open(ctx, s); err != nil {
		return err
	}
	j.setState(admin.Starting, "connecting to Kafka at "+strings.Join(s.Kafka.Brokers, ", "))
	ctx, cancel := context.WithTimeoutCause(ctx, s.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	cluster, err := j.open(ctx)
	if err != nil {
		return err
	}
	j.cluster = cluster
	j.setState(admin.Starting, "checking topics, rights and settings of the brokers")
	if err := j.negotiate(ctx); err != nil {
		return err
	}
	if err := j.preflight(ctx); err != nil {
		return err
	}
	j.mu.Lock()
	j.mu.connected = true
	j.mu.Unlock()
	return nil
}

// open waits for brokers that have not started yet: a sidecar may come up before they do.
func (j *Job) open(ctx context.Context) (cluster *kafka.Cluster, err error) {
	waiting := false
	err = kafka.Repeat(ctx, "connect to Kafka", func() (err error) {
		cluster, err = kafka.Open(ctx, j.settings.Kafka)
		return err
	}, func(err error) bool {
		again := kafka.Unreachable(err) && ctx.Err() == nil
		if again && !waiting {
			waiting = true
			j.settings.Logger.Warn("no broker is there yet, trying again", "for", j.settings.Timeouts.Start, "error", err)
		}
		return again
	})
	return cluster, err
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
		j.setState(admin.Stopped, "")
	case errors.As(err, &undrained):
		j.setState(admin.Stopped, err.Error())
	case ctx.Err() == nil:
		j.setState(admin.Failed, err.Error())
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
		j.warnings.add(w)
	}
	stopLogging := logUnseenFields(j.settings.Graph, j.settings.Logger)
	defer stopLogging()
	if err := j.connect(ctx); err != nil {
		return err
	}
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
	unwatch := j.watchInputs(ctx)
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
			pause, j.alone = j.settings.Restart.Min, true // drained for the sake of other workers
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
			if rival := a.rival(ctx, fenced); rival != nil {
				err = fmt.Errorf("%w (%w)", rival, err)
			}
		}
		again := !failure.IsFinal(err)
		j.noteFailure(a.number, err, again)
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
			j.alone = false // whether somebody else has committed since, the ledger tells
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
	j.setState(admin.Recovering, cause.Error())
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
	j.setState(admin.Recovering, "")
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
	j.setCurrent(a)
	defer j.setCurrent(nil)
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

func (j *Job) setCurrent(a *attempt) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if before := j.mu.current; before != nil {
		var s admin.Status
		before.fillCheckpoints(&s, before.coordinator.Status())
		j.mu.shown = s.Checkpoints.Committed
	}
	j.mu.current = a
}

// follows is called when another instance coordinates the job, which knows better what is committed.
func (j *Job) follows() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.mu.shown = nil
}

func (j *Job) currentState() admin.State {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.mu.state
}

func (j *Job) setState(s admin.State, reason string) {
	j.mu.Lock()
	j.mu.state, j.mu.reason = s, reason
	j.mu.Unlock()
}

// lastAttempt is the number of the latest attempt in this process, 0 before the first.
func (j *Job) lastAttempt() record.Attempt {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.mu.attempt
}

// attemptIs is called when an attempt knows its number.
func (j *Job) attemptIs(n record.Attempt, began time.Time) {
	j.mu.Lock()
	j.mu.attempt, j.mu.began = n, began
	j.mu.Unlock()
}

// setShare says what this instance does of an attempt, nil for nothing.
func (j *Job) setShare(s *share) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if before := j.mu.share; before != nil && before != s {
		j.retries.Add(before.writer.Stats().Retries())
	}
	j.mu.share = s
}

// noteFailure keeps the end of an attempt for those who look.
func (j *Job) noteFailure(n record.Attempt, err error, again bool) {
	j.failures.Record(admin.Failure{Time: time.Now(), Attempt: int64(n), Cause: failure.CauseOf(err), Error: err.Error()}, again)
}

// tried counts an error that was tried again.
func (j *Job) tried(err error) {
	j.retries.Record(kafka.CodeOf(err), err)
	j.settings.Logger.Debug("trying again", "error", err)
}

// began is called when an attempt starts to process.
func (j *Job) began(a *attempt) {
	j.setState(admin.Running, "")
	process.ReleaseProgramPages()
	j.settings.Logger.Info("processing", "job", j.settings.Job, "attempt", a.number, "checkpoint", a.base.checkpoint, "subtasks", a.plan.Subtasks,
		"settled_in", a.took.settle.Round(time.Millisecond), "staffed_in", a.took.staff.Round(time.Millisecond),
		"restored_in", a.took.restore.Round(time.Millisecond))
}

// Hangs delivers an error where the job can only go on in another process. Run does not return then, and Close must not be called.
func (j *Job) Hangs() <-chan error { return j.watchdog }
