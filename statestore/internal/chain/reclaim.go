package chain

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/statestore/internal/lsm"
	"github.com/weirstream/weir/statestore/internal/memtable"
)

// Dead data normally goes away through flushes: they delete expired entries, garbage-collect blob
// files, and in time cause a new base. A store with few changes does not flush, so it would keep the
// dead data from an earlier burst of changes. Such a store measures its live data instead, in a
// survey of many small steps, and begins a reclaim if most of the bytes in its files are dead.
//
// A reclaim only schedules ordinary flushes, a compaction and a base, all in the background. So a
// wrong estimate costs work but no data, and a restart may forget a reclaim in any phase.

// phase is the progress of a reclaim.
type phase uint8

const (
	// surveying means that no reclaim is running.
	surveying phase = iota
	// cleaning flushes until the expired entries are deleted and the blob files collected.
	cleaning
	// compacting waits for Pebble to drop the deleted entries.
	compacting
	// rebasing waits for one more flush, after which considerNextBase begins a base.
	rebasing
)

const (
	// surveyEvery is the number of checkpoints without a flush before each step of a survey. A survey
	// that finds mostly expired data takes a step at each checkpoint.
	surveyEvery = 64
	// maxPenalty is the longest extra wait, in checkpoints, after a reclaim that has freed little.
	maxPenalty = 64 * surveyEvery
	// minDead is the least dead data that is worth any work, in bytes.
	minDead = 1 << 20
)

// worthReclaiming reports whether over half of the stored bytes are dead.
func worthReclaiming(stored, live int64) bool { return stored-live > max(live, minDead) }

// reclaim is the progress of the survey and of the removal of dead data. It belongs to the
// goroutine that persists snapshots.
type reclaim struct {
	phase      phase
	needsFlush atomic.Bool // asks the planner, on the owner goroutine, for a flush
	compaction job         // Pebble's compaction in the phase compacting
	// quiet counts the checkpoints since the last flush or step of the survey. penalty is the
	// number of further checkpoints to wait after a reclaim that has freed little. quiet then
	// starts at minus penalty.
	quiet, penalty int
	// before is the size of the databases' files before the last reclaim. It is 0 once stepDue has
	// compared it with the size afterwards.
	before int64
	// space is the free disk space that the reclaim needs. The old files stay until its base is
	// committed.
	space int64

	// survey is nil before the first step. surveyed is the size of the files at its start, and flushed
	// is true if there has been a flush since.
	survey   *lsm.Survey
	surveyed int64
	flushed  bool
}

// review advances the reclaim once for each snapshot, before that snapshot writes anything. A
// failure ends the reclaim. It fails the snapshot only if the store has become unusable.
func (b *Backend) review(ctx context.Context, s *snapshot) error {
	if s.reviewed || !b.dbs.HasDatabase() || b.config.AlwaysBase {
		return nil
	}
	s.reviewed = true

	r := &b.reclaim
	r.needsFlush.Store(false)
	// A flush removes some dead data itself, so the wait for the next step starts again. What is
	// left of a penalty stays.
	if s.kind.scope() == memtable.Flush {
		r.quiet = min(r.quiet, 0)
		r.flushed = true
		return nil
	}
	// Wait while a background flush or base is running. It is about to change the files, and during
	// a flush nothing else may use b.flusher.
	if b.flush != nil || b.next != nil {
		return nil
	}

	if err := b.advanceReclaim(ctx, s); err != nil {
		r.phase = surveying
		r.survey = nil
		if ctx.Err() == nil {
			b.config.Log.Warn("could not remove dead state from the checkpoint; it will be retried", "error", err)
		}
		return b.config.Err()
	}
	r.needsFlush.Store(r.phase == cleaning || r.phase == rebasing)
	return nil
}

// advanceReclaim moves to the next phase if the current one has done its work. While no reclaim is
// running, it continues the survey, which measures the live data in steps; see lsm.Survey.
func (b *Backend) advanceReclaim(ctx context.Context, s *snapshot) error {
	r := &b.reclaim
	switch {
	case r.phase == surveying && (r.stepDue(&b.chain) || b.config.AlwaysReclaim):
		return b.considerReclaim(ctx, s)
	case r.phase == cleaning && !b.flusher.Cleaning(): // the flushes have removed all that they can
		if err := b.flusher.IngestPending(ctx); err != nil {
			return err
		}
		if err := b.dbs.CheckSpaceFor(r.space); err != nil {
			return err
		}
		r.phase = compacting
		r.compaction.start(func(ctx context.Context) (chain, error) { return chain{}, b.dbs.Compact(ctx) })
	case r.phase == compacting:
		if ended, _ := r.compaction.ended(ctx, false); ended { // without waiting, there is no error
			r.phase = rebasing
			return r.compaction.err
		}
	}
	return nil
}

// stepDue counts a checkpoint, and reports whether the survey should take a step. Each reclaim in a
// row that has freed less than a quarter doubles the wait for the next one.
func (r *reclaim) stepDue(c *chain) bool {
	if r.before > 0 {
		r.penalty = min(2*r.penalty+surveyEvery, maxPenalty)
		if c.databaseBytes() < r.before/4*3 {
			r.penalty = 0
		}
		r.quiet = -r.penalty
		r.before = 0
	}

	r.quiet++
	// A survey that has found mostly expired data so far goes on without a wait.
	promising := r.survey != nil && !r.survey.Done() && r.survey.MostlyExpired()
	if r.quiet < surveyEvery && !promising {
		return false
	}
	r.quiet = 0
	return c.databaseBytes() > minDead
}

// considerReclaim takes a step of the survey, and begins a reclaim if the result calls for one. A
// complete survey is repeated only after a flush, or after a TTL has advanced.
func (b *Backend) considerReclaim(ctx context.Context, s *snapshot) error {
	r := &b.reclaim
	// thresholds has, for each table, the TTL stamp below which its entries have expired.
	stored, thresholds := b.chain.databaseBytes(), s.frozen.Thresholds()
	if r.survey == nil || r.survey.Done() && (r.flushed || !slices.Equal(r.survey.Thresholds, thresholds)) {
		if err := b.flusher.IngestPending(ctx); err != nil {
			return err
		}
		r.survey = &lsm.Survey{Thresholds: thresholds}
		r.surveyed = stored
		r.flushed = false
	}
	if err := r.survey.Step(ctx, b.dbs); err != nil || !r.survey.Done() {
		return err
	}

	// The survey sees only the databases, so the deletions that are still in memory are subtracted.
	// Files may have been added since the survey began, so the smaller size is compared.
	live := r.survey.LiveBytes(s.frozen.Tombstones())
	if !worthReclaiming(min(stored, r.surveyed)+s.unflushed, live+s.unflushed) && !b.config.AlwaysReclaim {
		return nil
	}
	r.before = stored // a failure counts as a reclaim that has freed nothing
	r.space = 2 * (live + s.unflushed)
	if err := b.dbs.CheckSpaceFor(r.space); err != nil {
		return err
	}
	r.phase = cleaning
	b.flusher.BeginCleaning()
	return nil
}

// Compaction returns a channel that is closed when the last compaction of a reclaim has ended, or
// nil if there was none. It is for tests, and must not be called while a snapshot is persisted.
func (b *Backend) Compaction() <-chan struct{} { return b.reclaim.compaction.done }
