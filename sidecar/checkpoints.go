package sidecar

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
	"github.com/weirstream/weir/sidecar/internal/state/backup"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// checkpoints stores the manifests of an attempt and collects obsolete checkpoints. Collection runs
// in its own goroutine, so it never delays a commit. If it falls behind, it skips to the latest
// checkpoint.
type checkpoints struct {
	attempt *attempt
	// journal stores the small state changes of all subtasks together; see tailBytes.
	journal *statestore.Journal
	// plans caches the description of the plan that each manifest stores.
	plans topology.PlanTexts
	// latest passes the newest committed checkpoint to the collecting goroutine.
	latest chan record.CheckpointID
	// unread holds stored positions that this attempt does not read. Each manifest carries them
	// over unchanged.
	unread []record.Position
	done   sync.WaitGroup
	cancel context.CancelFunc
	// staying limits the rate of the warning that a collection has failed, and lagging that of the
	// warning that collection is too slow.
	staying seldom.Log
	lagging seldom.Log
	// listed is when the collecting goroutine last began to list a versioned bucket.
	listed time.Time
	// pruned is when the collecting goroutine last deleted the old automatic savepoints.
	pruned time.Time
	// size is the number of bytes in the state files of the last manifest.
	size atomic.Int64
	// replaced is set if another instance has started the job, which stops this one. A job without
	// transactions has no fencing to detect that.
	replaced atomic.Pointer[AnotherInstanceError]
}

func newCheckpoints(a *attempt) *checkpoints {
	ctx, cancel := context.WithCancel(context.Background())
	c := &checkpoints{attempt: a, unread: a.UnreadPositions(), latest: make(chan record.CheckpointID, 1), cancel: cancel}
	c.plans.Seeks = a.Seeks.Text()
	c.journal = statestore.NewJournal(a.Base.Checkpoint+1, c.putJournalFile)
	c.journal.FreeRequests = settings.HasFreeRequests(a.settings.Checkpoint.Store)
	c.done.Go(func() { c.collect(ctx) })
	return c
}

// Uploading a file for each small change of state would be slow. A state store therefore sends such
// a change, called its tail, to the coordinator, whose journal stores the tails of all stores
// together. The coordinator holds them in memory, and one checkpoint may write them all, so their
// size is limited.
const (
	// journalShare limits the total size of all tails to 1/16 of the setting state.cache.
	journalShare = 16
	// maxJournal is a fixed limit on that total. A checkpoint store in Kafka has the lower limit
	// maxTopicJournal, because the brokers' quotas apply to it.
	maxJournal, maxTopicJournal = 16 << 20, 2 << 20
	// minTail and maxTail bound the tail of one state store.
	minTail, maxTail = 256, 256 << 10
)

// tailBytes returns statestore.Options.TailBytes for a job with the given number of stores.
func tailBytes(s *Settings, stores int) int {
	// Tests plant this bug on purpose: a restart continues with the local files of a killed process.
	// It needs the changes to be in those files, so tails are turned off.
	if planted.Is(planted.ReuseLocalStore) {
		return 0
	}
	total := int(min(s.State.Cache/journalShare, maxJournal))
	if s.Checkpoint.Store.Kafka != nil {
		total = min(total, maxTopicJournal)
	}
	return min(max(total/max(stores, 1), minTail), maxTail)
}

// putJournalFile writes a file of the journal to the checkpoint store, and retries a failed write.
func (c *checkpoints) putJournalFile(ctx context.Context, name string, content []byte) (file record.Blob, err error) {
	a := c.attempt
	err = a.writes.Write(ctx, "the state changes in "+name, func(ctx context.Context) (err error) {
		file, err = a.catalog.Put(ctx, a.Run+"/"+name, content)
		return err
	})
	return file, err
}

// Prepare implements coordinator.Checkpoints. It checks that the checkpoint may still be committed,
// adds the small state changes to the journal, and writes the manifest.
func (c *checkpoints) Prepare(ctx context.Context, done coordinator.Complete) (manifest record.Blob, err error) {
	a := c.attempt
	if other := c.replaced.Load(); other != nil {
		return record.Blob{}, other
	}
	// No topic may have been recreated since the attempt began. With transactions, the commit checks that.
	if !a.settings.ExactlyOnce() {
		recreated := (*txsink.RecreatedError)(nil)
		if err := a.txns.SameTopics(ctx); errors.As(err, &recreated) {
			return record.Blob{}, err
		}
	}
	// A former output is a topic that an edit has removed while results were still waiting for it.
	// The first checkpoint commits those results. They must not overwrite newer rows of another
	// producer.
	if done.Checkpoint == a.Base.Checkpoint+1 && a.settings.ExactlyOnce() {
		if err := a.FormerOutputs.CheckOrder(ctx, a.settings, done.Identity); err != nil {
			return record.Blob{}, stored.InScript(a.settings, a.Edit, a.Transitions, err)
		}
	}
	a.status.NoteInFlight(done.InFlightBytes(), done.Unaligned)
	plan, states := c.plans.Next(a.Plan, a.Cutoffs, done.States)
	if states, err = c.journal.Append(ctx, done.Checkpoint, states); err != nil {
		return record.Blob{}, err
	}
	c.size.Store(worker.StateBytes(states))
	m := &checkpoint.Manifest{
		Checkpoint: done.Checkpoint, Attempt: done.Attempt, Run: a.Run, Instance: a.settings.Instance,
		Parent: done.Checkpoint - 1, Created: time.Now().UTC(),
		Transaction: done.Identity, Groups: a.Plan.Groups, Plan: plan, Outputs: a.Written(),
		Savepoint: a.Base.Savepoint, Era: a.Era,
		Positions: slices.Concat(done.Positions, c.unread), States: states, InFlight: done.InFlight,
		Cursors: a.cursors.List(), Marks: a.marks.Take(int64(done.Checkpoint)),
		Sinks: checkpoint.Sinks{Delivered: a.delivered.List(), KeyForms: a.Sinks.KeyForms},
		Bound: a.Bound, TableFiles: a.tables.Stored(),
	}
	a.tracker.Complete(m)
	a.cuts.Complete(m)
	a.keeper.Complete(m)
	a.quiet.Observe(m.Positions, m.Written)
	// A later repair must know which ranges of the input were far out of order. They are stored before
	// the manifest, because a restart from this checkpoint would not read those records again.
	a.unsorted.Store(ctx, a.catalog)
	what := fmt.Sprintf("the manifest of checkpoint %d", done.Checkpoint)
	err = a.writes.Write(ctx, what, func(ctx context.Context) (err error) {
		manifest, err = a.catalog.Write(ctx, m)
		return err
	})
	return manifest, err
}

// Committed implements coordinator.Checkpoints. It tells the other components of the commit, and
// hands the checkpoint to the collecting goroutine.
func (c *checkpoints) Committed(n record.CheckpointID, manifest record.Blob) {
	c.attempt.status.NoteCommit(checkpoint.Ref{Checkpoint: n, Location: manifest.Name})
	c.attempt.membership.SetCheckpoint(manifest.Name, c.size.Load())
	c.attempt.bound.Committed(n)
	c.attempt.tracker.Committed(n)
	c.attempt.cuts.Commit(n)
	c.attempt.announceCuts(n)
	// This commit has written the last records of the former outputs (see Prepare). Each further
	// transaction of this attempt would still need those topics, so a new attempt starts without them.
	if a := c.attempt; len(a.FormerOutputs) > 0 && !a.draining.Load() {
		a.status.NoteDrain(a.Number, "the former outputs have their last records")
		a.drain()
	}
	c.attempt.cleanup.Backlog.Committed(n)
	if warning := c.attempt.cleanup.Backlog.Warning(); warning != "" {
		c.lagging.Warn(c.attempt.settings.Logger, "old checkpoints are deleted too slowly", "detail", warning)
	}
	select {
	case <-c.latest: // superseded
	default:
	}
	c.latest <- n
}

// Listing the store takes milliseconds, so frequent checkpoints are collected in batches.
const (
	collectCount = 8
	collectAfter = time.Second
)

// collect runs until ctx ends. A commit that it passes over is collected after collectAfter at the
// latest, because an idle job may not commit again for a long time.
func (c *checkpoints) collect(ctx context.Context) {
	var collected, newest record.CheckpointID
	var at time.Time
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case newest = <-c.latest:
			if wait := collectAfter - time.Since(at); wait > 0 && newest-collected < collectCount {
				due = time.After(wait)
				continue
			}
		case <-due:
		}
		began := time.Now()
		c.collectUpTo(ctx, newest)
		c.attempt.cleanup.Backlog.Collected(newest, began)
		collected, at, due = newest, time.Now(), nil
	}
}

// collectUpTo deletes what the committed checkpoint n has made obsolete: older checkpoints, a
// savepoint that was restored with --claim, and old automatic savepoints, which the job takes before
// an edit or a rebuild. It first tells the workers of the commit.
func (c *checkpoints) collectUpTo(ctx context.Context, n record.CheckpointID) {
	for _, w := range c.attempt.team.Workers {
		w.Committed(n)
	}
	c.attempt.deleteClaimed(ctx)
	c.pruneAutomatic(ctx)
	s, now := c.attempt.settings, time.Now()
	if !c.mayList(now) {
		return
	}
	found, err := c.attempt.catalog.Collect(ctx, checkpoint.Retention{
		Keep: s.Checkpoint.Keep, Committed: n, Run: c.attempt.Run, Former: c.attempt.Repair.KeptState().Name,
	}, now)
	if ctx.Err() == nil {
		c.attempt.noteCollected(now, err)
	}
	if err != nil && ctx.Err() == nil {
		c.staying.Warn(s.Logger, "could not delete the files of older checkpoints", "error", err)
	}
	// The listing has shown checkpoints of a newer run. A single instance without transactions has
	// neither fencing nor Raft, so this is how it learns that another instance has replaced it.
	if found.Newer != "" && !s.ExactlyOnce() && s.Cluster == nil {
		c.replaced.Store(&AnotherInstanceError{
			Job: s.Job, Evidence: "it has stored newer checkpoints, as run " + found.Newer, Fenced: true, Stays: true,
		})
	}
}

// versionedPause is the time between two collections in a versioned bucket. A listing is expensive
// there, and a deletion frees no space at once.
const versionedPause = 30 * time.Second

// mayList reports whether a collection may list the store now, and if so records that.
func (c *checkpoints) mayList(now time.Time) bool {
	s := c.attempt.settings
	if !c.attempt.catalog.Versioned() {
		return true
	}
	if c.listed.IsZero() {
		s.Logger.Warn("the checkpoint store is a versioned bucket, whose delete markers slow listings and restarts; " +
			"make sure that a lifecycle rule has NoncurrentVersionExpiration and ExpiredObjectDeleteMarker")
	}

	fenced := s.ExactlyOnce() || s.Cluster != nil // otherwise only a listing reveals another instance
	if fenced && now.Sub(c.listed) < versionedPause {
		return false
	}
	c.listed = now
	return true
}

// pruneAutomatic deletes old automatic savepoints. It does so in the first collection of an
// attempt, because a start can add such a savepoint, and then once an hour.
func (c *checkpoints) pruneAutomatic(ctx context.Context) {
	if time.Since(c.pruned) < time.Hour {
		return
	}
	a := c.attempt
	err := backup.PruneAutomatic(ctx, a.catalog, a.Base.Savepoint, a.settings.Logger)
	if err == nil {
		c.pruned = time.Now()
	}
	if ctx.Err() == nil {
		a.cleanup.Note("old automatic savepoints", err)
	}
}

// noteCollected shows in the status whether the collection that began at the given time has failed.
// Only some collections also sweep the store for abandoned uploads. The error of a sweep has its
// own entry, so that it stays visible until the next sweep.
func (a *attempt) noteCollected(at time.Time, err error) {
	if a.catalog.LastSweep().Equal(at) {
		a.cleanup.Note("abandoned uploads", err)
		err = nil // a sweep runs only after the old checkpoints were deleted
	}
	a.cleanup.Note("old checkpoints", err)
}

func (c *checkpoints) close() {
	c.cancel()
	c.done.Wait()
	c.attempt.cleanup.Backlog.Reset()
}

// deleteClaimed deletes a claimed savepoint once a checkpoint that no longer needs it is committed.
// A savepoint is claimed if the job was restored from it with --claim. An automatic savepoint is
// not deleted. A restart with the same flags would write it again from its checkpoint, fail to
// recognize it as the savepoint that was already restored, and refuse to run.
func (a *attempt) deleteClaimed(ctx context.Context) {
	if a.Claimed == nil || checkpoint.IsAutomatic(a.Claimed.Name) {
		return
	}
	err := a.Claimed.Delete(ctx)
	if ctx.Err() == nil {
		a.cleanup.Note("the claimed savepoint", err)
	}
	if err != nil {
		a.settings.Logger.Warn("could not delete the claimed savepoint", "savepoint", a.Claimed.Name, "error", err)
		return
	}
	a.settings.Logger.Info("deleted the claimed savepoint, because a later checkpoint is committed",
		"savepoint", a.Claimed.Name)
	a.Claimed = nil
}
