package sqlsink

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// If the table refuses a record, the other records of the checkpoint must still be committed together.
// So each partition gets a round (parking.go) within one transaction, and parks or rejects such a
// record, or stops before it. The retries come last, when a change of another partition may have ended
// the conflict already.

// partRound is the round of one part.
type partRound struct {
	*round
	part *part
	// rows has the parked changes that the transaction has found, and next is the cursor that it stores.
	rows parkedRows
	next cursor
}

func (r *partRound) isComplete() bool { return r.taken == len(r.part.needed.Records) }

// writeRounds writes the parts under savepoints.
func (x *jointWrite) writeRounds(ctx context.Context) (err error) {
	grant := ""
	if !slices.ContainsFunc(x.parts, func(p *part) bool { return p.stored.parks }) {
		if grant, err = x.parts[0].offsets(x.conn, x.table).grantForParking(ctx); err != nil {
			return err
		}
	}

	var rounds []*partRound
	err = x.transact(ctx, func() (err error) {
		if rounds, err = x.takeParts(ctx, grant); err != nil {
			return err
		}
		if err := x.retryParked(ctx, rounds); err != nil {
			return err
		}
		for _, r := range rounds {
			if r.next, err = r.store(ctx, cursorAt(r.part.positionAfter(r.taken)), r.rows); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, r := range rounds {
		x.finish(r)
	}
	return nil
}

// takeParts begins a round for each part that has work, and lets it take its records.
func (x *jointWrite) takeParts(ctx context.Context, grant string) (rounds []*partRound, _ error) {
	t, isComplete := x.table, true
	isStale := t.read.Before(x.began)
	for _, p := range x.parts {
		switch {
		case !p.moves() && !p.stored.parks:
			delete(x.stopped, p.writer)
			p.outcome.Progress = &destination.Progress{Cursor: p.stored.Position}
			continue
		case x.isOver() && len(p.given.Records) > 0:
			x.result.IsSplit, isComplete = true, false
			continue
		case p.skipsWait && !isComplete: // a predecessor may have older values of its keys left
			continue
		}

		r := &partRound{part: p, round: &round{
			trial: newTrial(x.conn, time.Until(x.deadline())), writer: p.writer, table: t,
			mayReject: t.hasRejects() && !isStale, grant: grant,
		}}
		if err := x.takePart(ctx, r); err != nil {
			return nil, err
		}
		if r.stopped != nil && isStale {
			return nil, errStale
		}
		x.result.IsSplit = x.result.IsSplit || r.stopped == nil && !r.isComplete()
		isComplete = isComplete && r.isComplete()
		for _, earlier := range rounds {
			earlier.dropMoved(p.needed.Records[:r.taken])
		}
		rounds = append(rounds, r)
	}
	return rounds, nil
}

// takePart lets r take records until it stops at one, or the transaction is over.
func (x *jointWrite) takePart(ctx context.Context, r *partRound) (err error) {
	p := r.part
	if r.rows, err = p.checkParked(ctx, p.offsets(x.conn, x.table)); err != nil {
		return err
	}
	r.keys = p.parking.keys.remaining(r.rows.offsets(p.stored))

	for !r.isComplete() && r.stopped == nil && !x.isOver() {
		before, rest := r.taken, p.needed
		rest.Records = rest.Records[before:]
		n, undecodable := rest.Decodable(x.stepLimit())
		x.sent += n
		if undecodable != nil {
			r.refuse(&rest.Records[0], undecodable)
		} else if err := r.takeUpTo(ctx, p.needed.Records[:before+n]); err != nil {
			return err
		}
		x.sent += r.taken - before - n
		if errors.Is(r.stopped, errSplit) { // the record's parent may have been written since
			r.stopped = nil
		}
		if r.taken == before && r.isLate() {
			break
		}
	}
	return nil
}

// dropMoved drops the parked changes of the keys that a later partition has taken newer records of.
// Such a key has moved to an added partition; see growth.go.
func (r *partRound) dropMoved(newer []record.Record) {
	for i := 0; i < len(newer) && r.keys.changes > 0; i++ {
		row, _ := r.scratch.rowOf(r.table, newer[i].Key)
		k, isParked := r.keys.byRow[row]
		if isParked && string(k.newest().Key) == string(newer[i].Key) && !r.table.skips(&newer[i]) {
			r.keys.remove(row)
		}
	}
}

// retryParked retries the parked changes that are due, within the time of one round. The changes of one
// partition can end the conflicts of another, so it goes on for as long as some are written.
func (x *jointWrite) retryParked(ctx context.Context, rounds []*partRound) error {
	due := slices.DeleteFunc(slices.Clone(rounds), func(r *partRound) bool {
		return r.keys.changes == 0 || !r.writer.parking.isDue(x.sent)
	})
	deadline := time.Now().Add(roundTime(x.table))
	for len(due) > 0 {
		hasWritten := false
		for i, r := range due {
			before := r.keys.changes
			if err := r.retry(ctx, time.Until(deadline)/time.Duration(len(due)-i)); err != nil {
				return err
			}
			hasWritten = hasWritten || r.keys.changes < before
		}
		if !hasWritten || len(due) == 1 || time.Now().After(deadline) {
			break
		}
		due = slices.DeleteFunc(due, func(r *partRound) bool { return r.keys.changes == 0 })
	}
	return nil
}

// finish gives the writer of a part the state that its round has committed, and sets the outcome.
func (x *jointWrite) finish(r *partRound) {
	p, stored := r.part, r.part.offsets(x.conn, x.table)
	taken := p.adopt(r.next)
	deferred := r.adoptParked()
	done := p.parkedProgress(stored)
	done.Taken, done.Rejected, done.Deferred = taken, len(r.rejected), deferred
	p.outcome.Progress = &done

	if r.stopped == nil {
		delete(x.stopped, p.writer)
		return
	}
	x.stopped[p.writer] = true
	p.outcome.Err = r.stopped
	if !errors.As(r.stopped, new(*tableError)) {
		p.outcome.Err = p.blockedAt(stored, &p.needed.Records[r.taken], r.stopped)
	}
}
