package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// A constraint can refuse a change only because another change has not arrived yet, as when an
// order precedes its customer. The writer then parks the change: it sets it aside, and goes on with
// the other keys.
//
// While a partition has parked changes, each of its transactions is a round. A round writes new
// records, parks those that conflict, and tries the parked changes again. A conflict is lasting
// once a key has waited for Sink.lastingAfter. The change then goes to the table of rejects
// (expiry.go), or is reported.

const (
	// lastingAfter is how long a change is parked, by default, before its conflict counts as
	// lasting.
	lastingAfter = 30 * time.Second
	// maxRoundTime limits the time that a round spends on new records, and again the time for
	// retries. The limit is a sixth of the sink's timeout if that is less.
	maxRoundTime = time.Second
	// After retries that wrote little, the next ones wait retryShare times as long as those took.
	retryShare = 4
	// maxRetryPause limits the pause between retries in a quiet partition, which grows with the wait.
	maxRetryPause = 5 * time.Second
)

// parking is the part of a writer that concerns its parked changes.
type parking struct {
	keys *parkedKeys
	// stored has the offsets of the parked changes as of Resume or the last commit, in order. Unlike keys,
	// it includes changes whose records are no longer in the topic, and so could not be read again.
	stored []int64
	// After Resume, the records before replayTo are read again. They are not written: the replay
	// only picks out the parked changes, whose offsets are in the field stored.
	replayTo int64
	// isTruncated is true if Resume has found that the log ends at end, before the last taken record.
	isTruncated bool
	end         int64
	// changed is when the parked changes last changed, and retried is when the last retries ended.
	changed, retried time.Time
	// nextRetry and nextSearch limit the share of time for retries and for the search for cycles.
	nextRetry, nextSearch time.Time
	// The last search has set these. inCycle has the rows that are in a cycle or wait for one.
	expiry  expiry
	cycles  stuckCycles
	inCycle map[string]bool
}

// isDue reports whether a round should retry the parked changes. records counts the round's new
// records, any of which may end a conflict. Without new records, retries slow down: the pause is
// half the time for which they have brought no change, up to maxRetryPause. No retry starts before
// nextRetry.
func (p *parking) isDue(records int) bool {
	pause := min(p.retried.Sub(p.changed)/2, maxRetryPause)
	return !time.Now().Before(p.nextRetry) && (records > 0 || time.Since(p.retried) >= pause)
}

// knows reports whether all offsets are among p.stored. A retry can write a parked change without
// moving the cursor. If the database is then restored from an earlier backup, the only sign is a
// parked offset that the writer no longer has.
func (p *parking) knows(offsets []int64) bool {
	return !slices.ContainsFunc(offsets, func(offset int64) bool {
		_, found := slices.BinarySearch(p.stored, offset)
		return !found
	})
}

// replay consumes the records that are read a second time after Resume. It writes nothing, and only
// collects the parked changes among them. It reports false if b has no such records at its start.
func (w *writer) replay(t *table, b destination.Batch) (destination.Progress, bool) {
	p := &w.parking
	n, _ := slices.BinarySearchFunc(b.Records, p.replayTo, func(r record.Record, offset int64) int {
		return cmp.Compare(r.Offset, offset)
	})
	// The replay is over if the first record is at or after replayTo, or an empty batch ends there.
	if n == 0 && (len(b.Records) > 0 || b.Next.Offset >= p.replayTo) {
		return destination.Progress{}, false
	}

	var scratch batch
	for i := range n {
		p.keys.restore(t, &scratch, p.stored, &b.Records[i])
	}
	return destination.Progress{Taken: n, Deferred: n, Cursor: w.stored.Position, Parks: true}, true
}

// round is one transaction of a writer that has parked changes, or has met a conflict.
type round struct {
	*trial
	writer *writer
	table  *table
	// keys has the parked changes as this round leaves them. The writer adopts them after the
	// commit.
	keys *parkedKeys
	// mayReject is true if there is a table of rejects, and the description of the table is fresh.
	mayReject bool
	// grant is the result of offsets.grantForParking. Unless it is empty, the round parks nothing.
	grant string
	// taken counts the records of the batch that this round has written, skipped, parked or
	// rejected.
	taken    int
	rejected []rejection
	// leftAlone counts the taken records that keep.go has skipped.
	leftAlone int
	// stopped tells why the next record was not taken, or is nil.
	stopped error
	// changed is true if a change was parked, or a parked one was written.
	changed bool
	scratch batch
}

// writeRound takes the first records of b, parks those that conflict, and retries the parked
// changes. began is when this write started. If the cached description of the table is older, it
// may be the reason why a record of b is refused. The write is then repeated with a fresh
// description, before that record is rejected or blocks the partition.
func (w *writer) writeRound(
	ctx context.Context, c *conn, t *table, b destination.Batch, began time.Time,
) (destination.Progress, error) {
	// A quiet partition needs no transaction until a retry is due.
	if len(b.Records) == 0 && b.Next.Offset == w.stored.taken && !w.parking.isDue(0) {
		return w.parkedProgress(w.offsets(c, t)), nil
	}

	stale := t.read.Before(began)
	r := &round{trial: newTrial(c, roundTime(t)), writer: w, table: t, mayReject: t.hasRejects() && !stale}
	var next cursor
	err := c.transact(ctx, t, writing, func() (err error) {
		next, err = r.run(ctx, b)
		return err
	})
	w.adaptLimit(t, min(w.limit, len(b.Records)), time.Since(began), err)
	if err != nil {
		return destination.Progress{}, err
	}

	w.stored, w.after = next, nil
	deferred := r.adoptParked()
	if r.taken > 0 {
		w.orphans.since = time.Time{}
	}

	switch {
	case r.taken > 0 || r.stopped == nil:
		done := w.parkedProgress(w.offsets(c, t))
		done.Taken, done.Rejected, done.Deferred = r.taken, len(r.rejected), deferred
		done.LeftAlone = r.leftAlone
		return done, nil
	case stale:
		return w.writeAfresh(ctx, c, b, began)
	case errors.As(r.stopped, new(*tableError)):
		return destination.Progress{}, r.stopped
	}
	cause := w.offsets(c, t).withSteps(r.stopped, w.stored, b.Records[0].Offset)
	return destination.Progress{}, &destination.Error{Cause: cause, Refused: true}
}

// adoptParked gives the writer the parked changes of a committed round, and reports its rejects. It
// returns the value for destination.Progress.Deferred.
func (r *round) adoptParked() (deferred int) {
	w := r.writer
	deferred = r.keys.changes - w.parking.keys.changes
	w.parking.keys, w.parking.stored = r.keys, r.keys.offsets()
	if r.changed {
		w.parking.changed = time.Now()
	}
	w.sink.warnOfRejects(w.stored.Position, r.rejected)
	return deferred
}

// tableError is a failure on a single record for which the record is not to blame: the table is, or
// the record must wait for its parent.
type tableError struct{ error }

func (e *tableError) Unwrap() error { return e.error }

func roundTime(t *table) time.Duration { return min(maxRoundTime, t.target.Timeout/6) }

// parkedProgress returns the writer's cursor as a Progress, with a conflict that needs attention.
func (w *writer) parkedProgress(stored offsets) destination.Progress {
	return destination.Progress{Cursor: w.stored.Position, Parks: w.stored.parks, Conflict: w.conflict(stored)}
}

// run is the body of the transaction. It locks the cursor, takes new records, retries the parked
// changes if that is due, and stores the cursor and the rejects. It returns the new cursor.
func (r *round) run(ctx context.Context, b destination.Batch) (next cursor, err error) {
	w, stored := r.writer, r.writer.offsets(r.conn, r.table)
	rows, err := w.claimParked(ctx, stored)
	if err != nil {
		return next, err
	}
	r.keys = w.parking.keys.remaining(rows.offsets(w.stored))

	if err := r.take(ctx, b); err != nil {
		return next, err
	}
	if w.parking.isDue(len(b.Records)) {
		if err := r.retry(ctx, roundTime(r.table)); err != nil {
			return next, err
		}
	}

	next = cursorAt(b.Next)
	if r.taken > 0 {
		next = cursorAt(b.After(r.taken))
	} else if len(b.Records) > 0 {
		next.Offset, next.taken = b.Records[0].Offset, b.Records[0].Offset
	}
	return r.store(ctx, next, rows)
}

// store stores the rejects, and the cursor of a round that has taken all records before next. rows has
// the parked changes that the round has found. store returns the new cursor.
func (r *round) store(ctx context.Context, next cursor, rows parkedRows) (cursor, error) {
	w := r.writer
	next, err := w.storeCursor(ctx, w.offsets(r.conn, r.table), next, rows, r.keys.offsets())
	if err != nil {
		return next, err
	}
	r.conn.batch.reset()
	r.conn.batch.rejected = r.rejected
	return next, storeRejects(ctx, r.conn, r.table, w.topic, next.Partition)
}

// claimParked locks the cursor for a transaction that may change the parked changes, and returns
// their rows. It returns destination.ErrMoved if those rows are not what the writer expects:
// another writer has taken further records, or the rows list a change that this writer does not
// know. claim cannot detect either, because the cursor stays at the oldest parked change.
func (w *writer) claimParked(ctx context.Context, stored offsets) (parkedRows, error) {
	if err := w.claim(ctx, stored, w.stored); err != nil {
		return nil, err
	}
	return w.checkParked(ctx, stored)
}

// checkParked is claimParked for a transaction that has locked the cursor.
func (w *writer) checkParked(ctx context.Context, stored offsets) (parkedRows, error) {
	rows, err := stored.loadParked(ctx, w.stored.Partition)
	if err != nil {
		return nil, err
	}
	// rows[""] is the offset after the last taken record, as the database has it; see parkedRows.
	if w.stored.parks && max(rows[""], w.stored.Offset) != w.stored.taken || !w.parking.knows(rows.offsets(w.stored)) {
		return nil, moved(w.stored.Position)
	}
	return rows, nil
}

// storeCursor stores that all records before next are written, apart from those at the sorted
// offsets parked. old has the parked changes that the transaction found in the database.
func (w *writer) storeCursor(
	ctx context.Context, stored offsets, next cursor, old parkedRows, parked []int64,
) (cursor, error) {
	if len(parked) > 0 {
		next.Offset, next.parks = parked[0], true
	}
	if err := stored.storeParked(ctx, next.Position, w.partitions, old, rowsOfParked(parked, next.taken)); err != nil {
		return next, err
	}
	return next, stored.move(ctx, w.stored, next, w.partitions)
}

// take writes, parks or rejects the first records of b. It ends early if a record stops the round,
// or if the round's time is up and at least one record is taken.
func (r *round) take(ctx context.Context, b destination.Batch) error {
	n, undecodable := b.Decodable(r.writer.limit)
	if undecodable != nil {
		r.refuse(&b.Records[0], undecodable)
		return nil
	}
	return r.takeUpTo(ctx, b.Records[:b.Whole(n)])
}

// takeUpTo is take for decodable records, of which the first r.taken are taken already.
func (r *round) takeUpTo(ctx context.Context, records []record.Record) error {
	for r.taken < len(records) && r.stopped == nil && (r.taken == 0 || !r.isLate()) {
		rest := records[r.taken:]
		n, refusal, err := r.step(ctx, r.table, rest, nil)
		switch {
		case err != nil:
			return err
		case refusal != nil:
			r.setAside(ctx, &rest[0], refusal)
		default:
			r.writer.sink.warnOfBatch(r.table, &r.conn.batch)
			r.supersede(rest[:n])
			r.taken += n
			r.leftAlone += r.conn.batch.leftAlone
		}
	}
	return nil
}

// supersede drops the parked changes of the keys that the last step has written. A tombstone that
// the batch has skipped wrote nothing, and so replaces no parked change.
func (r *round) supersede(written []record.Record) {
	for i := 0; i < len(written) && r.keys.changes > 0; i++ {
		later := &written[i]
		if !r.table.skips(later) && !r.conn.batch.spared[later.Offset] {
			row, _ := r.scratch.rowOf(r.table, later.Key)
			r.keys.remove(row)
		}
	}
}

// setAside handles a record that the last step has refused. It parks the record if it conflicts
// with another row and there is room. It stops the round if the table is to blame. Any other record
// goes to refuse.
func (r *round) setAside(ctx context.Context, refused *record.Record, cause error) {
	d := r.table.dialect
	// blame finds out whether the table, and not the record, is at fault. For a conflict, that is so
	// if a sequence of the table supplies a value that is in use. blame may query the server, so it
	// is skipped for conflicts once the round has parked a change: the first conflict would have
	// revealed such a sequence.
	if d.isRefusal(cause) && !(r.changed && d.isConflict(cause)) {
		cause = r.conn.blame(ctx, r.table, cause)
		if !d.isRefusal(cause) {
			r.stopped = &tableError{cause}
			return
		}
	}
	// If the sink cannot tell which Kafka keys are the same row (looseColumn), a tombstone is not
	// parked. It could later delete the row that another spelling of its key has written meanwhile.
	if !d.isConflict(cause) || refused.Value == nil && r.table.looseColumn != "" {
		r.refuse(refused, cause)
		return
	}

	// Such a sink has rounds only for the changes that it has parked before it got the clause.
	if r.table.target.KeepsRows {
		r.refuseConflict(ctx, refused, cause)
		return
	}

	if r.grant != "" {
		r.refuseConflict(ctx, refused, withGrant(cause, r.grant))
		return
	}

	row, _ := r.scratch.rowOf(r.table, refused.Key)
	k := r.keys.of(row).followedBy(r.table, refused)
	k.cause, k.tried = cause, time.Now()
	if !r.keys.hasRoomFor(k) {
		r.refuseConflict(ctx, refused, fmt.Errorf("%w; the partition has no room for another parked change, "+
			"because %d of them take %d MiB", cause, r.keys.changes, maxParkedBytes>>20))
		return
	}
	r.keys.put(k)
	r.taken++
	r.changed = true
}

// refuseConflict refuses a conflicting record that cannot be parked. It stops the round instead while
// the record's parent may still come.
func (r *round) refuseConflict(ctx context.Context, refused *record.Record, cause error) {
	if r.mayReject {
		if err := r.writer.awaitParent(ctx, r.conn, r.table, refused, cause); err != nil {
			r.stopped = &tableError{err}
			return
		}
	}
	r.refuse(refused, cause)
}

// refuse rejects a record, or stops before it. A parked change of its key is rejected too, because it
// could otherwise overwrite the record after a redrive.
func (r *round) refuse(refused *record.Record, cause error) {
	if !r.mayReject {
		r.stopped = cause
		return
	}
	row, _ := r.scratch.rowOf(r.table, refused.Key)
	if k, isParked := r.keys.byRow[row]; isParked {
		r.reject(k)
	}
	r.rejected = append(r.rejected, rejection{refused, cause})
	r.taken++
}

var errNotRetried = errors.New("a constraint has refused the record before a restart")

func (r *round) reject(k parkedKey) {
	r.rejected = append(r.rejected, rejection{k.newest(), cmp.Or(k.cause, errNotRetried)})
	r.keys.remove(k.row)
}

// retry tries the parked changes again, and rejects those that have expired. It gives up on a chain
// of which each pass writes little, and leaves that to a search, which finds the right order.
func (r *round) retry(ctx context.Context, budget time.Duration) error {
	p, began, before := &r.writer.parking, time.Now(), r.keys.changes
	r.deadline = began.Add(budget)
	left, err := r.settleQuickly(ctx, r.keys.list(r.table))
	if err != nil {
		return err
	}

	r.keys = newParkedKeys(r.keys.partition)
	for _, k := range left {
		r.keys.put(k)
		// Only a key that this very retry has refused is rejected. The time may have run out before
		// the others were tried.
		if p.expiry.offsets[k.newest().Offset] && !k.tried.Before(began) {
			r.reject(k)
		}
	}

	p.retried = time.Now()
	r.changed = r.changed || r.keys.changes < before
	if isLittle(before-r.keys.changes, before) {
		p.nextRetry = p.retried.Add(retryShare * p.retried.Sub(began))
	}
	return nil
}
