package sidecar

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/sidecar/internal/plans"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/sidecar/internal/worker"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// attempt is one run of the job from a restore to its end, as its coordinator sees it. What each instance does of it is a share.
type attempt struct {
	job        *Job
	number     record.Attempt
	run        string
	partitions topology.Partitions
	// outputs are the topics that are written to, the ledger among them.
	outputs []checkpoint.Topic
	// ledger is the id of the topic in which checkpoints are committed.
	ledger record.TopicID
	plan   *topology.Plan
	// basic is true if plan lacks the record checks, because a worker does not have them.
	basic bool
	// transitions say which stored state each operator continues with.
	transitions []topology.Transition
	base        base
	// failedBefore says that attempts have stored something since the last committed checkpoint was begun.
	failedBefore bool
	// restoring says that the attempt begins with a savepoint, and not with a checkpoint.
	restoring bool
	// claimed is the savepoint that the job deletes after its next checkpoint.
	claimed     *checkpoint.Saved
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
	if err := a.layOut(ctx); err != nil {
		return a, err
	}
	a.buildTransactions()
	if err := a.recover(ctx); err != nil {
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
	err := a.deploy(ctx)
	a.took = steps{settled.Sub(a.began), staffed.Sub(settled), time.Since(staffed)}
	return a, err
}

// layOut asks for the partition counts and makes the plan.
func (a *attempt) layOut(ctx context.Context) (err error) {
	s := a.job.settings
	_ = a.job.cluster.Look(ctx, settings.Topics(s)...) // what is wrong with a topic is said below, for each
	inputs, _ := s.Graph.Topics()
	a.partitions = topology.Partitions{}
	for i, name := range settings.Topics(s) {
		t, err := a.job.topic(ctx, name)
		if err != nil {
			return err
		}
		a.partitions[name] = len(t.Partitions)
		if i >= len(inputs) {
			a.outputs = append(a.outputs, checkpoint.Topic{Topic: name, ID: record.TopicID(t.ID), Partitions: len(t.Partitions)})
		}
	}
	a.plan, err = topology.NewPlan(a.job.settings.Graph, a.partitions, a.job.settings.Subtasks)
	return err
}

// build makes what runs beside the workers.
func (a *attempt) build() (err error) {
	s := a.job.settings
	a.checkpoints = newCheckpoints(a)
	a.coordinator, err = coordinator.New(coordinator.Options{
		Core: barrier.CoordinatorOptions{
			Attempt: a.number, Subtasks: a.plan.Subtasks, Next: a.base.checkpoint + 1,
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
		Attempt: a.number, Run: a.run, Kafka: a.job.cluster.ID(), Partitions: a.partitions, Subtasks: a.plan.Subtasks, Groups: a.plan.Groups, Plan: plans.Digest(a.plan, a.job.settings.Graph),
		Checkpoint: a.base.checkpoint, Manifest: a.base.manifest.Name, Positions: a.base.positions, States: a.base.states, Members: a.members,
		Restoring: a.restoring, InFlight: a.base.inFlight, Alignment: a.job.settings.Checkpoint.Alignment,
		ReportIdle: a.job.settings.Checkpoint.IdleInterval > 0, Checks: !a.basic,
		CanonicalKeys: a.plan.CanonicalKeys(),
	}
	if a.base.savepoint != nil {
		d.Savepoint = a.base.savepoint.Name
	}
	if len(a.workers) > 1 {
		if err := a.job.catalog.Announce(ctx, a.run); err != nil {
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
	if err := a.job.catalog.Withdraw(ctx, a.run); err != nil {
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
	if len(a.base.inFlight) > 0 {
		a.job.settings.Logger.Info("input waits for the records that were on their way at the checkpoint", "attempt", a.number)
	}
}

// Resume implements coordinator.Subtasks.
func (a *attempt) Resume() {
	for _, w := range a.workers {
		w.Resume()
	}
	a.job.settings.Logger.Info("the records that were on their way are processed", "attempt", a.number)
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
