package filesink

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// A writer collects the records of its partition in a spool on the local disk. When the spool is
// large or old enough, it rolls: it turns the spool into files and commits them. Only then does the
// cursor, the position before which all records are durable, pass those records.
//
// The spool buffers records in memory, and to spill is to move those buffers to its file. A success
// file is an empty marker that tells batch jobs that they may read a directory (files.success).

// idleCommit is the time after which a writer without any spooled record commits its offset. The
// offset still advances over transaction markers and tombstones. Without such a commit, Kafka's
// retention would eventually delete the stored offset.
const idleCommit = 10 * time.Minute

// writer writes the files of one Kafka partition.
type writer struct {
	sink *Sink
	// period is the range of the topic that has the last record; see Options.Periods. routers has
	// one router for each layout that the records of that range may get.
	period  *period
	routers []router
	log     commitLog
	success successFiles
	// number is that of the last commit, and stored is its position.
	number int64
	stored record.Position
	// next is the position after the last taken record. durable is the cursor: the position of the
	// first record in the spool, or next if the spool is empty.
	next, durable record.Position
	// spool is nil until a record arrives after a roll.
	spool *spool
	// due is the time of the next roll.
	due time.Time
	// pending is the commit of a roll that has not finished, and created is true once it is in the log.
	// The writer takes no record meanwhile.
	pending *commit
	created bool
}

// Resume implements destination.Resumer. It finishes the last roll of the previous writer.
func (w *writer) Resume(ctx context.Context, first record.Position, _ []int64) (record.Position, error) {
	w.discard()
	if err := w.sink.open(ctx); err != nil {
		return first, err
	}
	if err := w.sink.identify(ctx, first.Topic); err != nil {
		return first, err
	}
	if err := w.sink.loadPeriods(ctx, first.Topic); err != nil {
		return first, err
	}
	w.log, w.number, w.stored = newLog(w.sink.store, first.Topic, first.Partition), 0, first
	w.success = successFiles{sink: w.sink, log: w.log}
	last, err := w.log.latest(ctx)
	if last != nil {
		w.number, w.stored.TopicID, w.stored.Offset, w.stored.LeaderEpoch =
			last.Number, last.TopicID, last.Offset, last.LeaderEpoch
		err = w.publish(ctx, last)
	}
	w.next, w.durable = w.stored, w.stored
	return w.stored, err
}

// publish shows the files of a commit to readers, and schedules their success files.
func (w *writer) publish(ctx context.Context, c *commit) error {
	if err := w.success.remember(ctx, c); err != nil {
		return err
	}
	return w.log.publish(ctx, c)
}

// discard drops the spool and the pending commit.
func (w *writer) discard() {
	if w.spool != nil {
		_ = w.spool.file.Close() // the content is not needed
	}
	w.spool, w.pending, w.created, w.due = nil, nil, false, w.sink.now().Add(idleCommit)
}

func (w *writer) empty() bool { return w.spool == nil || len(w.spool.dirs) == 0 }

// Write implements destination.Writer. All I/O precedes the first record, so that an error leaves
// the whole batch untaken.
func (w *writer) Write(_, requests context.Context, b destination.Batch) (done destination.Progress, err error) {
	if err := w.makeRoom(requests, len(b.Records) > 0); err != nil {
		return done, err
	}
	// Take records until the spool must spill or roll. The next Write does that I/O.
	for ; done.Taken < len(b.Records) && w.spool.buffered < spillBytes &&
		!w.spool.full(w.sink.Target.RollSize); done.Taken++ {
		r := &b.Records[done.Taken]
		cause := w.take(r, b.Undecodable[r.Offset])
		if cause == nil {
			continue
		}
		// A refused record blocks the partition. Write may return an error only if it has taken no
		// record. So it first returns the records before this one, and fails at the next call.
		if !w.sink.Target.Reject {
			if done.Taken == 0 {
				return done, w.refuse(requests, cause)
			}
			break
		}
		w.reject(r, cause)
		done.Rejected++
	}
	w.next = b.After(done.Taken)
	if w.empty() {
		w.durable = w.next
	}
	done.Cursor = w.durable
	return done, nil
}

// makeRoom does the I/O of a Write. It rolls if an earlier roll is unfinished, if the time for one
// has come, or if the spool is full. It writes the success files that are due. If forRecords is
// true, it also creates the spool or spills its buffers, so that the spool can take a record.
func (w *writer) makeRoom(ctx context.Context, forRecords bool) error {
	if w.pending != nil || !w.sink.now().Before(w.due) || w.spool != nil && w.spool.full(w.sink.Target.RollSize) {
		if _, err := w.Flush(ctx); err != nil {
			return err
		}
	}
	if err := w.success.writeDue(ctx); err != nil {
		return err
	}
	switch {
	case !forRecords:
	case w.spool == nil:
		f, err := w.sink.tempFile()
		if err != nil {
			return err
		}
		w.spool = &spool{file: f, byName: map[fileKey]*spooledDir{}}
	case w.spool.buffered >= spillBytes:
		if err := w.spool.spill(); err != nil {
			return fmt.Errorf("%w; free space in state.dir, or lower files.roll.size", err)
		}
	}
	return nil
}

// take adds r to the spool unless it is a tombstone, or returns the reason to refuse it.
func (w *writer) take(r *record.Record, undecodable error) error {
	if r.Value == nil {
		return nil
	} else if undecodable != nil {
		return undecodable
	}
	return w.place(r)
}

// add puts a value into the spool. The first value after a roll starts the timer of the next roll,
// and holds the cursor at its offset until then.
func (w *writer) add(row routed, columns *layout, offset int64) {
	if w.empty() {
		w.due = w.sink.now().Add(w.sink.Target.RollEvery)
		// This can move the cursor back: after --accept-loss, the topic may be read from an offset
		// below the stored one.
		w.durable.Offset = offset
	}
	w.spool.add(row, columns, offset)
}

func (w *writer) reject(r *record.Record, cause error) {
	line := rejection(w.next, r, cause)
	w.add(routed{[]byte(rejectsDir), line, len(line)}, nil, r.Offset)
	w.sink.rejecting.Warn(w.sink.Logger, "a refused record goes to "+rejectsDir,
		"topic", w.next.Topic, "partition", w.next.Partition, "offset", r.Offset, "error", cause)
}

// refuse writes the records before a refused one, and returns the error for it.
func (w *writer) refuse(ctx context.Context, cause error) error {
	if _, err := w.Flush(ctx); err != nil {
		return err
	}
	return &destination.Error{
		Cause: fmt.Errorf("%w (files.on_refused: reject sets such records aside)", cause), Refused: true,
	}
}

// Flush implements destination.Flusher. It also commits without any file if the position has
// advanced or the topic has another ID than in the last commit.
func (w *writer) Flush(ctx context.Context) (record.Position, error) {
	if !w.empty() || w.next.Offset != w.stored.Offset || w.next.TopicID != w.stored.TopicID {
		if err := w.roll(ctx); err != nil {
			return w.durable, err
		}
		w.number, w.stored, w.durable = w.pending.Number, w.next, w.next
		w.discard()
	}
	return w.durable, w.success.writeDue(ctx)
}

// roll stages, commits and publishes the spool. After an error it continues at the failed step.
func (w *writer) roll(ctx context.Context) error {
	if w.pending == nil {
		w.pending = &commit{
			Version: commitVersion, Number: w.number + 1, TopicID: w.next.TopicID, Offset: w.next.Offset,
			LeaderEpoch: w.next.LeaderEpoch,
		}
	}
	if c := w.pending; !w.created {
		if err := w.checkStore(ctx, w.number); err != nil {
			return err
		}
		for w.spool != nil && len(c.Files) < len(w.spool.dirs) {
			staged, err := w.stage(ctx, w.spool.dirs[len(c.Files)])
			if err != nil {
				return err
			}
			c.Files = append(c.Files, staged)
		}
		if err := w.log.create(ctx, c); err != nil {
			return err
		}
		w.created = true
	}
	if err := w.publish(ctx, w.pending); err != nil {
		return err
	}
	// publish assumes that a missing staged file was published by another writer. It would thus also
	// succeed if the whole store had vanished, so the store is checked again.
	return w.checkStore(ctx, w.pending.Number)
}
