package sidecar

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/verified"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/monitor/inputwatch"
	"github.com/weirstream/weir/sidecar/internal/run/cluster"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/sidecar/internal/topics/filling"
	"github.com/weirstream/weir/txsink"
)

// supervisor runs one attempt after another while this instance coordinates the job. The
// coordinating goroutine owns it.
type supervisor struct {
	services
	membership membership
	// duplicates looks for another active instance of the job that is not in this cluster.
	duplicates *duplicate.Detector
	// resolver plans each attempt, ends the transactions of the previous one, and finds the
	// checkpoint to restore.
	resolver   *restore.Resolver
	lastCommit func() (checkpoint.Ref, error)
	// restartDelay goes on growing when this instance coordinates again after it has stepped down.
	restartDelay backoff.Delay
	// worked is the last attempt that started processing. It may have left a transaction open.
	worked *attempt
	// left describes an attempt that could not be drained in time.
	left *leftovers
	// unmerged is true if the last attempt has failed on a merged row: a row into which a worker
	// has combined several changes. Such an error names no input record, so the next attempt
	// combines no changes, to find that record.
	unmerged bool
	// overtakes is true once an attempt has ended because too many records waited for a slow Go
	// function. The barriers of all later attempts may overtake records.
	overtakes bool
	// copier serves the sources with the option "fill": it copies their finite input, such as a
	// file, to the topic that they read (fill.go).
	copier filling.Copier
}

func newSupervisor(v services, m membership, lastCommit func() (checkpoint.Ref, error)) *supervisor {
	duplicates := duplicate.NewDetector(duplicate.Options{
		Settings: v.settings, Catalog: v.catalog, Status: v.status, Shutdown: v.shutdown, Owner: m.Owner,
	})
	resolver := &restore.Resolver{Options: restore.Options{
		Settings: v.settings, Kafka: v.kafka, Catalog: v.catalog, Lease: v.lease, Status: v.status, Duplicates: duplicates,
		Shutdown: v.shutdown, Owner: m.Owner, LastAttempt: m.LastAttempt,
	}}
	return &supervisor{services: v, membership: m, duplicates: duplicates, resolver: resolver, lastCommit: lastCommit}
}

// run runs attempts until one is drained for a shutdown (nil), ctx ends, or an error is final. It
// also returns an error when this instance should step down as the coordinator, or when an attempt
// fails during a shutdown.
//
// The next attempt starts at once after a drain, after an error for which repeatsAtOnce has a
// reason, and after the loss of a member in an attempt that had committed. If a cluster of
// ephemeral instances finds that another cluster runs the same job, it waits until that one is
// gone. After any other error there is a pause, which grows until an attempt commits.
func (s *supervisor) run(ctx context.Context) error {
	unwatch := inputwatch.Start(ctx, inputwatch.Options{
		Settings: s.settings, Kafka: s.kafka, Catalog: s.catalog, Lease: s.lease, LastCommit: s.lastCommit,
		Report: s.status.SetRisks,
	})
	defer unwatch()
	defer s.cleanup.Reset()
	stopBackups := s.backups.Start(ctx)
	defer stopBackups()
	stopRollbackWatch := s.rollback.Start(ctx, s.catalog, s.lastCommit)
	defer stopRollbackWatch()
	stopVerifiedWatch := s.verified.Start(ctx, s.catalog.Notes(verified.NoteKind))
	defer stopVerifiedWatch()
	delay, fenced := s.restartDelay, 0
	delay.Min, delay.Max = s.settings.Restart.Min, s.settings.Restart.Max
	s.restartDelay.Reset()
	s.status.SetNextReason("instance " + s.settings.Instance + " began to coordinate the job")
	for {
		if err := s.handOver(ctx); err != nil {
			return err
		}
		a, err := s.once(ctx)
		s.unmerged = failure.OfMergedRow(err)
		s.overtakes = s.overtakes || failure.OfFunctionBacklog(err)
		if err == nil {
			_ = s.membership.AttemptEnded(a.team.Members, a.committed(), nil) // only a failure leads to a step-down
			if s.shutdown.Requested() {
				// The final checkpoint is committed, so the shutdown has succeeded even if ctx has
				// ended since.
				return nil
			}
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			delay.Reset() // drained for a rebalance or for added partitions or topics
			// This instance has just committed, so the next attempt skips the checks for another
			// active instance.
			s.duplicates.SetAlone(true)
			continue
		}
		if ctx.Err() != nil {
			s.relinquish(ctx)
			return context.Cause(ctx)
		}
		if reason := s.repeatsAtOnce(err); reason != "" {
			s.settings.Logger.Warn(reason, "attempt", a.Number, "because", err)
			_ = s.membership.AttemptEnded(a.team.Members, a.committed(), nil) // no instance is to blame
			a.abandon(ctx)
			continue
		}
		fenced = timesFenced(fenced, a, err)
		err = s.explain(ctx, a, err, fenced)
		if s.duplicates.Yields(ctx, a.txns, err) {
			s.status.NoteFailure(a.Number, err, true)
			if err := s.duplicates.AwaitAlone(ctx, a.txns); err != nil {
				return err
			}
			continue
		}
		again := !failure.IsFinal(err)
		s.status.NoteFailure(a.Number, err, again)
		if !again || s.shutdown.Requested() {
			a.abandon(ctx)
			return err
		}
		if stepDown := s.membership.AttemptEnded(a.team.Members, a.committed(), err); stepDown != nil {
			a.abandon(ctx)
			pause := delay.Next()
			s.restartDelay = delay
			return errors.Join(s.pause(ctx, pause, err), stepDown)
		}
		if a.committed() {
			delay.Reset()
			// Run the checks for another active instance again. The ledger shows whether one has
			// committed since this attempt did.
			s.duplicates.SetAlone(false)
		}
		if lost := (*LostMemberError)(nil); errors.As(err, &lost) && a.committed() {
			continue // no backoff: the remaining instances are not to blame
		}
		if err := s.pause(ctx, delay.Next(), err); err != nil {
			a.abandon(ctx)
			return err
		}
	}
}

// repeatsAtOnce returns the line for the log if err only calls for an attempt that is set up in
// another way. Otherwise it returns "".
//
// The attempt is repeated after the error of a merged row even during a stop. That error names no
// record, and a later change may have replaced the row, so the error must not end the job. The stop
// then drains the new attempt.
func (s *supervisor) repeatsAtOnce(err error) string {
	needsOtherWorkers := errors.Is(err, errDrainBlocked) || errors.Is(err, cluster.ErrCutOff)
	switch {
	case needsOtherWorkers && !s.shutdown.Requested():
		return "aborting the attempt to reassign its subtasks"
	case failure.OfMergedRow(err):
		return "a row has failed after its changes were merged; the next attempt merges none, to find the input record"
	case failure.OfFunctionBacklog(err):
		return "too many records wait for a Go function; the barriers of the next attempts may overtake them"
	}
	return ""
}

// explain adds the likely cause to the error of an attempt: the limit of open files, a problem with
// an input that was copied to a topic (fill.go), or another job with the same name. fenced is the
// result of timesFenced.
func (s *supervisor) explain(ctx context.Context, a *attempt, err error, fenced int) error {
	err = s.explainCopy(err)
	if hint := osprocess.FileLimitHint(err); hint != "" {
		err = fmt.Errorf("%w%s", err, hint)
	}
	if fenced > 0 && s.settings.ExactlyOnce() {
		if other := s.duplicates.CheckFenced(ctx, a.txns, fenced); other != nil {
			return fmt.Errorf("%w (%w)", other, err)
		}
	}
	return err
}

// timesFenced counts the consecutive attempts that may have been fenced. before is the count
// without the attempt a, which has ended with err. If a has committed a checkpoint, it had
// recovered from the earlier fencings, so the count restarts at 1.
func timesFenced(before int, a *attempt, err error) int {
	switch {
	case !failure.MayBeFenced(err):
		return 0
	case a.committed():
		return 1
	}
	return before + 1
}

// pause waits before another attempt. If a shutdown interrupts the wait, it returns cause, the
// error of the last attempt.
func (s *supervisor) pause(ctx context.Context, pause time.Duration, cause error) error {
	s.settings.Logger.Error("the attempt failed; restarting", "pause", pause, "error", cause)
	s.status.SetCause(jobstatus.Recovering, cause)
	select {
	case <-time.After(pause):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-s.shutdown:
		return cause
	}
}

// once runs one attempt, and returns it also after an error. After a drain, it delivers the last
// results for a shutdown, and if a bounded run has reached its end, it records that in the
// checkpoint store, so that all instances exit. If a stop has timed out, it aborts the open
// transactions.
func (s *supervisor) once(ctx context.Context) (*attempt, error) {
	s.status.SetState(jobstatus.Recovering, "")
	s.writes.Reset()
	// The watchdog reports a hang if returned is not called in time after the context closing ends.
	// The deferred calls run as over, a.close, returned, so that also covers a hang in a.close.
	closing, over := context.WithCancel(ctx)
	returned := s.watchdog.Watch(closing)
	defer returned()
	a, err := s.newAttempt(ctx)
	defer a.close()
	defer over()
	if err != nil {
		return a, err
	}
	s.status.SetCoordinated(a)
	defer s.status.SetCoordinated(nil)
	done := make(chan struct{})
	defer close(done)
	go a.awaitStop(done)
	s.membership.ShareStatus(done)
	s.worked = a
	err = a.work(ctx)
	if a.committed() {
		s.resolver.NoteCommit()
	}
	if err == nil && s.shutdown.Requested() {
		a.deliverLast(ctx)
	}
	if err == nil && a.bound.Progress().Complete {
		err = s.completion.store(ctx)
	}
	if errors.Is(context.Cause(ctx), errStopTimeout) {
		s.left = a.leave(ctx)
	}
	return a, err
}

// newAttempt recovers and deploys the workers. The caller closes the attempt, also after an error.
func (s *supervisor) newAttempt(ctx context.Context) (*attempt, error) {
	a := &attempt{
		services: s.services, membership: s.membership, began: time.Now(), handsOver: s.resolver.HandsOver,
		written: written{by: map[record.Identity][]txsink.LastOffset{}}, unmerged: s.unmerged, overtakes: s.overtakes,
	}
	err := s.completion.check(ctx) // the previous coordinator may have finished the run
	if err != nil {
		return a, err
	}
	if err := s.fillTopics(ctx); err != nil {
		return a, err
	}
	if a.Layout, err = s.resolver.LayOut(ctx); err != nil {
		return a, err
	}
	a.buildTransactions(s.resolver.NoteLostResults)
	if s.worked != nil {
		a.txns.InheritGroupWarning(s.worked.txns)
	}
	if a.Point, err = s.resolver.Resolve(ctx, a.Layout, a.txns, a.began); err != nil {
		return a, err
	}
	if err := a.chooseTables(ctx); err != nil {
		return a, err
	}
	resolved := time.Now()
	if err := a.assignSubtasks(ctx); err != nil {
		return a, err
	}
	if err := a.build(); err != nil {
		return a, err
	}
	assigned := time.Now()
	err = a.deploy(ctx)
	a.took = steps{resolved.Sub(a.began), assigned.Sub(resolved), time.Since(assigned)}
	return a, err
}

// relinquish aborts the open transactions when this instance has lost leadership and no other has
// taken over. A majority is gone then, and readers should not wait for it. A successor resolves the
// transactions itself.
func (s *supervisor) relinquish(ctx context.Context) {
	if s.worked == nil || !s.settings.ExactlyOnce() || !s.membership.Leaderless() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonWithin)
	defer cancel()
	if err := s.worked.txns.AbortOpen(ctx); err != nil && !txsink.MayBeFenced(err) { // fencing has already aborted them
		s.settings.Logger.Warn("open transactions could not be aborted; the next coordinator or the brokers abort them",
			"within",
			s.settings.Timeouts.Transaction, "error", err)
	}
}
