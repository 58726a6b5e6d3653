package sidecar

import (
	"context"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
	"github.com/weirstream/weir/sidecar/internal/state/correct"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
)

// This file has the coordinator's part in a repair, whose rules are in internal/state/repair. A
// repair has up to three phases: the old pipeline pauses, the new one replays the input, and the
// job corrects the output topics. An attempt runs only one phase. The orders are the request for a
// rebuild, which weir rebuild writes to the checkpoint store.

// The coordinator polls the request for a rebuild and the progress of a repair. The interval grows
// from minRepairPoll to maxRepairPoll, or to maxRequestPoll in a job without a repair.
const minRepairPoll, maxRepairPoll, maxRequestPoll = 100 * time.Millisecond, 500 * time.Millisecond, 5 * time.Second

// watchRepair shows the progress of a repair, and drains the attempt when another phase is due.
func (a *attempt) watchRepair(ctx context.Context) error {
	// A job without transactions, or a bounded run, cannot be repaired.
	if a.tracker == nil || a.Bound != nil {
		return nil
	}
	defer a.rollback.SetRepair("")
	a.noteCompactionLags(ctx)

	backlog := a.tracker.WatchBacklog(
		&repair.Job{Settings: a.settings, Kafka: a.kafka, Sources: a.Plan.Sources}, a.StartPositions())
	pause := backoff.Delay{Min: minRepairPoll, Max: maxRequestPoll}
	if a.Repair != nil {
		pause.Max = maxRepairPoll
	}
	for a.tracker.Await(ctx, pause.Next()) == nil {
		// Store where the event time of the input has leapt, and where records were far out of
		// order. A later repair needs those notes, when Kafka may have deleted the records.
		a.quiet.Store(ctx, a.catalog)
		a.unsorted.Store(ctx, a.catalog)
		orders, err := a.readOrders(ctx, a.WrittenBefore.Revision)
		if err != nil { // a failing store also fails the checkpoints, which report it
			continue
		}

		r := a.tracker.Progress()
		orders.HandsOver = a.handsOver
		orders.Earlier = a.EarlierRevisions
		// The attempt ends in three cases. Another phase is due. Or the attempt exists only to
		// pause before another revision takes over (handsOver), and no repair is under way. Or a
		// rollback is requested, which only a new attempt can carry out.
		if orders.EndsAttempt(r) || a.handsOver && r == nil || a.owesRollback(ctx) {
			a.status.NoteDrain(a.Number, "a repair begins or ends a phase")
			a.drain()
			return nil
		}
		if r != nil {
			a.rollback.SetRepair(orders.Describe(r))
		}
		if a.repairNeedsCheckpoint(ctx, r, backlog) {
			if err := a.coordinator.Report(ctx, worker.CheckpointRequest(a.Number)); err != nil {
				return err
			}
		}
	}
	return nil
}

// noteCompactionLags stores the min.compaction.lag.ms that the output topics have now. A later
// rollback may delete a key only if compaction cannot have removed an earlier record of it, and
// this setting can prove that. It proves nothing about records from before it was set, so the job
// notes since when it has seen each value.
func (a *attempt) noteCompactionLags(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, maxRequestPoll)
	defer cancel()
	lags := correct.Lags{Kafka: a.kafka, Catalog: a.catalog}
	if err := lags.Note(limited, a.WrittenBefore); err != nil && ctx.Err() == nil {
		a.settings.Logger.Warn("cannot store the compaction lags of the outputs, so a rollback may leave rows", "error", err)
	}
}

// owesRollback reports whether a rollback is requested for the release that is already running, as
// when the user undoes a rebuild with an unchanged pipeline. No instance will be restarted then, so
// the job must end the attempt itself.
func (a *attempt) owesRollback(ctx context.Context) bool {
	r, _ := a.catalog.Rollback(ctx) // the status shows a damaged request
	return r != nil && r.For.Matches(a.WrittenBefore.Revision, a.settings.Version) &&
		r.Pending(&checkpoint.Manifest{Savepoint: a.Base.Savepoint}, time.Now())
}

// repairNeedsCheckpoint reports whether the repair r has read its input or written its corrections,
// and needs a further checkpoint to finish the phase. There may be no new record to cause that
// checkpoint, so the coordinator must request it. While the repair corrects, the answer also
// depends on the backlog, and on the databases that the output topics feed; see repair.Databases.
func (a *attempt) repairNeedsCheckpoint(ctx context.Context, r *checkpoint.Repair, backlog *repair.Backlog) bool {
	if r.CatchesUp() {
		return backlog.Check(ctx)
	}
	if r.In(checkpoint.Correcting) {
		ctx, cancel := context.WithTimeout(ctx, maxRequestPoll) // a rollback must not wait for the database
		defer cancel()
		return a.databases.Check(ctx, a.settings.Logger)
	}
	return r != nil && r.Remaining == 0 && !r.Done
}

// handOver returns an error if the cluster has chosen another revision than that of this instance
// (Outvoted), so that the next attempt must run elsewhere. If a rebuild needs this pipeline to
// pause first, it returns nil instead, and marks the next attempt as that pause.
func (s *supervisor) handOver(ctx context.Context) error {
	s.resolver.HandsOver = false
	if !s.membership.Outvoted() {
		return nil
	}
	if s.owesPause(ctx) {
		s.resolver.HandsOver = true
		return nil
	}
	return s.membership.TransferIfOutvoted(ctx)
}

// readOrders reads the request for a rebuild from the checkpoint store, and keeps it in
// s.lastOrders. own is the revision of this instance.
func (s *services) readOrders(ctx context.Context, own string) (repair.Orders, error) {
	orders, err := repair.ReadOrders(ctx, s.catalog, own)
	if err == nil {
		s.lastOrders.Store(new(orders))
	}
	return orders, err
}

// pausePatience limits how long owesPause tries to read the last committed checkpoint.
const pausePatience = time.Minute

// owesPause reports whether this pipeline must pause before another revision takes over. A rebuild
// may need the old pipeline to stop reading and write all results that are due, before the new one
// begins its replay. The answer needs reads from the checkpoint store and from Kafka, which can
// fail.
//
// A wrong "no" is costly: the other revision cannot begin, hands the job back, and after three such
// handovers is barred for a minute. So if a rebuild is requested, owesPause waits for a slow broker.
//
// A wrong "yes" could make this pipeline abandon a replay. The result is therefore false if the reads
// keep failing.
//
// The other revision may be the fix for a failing store, and must not wait long for that store. So
// the request that this instance has last read stands in for one that it cannot read now.
func (s *services) owesPause(ctx context.Context) bool {
	own, _ := Revision(*s.settings) // the instance has joined its cluster with it
	err := s.retryFor(ctx, maxRequestPoll, func(ctx context.Context) error {
		_, err := s.readOrders(ctx, own)
		return err
	})

	owes := false
	// The request alone tells whether a pause can be due at all. Only then is Kafka asked whether
	// the last checkpoint is this revision's, and whether it has paused already.
	if orders := s.lastOrders.Load(); orders != nil && orders.OwesPause(nil) {
		err = s.retryFor(ctx, pausePatience, func(ctx context.Context) error {
			last, err := ops.LastCommitted(ctx, *s.settings, s.catalog) // a restarted instance has seen no commit
			owes = err == nil && last.Written != nil && last.Written.Revision == own && orders.OwesPause(last.Repair)
			return err
		})
	}
	if err != nil && ctx.Err() == nil && !s.shutdown.Requested() {
		s.settings.Logger.Warn("cannot tell whether a rebuild needs a pause, so the job is handed over without one",
			"error", err)
	}
	return owes
}

// retryFor repeats a read until it succeeds, the time is up, or the instance stops.
func (s *services) retryFor(ctx context.Context, limit time.Duration, read func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for pause := (backoff.Delay{Min: minRepairPoll, Max: maxRepairPoll}); ; {
		if err := read(ctx); err == nil || s.shutdown.Requested() || pause.Sleep(ctx) != nil {
			return err
		}
	}
}
