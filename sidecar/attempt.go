package sidecar

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/sidecar/internal/deliver"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/tablefiles"
	"github.com/weirstream/weir/sidecar/internal/monitor/lasting"
	"github.com/weirstream/weir/sidecar/internal/monitor/phasetrace"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
	"github.com/weirstream/weir/txsink"
)

// attempt is one run of the job from a restore to its end, as its coordinator sees it. Each
// instance's part of it is a worker.Deployment.
type attempt struct {
	services
	membership membership
	// Point is where the attempt starts: its number, its plan, and in Base the restored checkpoint.
	// It is complete once recovery has succeeded.
	restore.Point
	team worker.Team
	txns *txsink.Transactions
	// written collects the last output offsets of each transaction, for its commit.
	written written
	// idleness collects how long each input partition has been quiet, for the next attempt.
	idleness finalIdleness
	marks    readmark.Collector
	// cursors are those of services, and delivered those of the other destinations.
	cursors, delivered *deliver.Cursors
	// cuts collects where settled checkpoints end in the topics of database tables.
	cuts *deliver.CutTracker
	// tables has the content of the sources that read a file.
	tables      *tablefiles.Set
	checkpoints *checkpoints
	// spans times the phases of each checkpoint, for traces, metrics and the status.
	spans       *phasetrace.Checkpoints
	coordinator *coordinator.Coordinator
	began       time.Time
	// took has the durations of the attempt's start-up steps, for the log.
	took steps
	// bound is nil in a job without --until.
	bound *bounded.Tracker
	// tracker derives from the subtasks' reports the offsets that the job has written in its output
	// topics, and the progress of a repair. It is nil in a job without transactions.
	tracker *repair.Tracker
	// databases matters when a repair sends tombstones to a database. A database may treat two keys
	// as one, such as '070' and '70', so a tombstone can delete a correct row. databases finds out
	// whether that may have happened.
	databases *repair.Databases
	// keeper carries the known damage and the totals from one checkpoint to the next.
	keeper *lasting.Keeper
	// quiet notes where the event time of a partition leaps, and unsorted where its records are far
	// out of order. A later repair uses these notes to estimate the event times of input records
	// that Kafka has deleted by then.
	quiet    repair.QuietPeriods
	unsorted repair.UnsortedInput
	// handsOver is true if another revision is about to rebuild the job, and this attempt only
	// prepares that: the old pipeline stops reading and writes all results that are due. See
	// services.owesPause. It has nothing to do with the handover of an instance in handover.go.
	handsOver bool
	// unmerged is true if the attempt repeats one that has failed on a merged row, which is a row
	// that stands for several changes. This attempt merges no changes, so its error names the input
	// record.
	unmerged bool
	// unmergedTopics tells the status where merging is off. It is set when the attempt is deployed.
	unmergedTopics atomic.Pointer[[]jobstatus.Unmerged]
	// overtakes is true if barriers may overtake records although the settings do not say so.
	overtakes bool
	// draining is true once drain was called.
	draining atomic.Bool
	// resumed is true after the first call of Resume. The coordinator's loop owns it.
	resumed bool
}

// steps are the parts of a start.
type steps struct {
	// resolve covers recovery, assign the selection of workers, and restore their deployment.
	resolve, assign, restore time.Duration
}

// build creates the coordinator's components of the attempt.
func (a *attempt) build() (err error) {
	s := a.settings
	a.cursors, a.delivered = deliver.NewCursors(a.Base.Cursors), deliver.NewCursors(a.Sinks.Delivered)
	a.cuts = deliver.NewCutTracker(s, a.Written(), a.WrittenBefore, a.Sinks.Cuts)
	a.bound = bounded.NewTracker(a.Bound, a.Ends, a.StartPositions())
	a.tracker = repair.NewTracker(a.WrittenBefore, a.Repair)
	a.databases = a.tracker.AwaitDatabases(a.settings.Graph)
	a.quiet.Observe(a.StartPositions(), a.WrittenBefore)
	a.keeper = lasting.NewKeeper(s, a.catalog, a.Lasting)
	a.checkpoints = newCheckpoints(a)
	a.spans = phasetrace.NewCheckpoints(s.Tracer, a.Number, observer{a.metrics, a.status})
	a.coordinator, err = coordinator.New(coordinator.Options{
		Core: barrier.CoordinatorOptions{
			Attempt: a.Number, Subtasks: a.Plan.Subtasks, Next: a.Base.Checkpoint + 1,
			Slots: s.Checkpoint.Transactions, MaxInFlight: s.Checkpoint.InFlight,
		},
		Interval: s.Checkpoint.Interval, TransactionTimeout: s.Timeouts.Transaction,
		Transactions: &transactions{a.txns, agreement{agree: a.membership.Replicate}, a.Repair},
		Checkpoints:  a.checkpoints, Subtasks: a, Observer: a.spans,
		Idle: idleOptions(s, a.txns.Pulse(), a.status.Warn),
	})
	return err
}

// deploy has all workers restore at the same time. If there are several, it first writes a marker
// to the checkpoint store. Each worker must find that marker, which proves that they share one
// store.
func (a *attempt) deploy(ctx context.Context) error {
	d, err := worker.SpecOf(a.settings, a.kafka, &a.Point)
	if err != nil {
		return err
	}
	d.Members, d.TableFiles = a.team.Members, a.tables.Stored()
	d.Merges = !a.unmerged
	if a.overtakes {
		worker.AllowOvertaking(&d)
	}
	a.unmergedTopics.Store(new(worker.UnmergedTopics(a.Plan, &d, a.settings)))
	d.TailBytes = tailBytes(a.settings, plans.KeyedSteps(a.Plan)*a.Plan.Subtasks)
	// The quiet times of the partitions belong to the last checkpoint of the previous attempt, and
	// do not apply to the state of a savepoint.
	if !a.FromSavepoint {
		d.Idleness = a.membership.Idleness(d.Manifest)
	}

	if len(a.team.Workers) > 1 {
		if err := a.catalog.Announce(ctx, a.Run); err != nil {
			return fmt.Errorf("checkpoint.store: %w", err)
		}
	}
	if err := a.deployWorkers(ctx, d); err != nil || len(a.team.Workers) == 1 {
		return err
	}
	if err := a.catalog.Withdraw(ctx, a.Run); err != nil {
		a.settings.Logger.Debug("could not remove the attempt marker from the checkpoint store; "+
			"the next attempt removes it", "error", err)
	}
	return nil
}

// deployWorkers waits until all workers are ready, or one has failed or is cut off from a broker.
func (a *attempt) deployWorkers(ctx context.Context, d control.Deploy) error {
	watcher, ctx := errgroup.WithContext(ctx)
	workers, deploying := errgroup.WithContext(ctx)
	for _, w := range a.team.Workers {
		workers.Go(func() error { return w.Deploy(deploying, d, a.report) })
	}

	watcher.Go(workers.Wait)
	watcher.Go(func() error { return a.watchBlocked(deploying) })
	return watcher.Wait()
}

// report passes a subtask's report to each component that tracks a part of it, and then to the
// coordinator.
func (a *attempt) report(ctx context.Context, r control.Report) error {
	if a.settings.ExactlyOnce() && r.Acknowledges() {
		a.written.add(r.Identity, r.Written)
	}
	a.cursors.Update(r.Cursors)
	a.marks.Add(int64(r.Checkpoint), r.Marks)
	a.delivered.Update(r.Cursors)
	a.cuts.Report(r.Checkpoint, r.Unsettled)
	a.idleness.add(r.Idleness)
	a.bound.Report(&r)
	a.tracker.Report(&r)
	a.keeper.Report(&r)
	a.unsorted.Observe(&r.Report, a.WrittenBefore)
	return a.coordinator.Report(ctx, r.Report)
}

// Begin implements coordinator.Subtasks.
func (a *attempt) Begin(first record.Identity) {
	for _, w := range a.team.Workers {
		w.Begin(first)
	}
	a.announceCuts(a.Base.Checkpoint)
	a.started()
	if len(a.Base.InFlight) > 0 {
		a.settings.Logger.Info("input is paused until the in-flight records of the checkpoint are replayed",
			"attempt", a.Number)
	}
}

// announceCuts sends the workers the cuts as of the committed checkpoint n, if the job has any.
func (a *attempt) announceCuts(n record.CheckpointID) {
	cuts := a.cuts.Committed()
	if cuts == nil {
		return
	}
	for _, w := range a.team.Workers {
		w.SetCuts(n, cuts)
	}
}

// Resume implements coordinator.Subtasks.
func (a *attempt) Resume() {
	for _, w := range a.team.Workers {
		w.Resume()
	}
	if len(a.Base.InFlight) > 0 && !a.resumed {
		a.settings.Logger.Info("in-flight records are replayed; input resumes", "attempt", a.Number)
	}
	a.resumed = true
}

// Trigger implements coordinator.Subtasks.
func (a *attempt) Trigger(b record.Barrier) {
	for _, w := range a.team.Workers {
		w.Trigger(b)
	}
}

// errDrained ends the group of an attempt whose last checkpoint is committed.
var errDrained = errors.New("drained")

// work runs the workers, the coordinator and the watchers until the attempt is drained (nil) or
// fails. Each watcher looks for one reason to drain or abort the attempt, or to request a
// checkpoint.
func (a *attempt) work(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	returned := a.watchdog.Watch(ctx)
	defer returned()
	for _, w := range a.team.Workers {
		g.Go(func() error { return w.Run(ctx) })
	}
	g.Go(func() error {
		a.watchPartitions(ctx)
		return nil
	})
	g.Go(func() error {
		a.watchTopics(ctx)
		return nil
	})
	g.Go(func() error {
		a.keeper.Watch(ctx)
		return nil
	})
	g.Go(func() error { return a.watchOutputs(ctx) })
	g.Go(func() error { return a.watchTables(ctx) })
	g.Go(func() error { return a.watchStoredFiles(ctx) })
	g.Go(func() error { return a.watchBlocked(ctx) })
	g.Go(func() error { return a.watchBound(ctx) })
	g.Go(func() error { return a.watchRepair(ctx) })
	g.Go(func() error {
		if err := a.coordinator.Run(ctx); err != nil {
			return err
		}
		return errDrained
	})
	err := g.Wait()
	a.spans.Abandon(a.coordinator.Status().Open)
	if errors.Is(err, errDrained) {
		a.membership.KeepIdleness(a.idleness.at(a.coordinator.Status().Last.Manifest.Name))
		for _, w := range a.team.Workers {
			w.Drained()
		}
		return nil
	}
	if failing := a.writes.Failure(); failing != nil && errors.Is(err, barrier.ErrExpiring) {
		err = fmt.Errorf("%w: %w", err, failing) // the failing write is what delayed the transaction
	}
	return a.blame(err)
}

// blame returns a SlowMemberError if a checkpoint timed out waiting for the subtasks of a single
// instance. Otherwise it returns err.
func (a *attempt) blame(err error) error {
	var waiting *coordinator.WaitingError
	if !errors.As(err, &waiting) || len(a.team.Members) < 2 {
		return err
	}
	for _, m := range a.team.Members {
		if !slices.ContainsFunc(waiting.Subtasks, func(subtask int) bool { return !slices.Contains(m.Subtasks, subtask) }) {
			return &SlowMemberError{Instance: m.ID, Cause: err}
		}
	}
	return err
}

// committed reports whether the attempt has committed a checkpoint.
func (a *attempt) committed() bool {
	return a.coordinator != nil && a.coordinator.Status().Last.Checkpoint > 0
}

// close frees what the attempt holds, after work.
func (a *attempt) close() {
	if a.checkpoints != nil {
		a.checkpoints.close()
	}
	for _, w := range a.team.Workers {
		w.Close()
	}
}

// started is called when an attempt starts to process.
func (a *attempt) started() {
	a.status.SetState(jobstatus.Running, "")
	a.settings.Logger.Info("processing", "job", a.settings.Job, "attempt", a.Number, "checkpoint", a.Base.Checkpoint,
		"subtasks", a.Plan.Subtasks,
		"resolved_in", a.took.resolve.Round(time.Millisecond), "assigned_in", a.took.assign.Round(time.Millisecond),
		"restored_in", a.took.restore.Round(time.Millisecond))
}
