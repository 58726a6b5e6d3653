package sqlsink

import (
	"context"
	"sync"

	"github.com/weirstream/weir/internal/remote/destination"
)

// This file is the main path of the joint writer. The records of all partitions share their statements,
// and the cursors share theirs, so the round trips do not grow with the partitions. The next batch is
// converted while the database works on the previous one.

// bookmark is a place in the needed records of all parts.
type bookmark struct{ part, record int }

// writePlain writes the parts without a savepoint. It returns errNeedsRounds if a record is refused.
func (x *jointWrite) writePlain(ctx context.Context) error {
	var written []*part
	var next []cursor
	var end bookmark
	err := x.transact(ctx, func() (err error) {
		if end, err = x.writeBatches(ctx); err != nil {
			return err
		}
		written, next = x.cursorsAt(end)
		first := x.parts[0]
		return first.offsets(x.conn, x.table).moveAll(ctx, next, first.partitions)
	})
	// An error that reads as a denial may be caused by a value, which a round finds out.
	if d := x.table.dialect; x.sent > 0 && (d.isRefusal(err) || d.classify(err) == denied) {
		return errNeedsRounds
	}
	if err != nil {
		return err
	}

	x.result.IsSplit = end.part < len(x.parts)
	for i, p := range written {
		p.outcome.Progress = &destination.Progress{Taken: p.adopt(next[i]), Cursor: next[i].Position}
	}
	return nil
}

// cursorsAt returns the parts that a transaction has written up to end, and their new cursors.
func (x *jointWrite) cursorsAt(end bookmark) (written []*part, next []cursor) {
	for i, p := range x.parts {
		switch {
		case i < end.part && !p.moves():
			written, next = append(written, p), append(next, p.stored)
		case i < end.part:
			written, next = append(written, p), append(next, cursorAt(p.needed.Next))
		case i == end.part && end.record > 0:
			written, next = append(written, p), append(next, cursorAt(p.positionAfter(end.record)))
		}
	}
	return written, next
}

// writeBatches writes the records until none is left or the transaction is over, and returns how far it
// has got.
func (x *jointWrite) writeBatches(ctx context.Context) (bookmark, error) {
	rows := &x.conn.batch
	filled, fits := x.fill(rows, bookmark{})
	for fits {
		x.sent += rows.taken
		sending, isLast := filled, filled.part == len(x.parts)
		var filling sync.WaitGroup
		if !isLast {
			filling.Go(func() { filled, fits = x.fill(&x.spare, sending) })
		}
		err := x.conn.writeRows(ctx, x.table)
		filling.Wait()
		if err != nil {
			return sending, err
		}

		x.sink.warnOfBatch(x.table, rows)
		if isLast || x.isOver() {
			return sending, nil
		}
		*rows, x.spare = x.spare, *rows
	}
	return filled, errNeedsRounds
}

// fill replaces b with the records that follow at, and returns the place after them. It reports false
// if a record does not fit the table.
func (x *jointWrite) fill(b *batch, at bookmark) (_ bookmark, fits bool) {
	b.reset()
	limit := x.stepLimit()
	for ; at.part < len(x.parts); at = (bookmark{part: at.part + 1}) {
		for records := x.parts[at.part].needed.Records; at.record < len(records); at.record++ {
			if b.taken == limit || b.isFull() {
				return at, true
			}
			if b.add(x.table, &records[at.record]) != nil {
				return at, false
			}
			b.taken++
		}
	}
	return at, true
}
