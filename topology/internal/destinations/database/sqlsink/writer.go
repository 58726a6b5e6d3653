package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// This file is the main path of the sink: it writes a batch of one partition and the offset after
// it in one transaction. If the database refuses the batch, the writer halves it until the bad
// record is alone. That record goes to the table of rejects, or blocks the partition.
//
// A change that only conflicts with another row is parked instead, that is, set aside for a retry;
// see parking.go.

// writer writes one partition, with one transaction in flight.
type writer struct {
	sink *Sink
	// topic is the name of the topic in weir_offsets and in the table of rejects.
	topic string
	// stored is the cursor that the writer expects in weir_offsets.
	stored  cursor
	parking parking
	orphans orphanWait
	// lastTaken is the offset up to which all records were written or parked, as of the last Resume
	// that found parked changes. The next Resume needs it to detect a truncated log; see resumeParked.
	lastTaken int64
	// truncatedTo is the offset to which endReplay has found the log truncated, or nil.
	// The next Resume uses it as the end of the log, and clears it.
	truncatedTo *int64
	// limit is the most records in the next transaction.
	limit     int
	deadlocks deadlocks
	// partitions is the partition count of the topic.
	partitions int
	// after has the positions that other partitions must reach before the first write of this one.
	after []record.Position
	// After a topic has gained partitions, keys may have moved here from others; see growth.go.
	// inherited has, by row, the changes that those partitions have parked. unread lists those
	// partitions until their parked changes have been read.
	inherited map[string][]place
	unread    []record.Position
}

// errSplit means that a transaction is to be repeated at once with fewer records.
var errSplit = &destination.Error{Cause: errors.New("the database has refused one of several rows")}

func (w *writer) offsets(c *conn, t *table) offsets {
	return offsets{conn: c, of: t.name, topic: w.topic}
}

// maxQuietDeadlocks is the number of deadlocks in a row that count as no failure. They are common if the
// rows of several partitions or tables depend on each other.
const maxQuietDeadlocks = 10

// Write commits one transaction with the first records of b. It reports up to maxQuietDeadlocks
// consecutive deadlocks as destination.ErrWaiting, so that the batch is tried again without counting
// as a failure. No request starts after ctx has ended, and the context requests cancels those in
// flight.
func (w *writer) Write(ctx, requests context.Context, b destination.Batch) (destination.Progress, error) {
	done, err := w.searchAndWrite(ctx, requests, b)
	return done, w.deadlocks.excuse(w.sink.dialect, err)
}

// deadlocks counts the deadlocks since the last success.
type deadlocks int

// excuse takes the result of a write, and turns a deadlock that is no failure yet into
// destination.ErrWaiting.
func (n *deadlocks) excuse(d *dialect, err error) error {
	switch {
	case err == nil:
		*n = 0
	case d.classify(err) == deadlocked && *n < maxQuietDeadlocks:
		*n++
		return fmt.Errorf("%w: %w", destination.ErrWaiting, err)
	}
	return err
}

// searchAndWrite first searches for cycles of parked changes, if that is due; see search.go. It
// then writes b, and repeats that for as long as the write asks for a smaller batch.
func (w *writer) searchAndWrite(
	ctx, requests context.Context, b destination.Batch,
) (done destination.Progress, err error) {
	if w.isSearchDue() {
		if err := w.sink.use(ctx, requests, w.review); err != nil {
			return done, err
		}
	}

	began := time.Now()
	for {
		err = w.sink.use(ctx, requests, func(ctx context.Context, c *conn) (err error) {
			done, err = w.write(ctx, c, b, began)
			return err
		})
		if !errors.Is(err, errSplit) {
			return done, err
		}
	}
}

// write makes one try to write b. It first finishes the work that follows a Resume: it handles a
// truncated log, replays the records up to the cursor (parked_resume.go), and waits for other
// partitions (growth.go).
//
// began is when the write started. A record is rejected, or blocks the partition, only if the
// description of the table was read after that time. An older description may miss a column that
// has just been added or widened for that record.
func (w *writer) write(
	ctx context.Context, c *conn, b destination.Batch, began time.Time,
) (destination.Progress, error) {
	t, err := w.sink.describe(ctx, c, began.Add(-maxTableAge))
	if err != nil {
		return destination.Progress{}, err
	}
	if w.parking.isTruncated {
		return w.passTruncation(ctx, c, t, b)
	}
	if done, isReplay := w.replay(t, b); isReplay {
		return done, nil
	}
	if err := w.endReplay(ctx); err != nil {
		return destination.Progress{}, err
	}
	// With no records and no new offset to store, only check that nobody has changed the cursor.
	if len(b.Records) == 0 && cursorAt(b.Next) == w.stored {
		return destination.Progress{Cursor: b.Next}, w.offsets(c, t).verify(ctx, w.stored)
	}
	if err := w.offsets(c, t).reached(ctx, w.after); err != nil {
		return destination.Progress{}, err
	}
	if err := w.dropInherited(ctx, c, t, b); err != nil {
		return destination.Progress{}, err
	}
	if w.stored.parks { // the partition has parked changes, which must be retried too
		return w.writeRound(ctx, c, t, b, began)
	}
	return w.writeBatch(ctx, c, t, b, began)
}

// writeAfresh repeats a write with a description of the table that is not older than began.
func (w *writer) writeAfresh(
	ctx context.Context, c *conn, b destination.Batch, began time.Time,
) (destination.Progress, error) {
	if _, err := w.sink.describe(ctx, c, began); err != nil {
		return destination.Progress{}, err
	}
	return w.write(ctx, c, b, began)
}

// writeBatch writes the first records of b for a partition without parked changes. It uses no
// savepoint. If the database refuses the batch, there are three cases:
//
//	a conflict with another row   writeRound takes over, and parks the change
//	several records               errSplit makes the caller try again with half of them
//	a single record               it is rejected, or blocks the partition
//
// Parking needs the DELETE privilege on weir_offsets. Without it, a conflict is handled like the
// other two cases, and the error gives the GRANT statement.
//
// If the description of the table is older than the time began, a refusal may be due to an outdated
// column. The write is then repeated with a new description before a record is rejected or blocks
// the partition.
func (w *writer) writeBatch(
	ctx context.Context, c *conn, t *table, b destination.Batch, began time.Time,
) (destination.Progress, error) {
	n, refusal := b.Decodable(w.limit)
	if refusal != nil {
		return w.refuse(ctx, c, t, b, refusal)
	}
	rows, stale := &c.batch, t.read.Before(began)
	// Whole shortens the batch to the end of a Kafka transaction, if it can. fill may take fewer
	// records than it is given, so the end is checked again.
	refusal = rows.fill(t, b.Records[:b.Whole(n)])
	if whole := b.Whole(rows.taken); whole < rows.taken {
		refusal = rows.fill(t, b.Records[:whole])
	}
	// A batch in which a stale description has rejected records is not committed, but filled again.
	if refusal == nil && (!stale || len(rows.rejected) == 0) {
		done, err := w.commit(ctx, c, t, b)
		// rows.runs has the changes to the sink's table. If it is empty, no row has caused the error.
		if !t.dialect.isRefusal(err) || len(rows.runs) == 0 {
			return done, err
		}
		if t.target.Upserts() && t.dialect.isConflict(err) {
			grant, failed := w.offsets(c, t).grantForParking(ctx)
			if failed != nil {
				return done, failed
			}
			if grant == "" {
				return w.writeRound(ctx, c, t, b, began)
			}
			err = withGrant(err, grant)
		}
		w.limit = max(1, rows.taken/2)
		if rows.taken > 1 {
			return done, errSplit
		}
		refusal = err
	}
	if stale {
		return w.writeAfresh(ctx, c, b, began)
	}
	return w.refuse(ctx, c, t, b, refusal)
}

// refuse writes the first record of b to the table of rejects. Without such a table, it returns the
// error that blocks the partition.
func (w *writer) refuse(
	ctx context.Context, c *conn, t *table, b destination.Batch, cause error,
) (destination.Progress, error) {
	if t.hasRejects() {
		if err := w.awaitParent(ctx, c, t, &b.Records[0], cause); err != nil {
			return destination.Progress{}, err
		}
		c.batch.reset()
		c.batch.reject(&b.Records[0], cause)
		return w.commit(ctx, c, t, b)
	}
	// An administrator may have skipped the record by editing weir_offsets. verify then returns
	// destination.ErrMoved, and the partition resumes at the new offset.
	if err := w.offsets(c, t).verify(ctx, w.stored); err != nil {
		return destination.Progress{}, err
	}
	return destination.Progress{}, w.blockedAt(w.offsets(c, t), &b.Records[0], cause)
}

// blockedAt returns the error of a partition that a refused record blocks.
func (w *writer) blockedAt(stored offsets, refused *record.Record, cause error) error {
	if refused.Value != nil { // the advice about a missing parent does not fit a delete
		cause = w.sink.withRemedy(cause)
	}
	return &destination.Error{Cause: stored.withSteps(cause, w.stored, refused.Offset), Refused: true}
}

// withGrant adds to a conflict the statement that lets the sink park the change.
func withGrant(conflict error, grant string) error {
	return fmt.Errorf("%w; to let the sink park the change and go on, run: %s", conflict, grant)
}

// withRemedy adds advice to cause if a foreign key has refused a row. The missing parent row may
// still arrive with a later record.
func (s *Sink) withRemedy(cause error) error {
	if s.dialect.classify(cause) != brokenReference {
		return cause
	}
	return fmt.Errorf("%w; if the parent row does not arrive, set %s.rejects ('weir.%[2]s.rejects' in SQL), "+
		"and run weir dlq redrive for the rows whose parents come later", cause, s.dialect.section)
}

// commit writes c.batch, which holds the first records of b, together with the offset after them.
func (w *writer) commit(ctx context.Context, c *conn, t *table, b destination.Batch) (destination.Progress, error) {
	rows, began := &c.batch, time.Now()
	next := b.After(rows.taken)
	err := c.transact(ctx, t, writing, func() error {
		if err := w.claim(ctx, w.offsets(c, t), cursorAt(next)); err != nil {
			return err
		}
		if err := c.writeRows(ctx, t); err != nil {
			return err
		}
		return storeRejects(ctx, c, t, w.topic, next.Partition)
	})
	w.adaptLimit(t, rows.taken, time.Since(began), err)
	if err != nil {
		return destination.Progress{}, c.blame(ctx, t, err)
	}

	w.stored, w.after = cursorAt(next), nil
	w.orphans.since = time.Time{}
	w.sink.warnOfBatch(t, rows)
	w.sink.warnOfRejects(next, rows.rejected)
	return destination.Progress{
		Taken: rows.taken, Rejected: len(rows.rejected), LeftAlone: rows.leftAlone, Cursor: next,
	}, nil
}

// claim is the first step of a transaction. It moves the offset of the partition, which locks it.
// It then checks the predecessors again, because the database may have been restored from a backup
// between the first check and the locks.
func (w *writer) claim(ctx context.Context, stored offsets, next cursor) error {
	if err := stored.move(ctx, w.stored, next, w.partitions); err != nil {
		return err
	}
	return stored.reached(ctx, w.after)
}

// adaptLimit halves the size of the next transaction after a timeout, and doubles it after a quick
// success. It also halves it after a deadlock in the user's SQL, with which all partitions may change the
// same rows.
func (w *writer) adaptLimit(t *table, records int, took time.Duration, err error) {
	switch class := t.dialect.classify(err); {
	case errors.Is(err, context.DeadlineExceeded), class == tooSlow, class == deadlocked && t.target.RunsStatement():
		w.limit = max(1, records/2)
	case err == nil && took < t.target.Timeout/4:
		w.limit = min(2*w.limit, t.target.Batch)
	}
}

// warnOfBatch warns once of each peculiarity that a written batch can have.
func (s *Sink) warnOfBatch(t *table, rows *batch) {
	if rows.leftOut != "" {
		s.leavingOut.Do(func() {
			s.logger.Warn("fields without a column are left out; declare them in the source to write them",
				"first", rows.leftOut)
		})
	}
	if rows.usedWholeKeys {
		s.warnOfWholeKeys(t)
	}
	if rows.generated != "" {
		s.skippingGenerated.Do(func() {
			s.logger.Warn("a field is left out, because its column is generated", "column", rows.generated)
		})
	}
}

func (s *Sink) warnOfRejects(in record.Position, rejected []rejection) {
	if len(rejected) > 0 {
		s.rejecting.Warn(s.logger, "wrote a refused record to the table of rejects",
			"topic", in.Topic, "partition", in.Partition, "offset", rejected[0].record.Offset, "error", rejected[0].cause)
	}
}
