package sidecar

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/sidecar/internal/plans"
	"github.com/weirstream/weir/sidecar/internal/restore"
	"github.com/weirstream/weir/sidecar/internal/worker"
	"github.com/weirstream/weir/txsink"
)

// attempt is one run of the job from a restore to its end, as its coordinator sees it. What each instance does of it is a share.
type attempt struct {
	job *Job
	// Point is complete once recovery has succeeded.
	restore.Point
	// basic is true if Plan lacks the record checks, because a worker does not have them.
	basic       bool
	members     []control.Member
	workers     []worker.Worker
	txns        *txsink.Transactions
	written     written
	checkpoints *checkpoints
	coordinator *coordinator.Coordinator
	began       time.Time
	// took are the times that the steps up to the first record have taken.
	took steps
}

// steps are the parts of a start.
type steps struct {
	// settle ends what was before, staff finds the workers, restore has them restore.
	settle, staff, restore time.Duration
}

// newAttempt recovers, and has the workers restore. What it opened is closed by close, also after an error.
func (j *Job) newAttempt(ctx context.Context) (*attempt, error) {
	a := &attempt{job: j, began: time.Now(), written: written{by: map[record.Identity][]txsink.LastOffset{}}}
	var err error
	if a.Layout, err = j.resolver.LayOut(ctx); err != nil {
		return a, err
	}
	a.buildTransactions()
	if a.Point, err = j.resolver.Resolve(ctx, a.Layout, a.txns, a.began); err != nil {
		return a, err
	}
	settled := time.Now()
	if err := a.staff(ctx); err != nil {
		return a, err
	}
	if err := a.build(); err != nil {
		return a, err
	}
	staffed := time.Now()
	err = a.deploy(ctx)
	a.took = steps{settled.Sub(a.began), staffed.Sub(settled), time.Since(staffed)}
	return a, err
}

// build makes what runs beside the workers.
func (a *attempt) build() (err error) {
	s := a.job.settings
	a.checkpoints = newCheckpoints(a)
	a.coordinator, err = coordinator.New(coordinator.Options{
		Core: barrier.CoordinatorOptions{
			Attempt: a.Number, Subtasks: a.Plan.Subtasks, Next: a.Base.Checkpoint + 1,
			Slots: s.Checkpoint.Transactions, MaxInFlight: s.Checkpoint.InFlight,
		},
		Interval: s.Checkpoint.Interval, TransactionTimeout: s.Timeouts.Transaction,
		Transactions: &transactions{a.txns, agreement{agree: a.agree}}, Checkpoints: a.checkpoints, Subtasks: a, Observer: observer{a.job.metrics},
		Idle: idleOptions(s, a.txns.Pulse(), a.job.status.Warn),
	})
	return err
}

// deploy has all workers restore at the same time.
func (a *attempt) deploy(ctx context.Context) error {
	d := control.Deploy{
		Attempt: a.Number, Run: a.Run, Kafka: a.job.cluster.ID(), Partitions: a.Partitions, Subtasks: a.Plan.Subtasks, Groups: a.Plan.Groups, Plan: plans.Digest(a.Plan, a.job.settings.Graph),
		Checkpoint: a.Base.Checkpoint, Manifest: a.Base.Manifest.Name, Positions: a.Base.Positions, States: a.Base.States, Members: a.members,
		Restoring: a.FromSavepoint, InFlight: a.Base.InFlight, Alignment: a.job.settings.Checkpoint.Alignment,
		ReportIdle: a.job.settings.Checkpoint.IdleInterval > 0, Checks: !a.basic,
		CanonicalKeys: a.Plan.CanonicalKeys(),
	}
	if a.Base.Savepoint != nil {
		d.Savepoint = a.Base.Savepoint.Name
	}
	if len(a.workers) > 1 {
		if err := a.job.catalog.Announce(ctx, a.Run); err != nil {
			return fmt.Errorf("checkpoint.store: %w", err)
		}
	}
	g, deploying := errgroup.WithContext(ctx)
	for _, w := range a.workers {
		g.Go(func() error { return w.Deploy(deploying, d, a.report) })
	}
	if err := g.Wait(); err != nil || len(a.workers) == 1 {
		return err
	}
	if err := a.job.catalog.Withdraw(ctx, a.Run); err != nil {
		a.job.settings.Logger.Debug("word of the attempt stays in the store until the next one", "error", err)
	}
	return nil
}

// report takes a subtask's word.
func (a *attempt) report(ctx context.Context, r control.Report) error {
	if a.job.settings.ExactlyOnce() && r.Acknowledges() {
		a.written.add(r.Identity, r.Written)
	}
	return a.coordinator.Report(ctx, r.Report)
}

// Begin implements coordinator.Subtasks.
func (a *attempt) Begin(first record.Identity) {
	for _, w := range a.workers {
		w.Begin(first)
	}
	a.job.began(a)
	if len(a.Base.InFlight) > 0 {
		a.job.settings.Logger.Info("input waits for the records that were on their way at the checkpoint", "attempt", a.Number)
	}
}

// Resume implements coordinator.Subtasks.
func (a *attempt) Resume() {
	for _, w := range a.workers {
		w.Resume()
	}
	a.job.settings.Logger.Info("the records that were on their way are processed", "attempt", a.Number)
}

// Trigger implements coordinator.Subtasks.
func (a *attempt) Trigger(b record.Barrier) {
	for _, w := range a.workers {
		w.Trigger(b)
	}
}

// errDrained ends the group of an attempt whose last checkpoint is committed.
var errDrained = errors.New("drained")

// work runs until the attempt is drained (nil) or fails.
func (a *attempt) work(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	returned := a.job.watchdog.Watch(ctx)
	defer returned()
	for _, w := range a.workers {
		g.Go(func() error { return w.Run(ctx) })
	}
	g.Go(func() error {
		if err := a.coordinator.Run(ctx); err != nil {
			return err
		}
		return errDrained
	})
	err := g.Wait()
	if errors.Is(err, errDrained) {
		return nil
	}
	if failing := a.job.writes.Failure(); failing != nil && errors.Is(err, barrier.ErrExpiring) {
		err = fmt.Errorf("%w: %w", err, failing) // which is what the transaction has waited for
	}
	return a.blame(err)
}

// blame names the instance that a checkpoint has waited for until its transaction came near its timeout, where that is a single one.
func (a *attempt) blame(err error) error {
	var waiting *coordinator.WaitingError
	if !errors.As(err, &waiting) || len(a.members) < 2 {
		return err
	}
	for _, m := range a.members {
		if !slices.ContainsFunc(waiting.Subtasks, func(subtask int) bool { return !slices.Contains(m.Subtasks, subtask) }) {
			return &SlowMemberError{Instance: m.ID, Cause: err}
		}
	}
	return err
}

// committed says that the attempt got somewhere.
func (a *attempt) committed() bool {
	return a.coordinator != nil && a.coordinator.Status().Last.Checkpoint > 0
}

// close frees what the attempt holds, after work.
func (a *attempt) close() {
	if a.checkpoints != nil {
		a.checkpoints.close()
	}
	for _, w := range a.workers {
		w.Close()
	}
}
