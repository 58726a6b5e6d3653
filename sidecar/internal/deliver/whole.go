package deliver

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// A table that gets whole checkpoints has one writer for all partitions. Each partition reads ahead
// into a queue (queue.go). release.go decides up to which offsets the queues may be written, and
// this file writes them.

// busyPoll is the time between two looks of the writer while something waits. A cursor that would only
// pass transaction markers waits that long for records with which it can share a transaction.
const busyPoll = 100 * time.Millisecond

// table is the part of a reader that outlasts its restarts, for a table that gets whole checkpoints.
type table struct {
	writer destination.JointWriter
	// announced is nil until the coordinator has sent the first cuts.
	announced atomic.Pointer[announcement]
	// hasGap is true if the consumer has passed compacted records since the writer last looked.
	hasGap atomic.Bool
	// wake has an element when there are new cuts or new records.
	wake chan struct{}
	// snapshot returns a checkpoint that includes every result which the reader has fetched. wantsCommit
	// asks for a later checkpoint, even if the job is idle.
	snapshot    func() record.CheckpointID
	wantsCommit chan<- struct{}
	// split is set by Group.OnSplit, and may be nil.
	split func(records int64)
	// isLast is true if no further cuts will be announced; see Group.CompleteTables.
	isLast bool
	// maxBytes is maxQueuedBytes, except in tests.
	maxBytes int
}

func (g *Group) newTable(w destination.JointWriter) *table {
	return &table{
		writer: w, wake: make(chan struct{}, 1), snapshot: g.lastSnapshot, wantsCommit: g.acknowledged,
		maxBytes: maxQueuedBytes,
	}
}

// announcement has the cuts of a topic as of a committed checkpoint.
type announcement struct {
	checkpoint record.CheckpointID
	checkpoint.Cuts
}

// SetCuts tells g the cuts as of the committed checkpoint n. It does not block.
func (g *Group) SetCuts(n record.CheckpointID, all []checkpoint.Cuts) {
	for _, r := range g.readers {
		i := slices.IndexFunc(all, func(cuts checkpoint.Cuts) bool { return cuts.Topic == r.sink.Topic })
		if r.table != nil && i >= 0 {
			r.table.announced.Store(&announcement{n, all[i]})
			signal(r.table.wake)
			for _, p := range r.partitions {
				signal(p.fetched)
			}
		}
	}
}

// OnSplit sets the function that learns of the records which a table gets in a transaction that does
// not end at a settled checkpoint. It must be called before Run.
func (g *Group) OnSplit(split func(sink string, records int64)) {
	for _, r := range g.readers {
		if r.table != nil {
			r.table.split = func(records int64) { split(r.sink.Name, records) }
		}
	}
}

// joint delivers the active partitions of a table together, from one start of their consumer to its end.
type joint struct {
	*table
	reader *reader
	// mu guards the fields of the queues, and the releases.
	mu     sync.Mutex
	queues []*queue
	releases
	// written is when the last write ended. markersSince is when a cursor was first found behind
	// transaction markers since then, or zero. Both belong to the goroutine of run.
	written, markersSince time.Time
}

func newJoint(r *reader, active []*partition) *joint {
	j := &joint{table: r.table, reader: r, written: time.Now()}
	for _, p := range active {
		cursor := p.progress().cursor
		reread := j.writer.RereadsUntil(p.writer)
		j.queues = append(j.queues, &queue{partition: p, at: cursor, next: cursor, released: reread})
	}
	return j
}

// run writes the released records until ctx ends or a stored cursor has moved. A transaction in
// flight goes on until the context calls ends.
func (j *joint) run(ctx, calls context.Context) error {
	for ctx.Err() == nil {
		err := j.release(ctx)
		if err == nil {
			err = j.step(ctx, calls)
		}
		if err != nil {
			if err := j.awaitRetry(ctx, err); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// step writes one transaction if one is due, and otherwise waits for a change.
func (j *joint) step(ctx, calls context.Context) error {
	next := j.plan()
	pause := j.pauseBefore(&next)
	if pause <= 0 {
		return j.write(ctx, calls, &next)
	}
	select {
	case <-j.wake:
	case <-time.After(pause):
	case <-ctx.Done():
	}
	return nil
}

// transaction is what the writer is about to get. queues and parts have the same order.
type transaction struct {
	queues  []*queue
	parts   []destination.Part
	isWhole bool
	// isUrgent is true if there are records, or if the retry of a stuck partition is due.
	// passesMarkers is true if a cursor would move, and waits if a timer of release.go may be running.
	isUrgent, passesMarkers, waits bool
}

// plan returns the transaction with all released records. It leaves out a partition that is waiting for
// a retry, because a successful write would clear its problem.
func (j *joint) plan() transaction {
	j.mu.Lock()
	defer j.mu.Unlock()
	next := transaction{isWhole: j.isAtCut && len(j.queues) == j.reader.width, waits: j.pending() != nil}
	for _, q := range j.queues {
		b := q.batch(j.hasCut)
		next.waits = next.waits || len(q.records) > 0 || q.isStuck()
		if time.Now().Before(q.retryAt) || q.isDecoding && len(b.Records) == 0 {
			next.isWhole = false
			continue
		}
		next.queues, next.parts = append(next.queues, q), append(next.parts, destination.Part{Writer: q.writer, Batch: b})
		next.isWhole = next.isWhole && q.next.Offset >= q.released
		next.isUrgent = next.isUrgent || len(b.Records) > 0 || q.isStuck()
		next.passesMarkers = next.passesMarkers || b.Next.Offset != q.at.Offset
	}
	return next
}

// pauseBefore returns how long the writer can wait before it looks again. A result of zero or less
// means that next is due. Even an empty transaction is due regularly, as the batch of a quiet
// partition is.
func (j *joint) pauseBefore(next *transaction) time.Duration {
	switch {
	case len(next.parts) == 0:
		return busyPoll
	case next.isUrgent:
		return 0
	}
	due := j.written.Add(quietPoll)
	if slices.ContainsFunc(next.queues, func(q *queue) bool { return q.progress().parks }) {
		due = j.written.Add(waitingPoll)
	}
	pause := time.Until(due)
	if next.passesMarkers {
		if j.markersSince.IsZero() {
			j.markersSince = time.Now()
		}
		pause = min(pause, busyPoll-time.Since(j.markersSince))
	}
	if next.waits {
		pause = min(pause, busyPoll)
	}
	return pause
}

// write passes a transaction to the writer, and removes the taken records from the queues.
func (j *joint) write(ctx, calls context.Context, next *transaction) error {
	for _, q := range next.queues {
		q.noteCaughtUp()
		if err := q.saveHistory(ctx); err != nil {
			return err
		}
	}
	result, err := j.writer.WriteAll(ctx, calls, next.parts, next.isWhole)
	if err != nil {
		return err
	}
	j.written, j.markersSince = time.Now(), time.Time{}

	j.mu.Lock()
	defer j.mu.Unlock()
	var taken int64
	for i, q := range next.queues {
		taken += int64(q.apply(next.parts[i].Batch, result.Outcomes[i]))
	}
	if (result.IsSplit || j.isTorn) && taken > 0 && j.split != nil {
		j.split(taken)
	}
	j.wakeQueues()
	return nil
}

// awaitRetry is partition.awaitRetry for a failure that concerns all partitions.
func (j *joint) awaitRetry(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var pause time.Duration
	for _, q := range j.queues {
		pause = max(pause, q.noteFailure(cause, q.progress().cursor.Offset))
	}
	if errors.Is(cause, destination.ErrMoved) {
		return cause
	}
	return sleep.For(ctx, pause)
}

// wakeQueues lets the partitions check whether they may read on.
func (j *joint) wakeQueues() {
	for _, q := range j.queues {
		signal(q.fetched)
	}
}
