package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// The joint writer writes all partitions in one transaction, so that a query sees whole checkpoints.
// It first tries the records in a few large statements (joint_plain.go). If the table refuses one, or
// if changes are parked, it gives each partition a round instead (joint_rounds.go).
//
// Each partition keeps its writer, with its own row in weir_offsets and its own parked changes. So the
// joint writer and the writer of a single partition fence each other, and can continue each other's work.

// unlimited is the jointWriter.limit of a table that has never timed out.
const unlimited = math.MaxInt / 2

// jointWriter implements destination.JointWriter.
type jointWriter struct {
	sink *Sink
	// limit is the most records in the next transaction.
	limit int
	// timeouts counts the timeouts since the last success.
	timeouts  int
	deadlocks deadlocks
	// stopped has the partitions whose last write has ended at a record that they could not take.
	stopped map[*writer]bool
	// spare is filled while the database works on the batch of the connection.
	spare batch
}

// Join implements destination.Joinable. The sink then needs only one connection.
func (s *Sink) Join() destination.JointWriter {
	for len(s.idle) > 1 {
		<-s.idle
	}
	return &jointWriter{sink: s, limit: unlimited, stopped: map[*writer]bool{}}
}

// RereadsUntil implements destination.JointWriter.
func (*jointWriter) RereadsUntil(w destination.Writer) int64 { return w.(*writer).parking.replayTo }

// part is a partition that takes part in a transaction.
type part struct {
	*writer
	// given has the records of the caller, and needed those of them that the table gets.
	given, needed destination.Batch
	// skipsWait is true if this is the partition's first write, and the same transaction writes its
	// predecessors up to a checkpoint. That replaces the wait of growth.go.
	skipsWait bool
	outcome   *destination.Outcome
}

// moves reports whether the transaction changes the partition's cursor. In a recreated topic, it does so
// even at the same offset.
func (p *part) moves() bool {
	next := p.given.Next
	return len(p.given.Records) > 0 || next.Offset != p.stored.taken || next.TopicID != p.stored.TopicID
}

// positionAfter returns the position after the first n needed records.
func (p *part) positionAfter(n int) record.Position {
	next := p.needed.Next
	if n < len(p.needed.Records) {
		next.Offset = p.needed.Records[n].Offset
	}
	return next
}

// takenBefore returns the number of given records before an offset.
func (p *part) takenBefore(offset int64) int {
	n, _ := slices.BinarySearchFunc(p.given.Records, offset, func(r record.Record, offset int64) int {
		return cmp.Compare(r.Offset, offset)
	})
	return n
}

// jointWrite is one try of WriteAll.
type jointWrite struct {
	*jointWriter
	conn   *conn
	table  *table
	parts  []*part
	result destination.Result
	// began is when WriteAll was called, and started when this try got its connection.
	began, started time.Time
	// sent counts the records that the try has sent to the database.
	sent int
}

// These errors make WriteAll try again at once. errNeedsRounds means that the table has refused a
// record. errStale means that the description of the table is too old to blame a record. Like
// errSplit, they leave the connection in use.
var (
	errNeedsRounds = &destination.Error{Cause: errors.New("the database has refused one of several rows")}
	errStale       = &destination.Error{Cause: errors.New("the table may have changed")}
)

// WriteAll implements destination.JointWriter. It reports deadlocks as writer.Write does.
func (j *jointWriter) WriteAll(
	ctx, requests context.Context, parts []destination.Part, isWhole bool,
) (destination.Result, error) {
	result, err := j.searchAndWrite(ctx, requests, parts, isWhole)
	return result, j.deadlocks.excuse(j.sink.dialect, err)
}

// searchAndWrite runs the searches that are due, and then tries the transaction. Each try has the
// whole timeout.
func (j *jointWriter) searchAndWrite(
	ctx, requests context.Context, parts []destination.Part, isWhole bool,
) (destination.Result, error) {
	inRounds := false
	for _, p := range parts {
		w := p.Writer.(*writer)
		inRounds = inRounds || w.stored.parks || j.stopped[w] || len(p.Undecodable) > 0
		if w.isSearchDue() {
			if err := j.sink.use(ctx, requests, w.review); err != nil {
				return destination.Result{}, err
			}
		}
	}

	began := time.Now()
	for since := began.Add(-maxTableAge); ; {
		x := &jointWrite{jointWriter: j, began: began}
		x.result.Outcomes = make([]destination.Outcome, len(parts))
		err := j.sink.use(ctx, requests, func(ctx context.Context, c *conn) (err error) {
			x.conn, x.started = c, time.Now()
			if x.table, err = j.sink.describe(ctx, c, since); err != nil {
				return err
			}
			return x.run(ctx, parts, isWhole, inRounds)
		})
		switch {
		case errors.Is(err, errNeedsRounds):
			inRounds = true
		case errors.Is(err, errStale):
			since = began
		default:
			x.adaptLimit(err)
			return x.result, err
		}
	}
}

// run makes the try.
func (x *jointWrite) run(ctx context.Context, parts []destination.Part, isWhole, inRounds bool) error {
	if x.replay(parts) {
		return nil
	}
	for i, given := range parts {
		p := &part{writer: given.Writer.(*writer), given: given.Batch, needed: given.Batch, outcome: &x.result.Outcomes[i]}
		p.skipsWait = isWhole && p.after != nil
		takesPart, err := x.prepare(ctx, p)
		if err != nil {
			return err
		}
		if takesPart {
			x.parts = append(x.parts, p)
		}
		isWhole = isWhole && takesPart
	}

	hasWork := func(p *part) bool { return p.moves() || p.stored.parks && p.parking.isDue(0) }
	switch {
	case len(x.parts) == 0:
		return nil
	case !slices.ContainsFunc(x.parts, hasWork):
		return x.verify(ctx)
	case inRounds:
		return x.writeRounds(ctx)
	}
	return x.writePlain(ctx)
}

// replay lets the partitions consume the records that they read a second time, and reports whether
// there were any. The try then ends, because a later failure could not undo that.
func (x *jointWrite) replay(parts []destination.Part) (isReplay bool) {
	for i, p := range parts {
		w := p.Writer.(*writer)
		if len(p.Records) == 0 || w.parking.isTruncated {
			continue
		}
		if done, consumed := w.replay(x.table, p.Batch); consumed {
			x.result.Outcomes[i].Progress, isReplay = &done, true
		}
	}
	return isReplay
}

// prepare does what writer.write does before its transaction, and nets the records. It reports whether
// p takes part in the transaction, and otherwise sets its outcome.
func (x *jointWrite) prepare(ctx context.Context, p *part) (takesPart bool, _ error) {
	c, t := x.conn, x.table
	if p.parking.isTruncated {
		done, err := p.passTruncation(ctx, c, t, p.given)
		p.outcome.Progress = &done
		return false, err
	}
	if done, isReplay := p.replay(t, p.given); isReplay { // the batch is empty
		p.outcome.Progress = &done
		return false, nil
	}
	if err := p.endReplay(ctx); err != nil {
		return false, err
	}

	if p.moves() && !p.skipsWait {
		err := p.offsets(c, t).reached(ctx, p.after)
		if errors.Is(err, destination.ErrWaiting) {
			p.outcome.Err = err
			return false, nil
		}
		if err == nil {
			err = p.dropInherited(ctx, c, t, p.given)
		}
		if err != nil {
			return false, err
		}
	}
	if x.sink.netChanges && t.mayNet() && len(p.given.Undecodable) == 0 {
		p.needed.Records = t.netted(p.given.Records)
	}
	return true, nil
}

// verify takes the place of a transaction that would change nothing. It checks that nobody has changed
// the cursors.
func (x *jointWrite) verify(ctx context.Context) error {
	if err := x.checkCursors(ctx, ""); err != nil {
		return err
	}
	for _, p := range x.parts {
		p.outcome.Progress = new(p.parkedProgress(p.offsets(x.conn, x.table)))
	}
	return nil
}

// transact runs body with all cursors locked. It checks the predecessors again, as writer.claim does.
func (x *jointWrite) transact(ctx context.Context, body func() error) error {
	return x.conn.transact(ctx, x.table, writing, func() error {
		if err := x.checkCursors(ctx, " FOR UPDATE"); err != nil {
			return err
		}
		for _, p := range x.parts {
			if !p.moves() || p.skipsWait {
				continue
			}
			if err := p.offsets(x.conn, x.table).reached(ctx, p.after); err != nil {
				return err
			}
		}
		return body()
	})
}

// checkCursors returns destination.ErrMoved unless each partition has the cursor that its writer
// expects. lock ends the query.
func (x *jointWrite) checkCursors(ctx context.Context, lock string) error {
	var want []cursor
	for _, p := range x.parts {
		want = append(want, p.stored)
	}
	return x.parts[0].offsets(x.conn, x.table).verifyAll(ctx, want, lock)
}

// deadline returns the time after which the transaction takes no further records.
func (x *jointWrite) deadline() time.Time { return x.started.Add(x.table.target.Timeout * 2 / 3) }

// stepLimit returns the most records that the next statement may take.
func (x *jointWrite) stepLimit() int { return max(1, min(x.table.target.Batch, x.limit-x.sent)) }

// isOver reports whether the transaction must leave its remaining records to the next one.
func (x *jointWrite) isOver() bool {
	return x.sent > 0 && (x.sent >= x.limit || time.Now().After(x.deadline()))
}

// adopt gives the writer of p the cursor that the transaction has committed, and returns the number of
// given records that are taken.
func (p *part) adopt(next cursor) (taken int) {
	if next.taken != p.stored.taken {
		p.after = nil
	}
	p.stored = next
	taken = p.takenBefore(next.taken)
	if taken > 0 {
		p.orphans.since = time.Time{}
	}
	return taken
}

// adaptLimit halves the next transaction after repeated timeouts, and doubles it after a quick success.
// A single timeout may be a stall of the database, which is no reason to split a checkpoint.
func (x *jointWrite) adaptLimit(err error) {
	switch {
	case x.sent == 0:
	case errors.Is(err, context.DeadlineExceeded), x.sink.dialect.classify(err) == tooSlow:
		x.timeouts++
		if x.timeouts > 1 {
			x.limit = max(1, x.sent/2)
		}
	case err == nil:
		x.timeouts = 0
		if time.Since(x.started) < x.sink.target.Timeout/4 {
			x.limit = min(2*x.limit, unlimited)
		}
	}
}
