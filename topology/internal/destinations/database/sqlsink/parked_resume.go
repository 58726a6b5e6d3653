package sqlsink

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// After a restart, the changes that a writer had parked, or set aside, are no longer in memory. The
// writer therefore reads its partition again from the oldest of them. In this replay it collects
// the parked changes, and skips the records that the table already has.
//
// Kafka may have truncated the log meanwhile, so that the skipped offsets now belong to other
// records. Most of this file detects that case.
//
// While changes are parked, a cursor has two offsets. Its Position is the oldest parked change. Its
// field taken is the offset before which every record is written or parked. The replay runs from
// the first to the second. In this file, a comparison with "the cursor" means taken.

// resumeParked returns the position at which a partition with parked changes is read. That is its
// oldest parked change, unless the log was truncated. end is the partition's end offset, as the
// caller of Resume has listed it.
//
// The caller lists the end before the cursor is loaded, and another writer may commit in between.
// So an end below the cursor proves a truncation only if it is also below the cursor that an
// earlier Resume has seen. Otherwise resumeParked returns destination.ErrMoved, and the next Resume
// decides.
func (w *writer) resumeParked(end int64) (record.Position, error) {
	at, earlier := w.stored.Position, w.lastTaken
	w.lastTaken = w.stored.taken
	// The log may have grown again since endReplay found it truncated, so the listed end can be too
	// high.
	if w.truncatedTo != nil && earlier == w.stored.taken {
		end = min(end, *w.truncatedTo)
	}
	w.truncatedTo = nil

	switch {
	case end >= w.stored.taken:
		w.parking.replayTo = w.stored.taken
	case end >= earlier:
		return at, fmt.Errorf("partition %d is at offset %d, but its listed end is %d: %w",
			at.Partition, w.stored.taken, end, destination.ErrMoved)
	default:
		w.parking.isTruncated, w.parking.end = true, end
		// This offset is beyond the end of the log, so the Kafka consumer will report the truncation.
		at.Offset = w.stored.taken
	}
	return at, nil
}

// endReplay checks, once after a replay, that the skipped records were those that the table already
// has. The Kafka consumer began at the oldest parked change, so it would not notice if the log had
// been truncated after that change, and had grown again. In that case endReplay returns
// destination.ErrMoved. After the replay, the consumer notices each truncation itself.
func (w *writer) endReplay(ctx context.Context) error {
	if w.parking.replayTo == 0 {
		return nil
	}

	end, err := w.sink.epochEnd(ctx, w.stored.Position)
	if err != nil {
		return fmt.Errorf("check topic %s for a truncation: %w", w.sink.topic, err)
	}
	if end < w.stored.taken {
		w.truncatedTo = &end
		return moved(w.stored.Position)
	}
	w.parking.replayTo = 0
	return nil
}

// epochEnd returns the offset at which the leader epoch of a position ends in the log. If the epoch
// is unknown, it returns the largest offset, so that no truncation is assumed.
func (s *Sink) epochEnd(ctx context.Context, at record.Position) (int64, error) {
	if at.LeaderEpoch < 0 {
		return math.MaxInt64, nil
	}
	log, err := s.openLog(ctx)
	if err != nil {
		return 0, err
	}
	defer log.Close()
	return log.EpochEnd(ctx, at.Partition, at.LeaderEpoch)
}

// passTruncation handles the first batch after Resume has found a truncated log, and writes none
// of its records. If the batch begins before the cursor, an administrator has accepted the loss, and
// the cursor moves back. Unless the batch is empty and still at the cursor, passTruncation returns
// destination.ErrMoved. The caller then calls Resume again, which replays the parked changes that
// the log still has.
func (w *writer) passTruncation(
	ctx context.Context, c *conn, t *table, b destination.Batch,
) (destination.Progress, error) {
	start := b.Next.Offset
	if len(b.Records) > 0 {
		start = b.Records[0].Offset
	} else if start == w.stored.taken { // the consumer has not seen the gap yet
		return destination.Progress{Cursor: b.Next}, w.offsets(c, t).verify(ctx, w.stored)
	}

	if start < w.stored.taken {
		to := b.Next
		to.Offset = min(start, w.parking.end)
		err := c.transact(ctx, t, writing, func() error { return w.moveBack(ctx, w.offsets(c, t), to) })
		if err != nil {
			return destination.Progress{}, err
		}
	}
	return destination.Progress{}, moved(w.stored.Position)
}

// moveBack sets the cursor back to the position to, and unparks the changes from there on. After
// the truncation, their offsets stand for other records.
func (w *writer) moveBack(ctx context.Context, stored offsets, to record.Position) error {
	rows, err := w.claimParked(ctx, stored)
	if err != nil {
		return err
	}
	parked := rows.offsets(w.stored)
	n, _ := slices.BinarySearch(parked, to.Offset)
	_, err = w.storeCursor(ctx, stored, cursorAt(to), rows, parked[:n])
	return err
}
