package join

import (
	"bytes"
	"hash/maphash"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that a join matches an auction with the bids up to its end. join.left_until names that
// time, and the auction leaves the state once the watermark has passed it. join.right_until does
// the same for the other side.
//
// Removing a row a little late changes no result, so the rows of a join key share timers, which are
// called sweeps. Time is divided into whole seconds. Rows share a sweep if their due times fall
// into the same second, and their bounds (left_until or right_until) also fall into a common
// second.

const (
	sweepMillis = 1000
	// A tag is the bytes that identify a timer. The tag of a sweep is one byte, sweepTag plus the
	// side, followed by the start of the second in which its rows were due. The tags of the other
	// timers begin with a treeName or with unmatchedTag.
	sweepTag = 8
	// recentSweeps is the number of slots in sweeper.recent. A sweep whose identifying bytes are
	// longer than maxRecentSweep is not remembered there.
	recentSweeps, maxRecentSweep = 4096, 256
)

// sweeper removes the rows of a regular join that can match no further record.
type sweeper struct {
	*output
	store *rowStore
	// programs has the bound of each side, which is its left_until or right_until. It is nil for a
	// side whose rows stay.
	programs [2]*expression.Program
	// recent has some of the pending sweeps by their hashes, which saves setting them again.
	recent [][]byte
	seed   maphash.Seed
	// sweep is the tag, the time and the key of the last call of slot.
	sweep []byte
}

// idRange has the identities from from up to but not including to.
type idRange struct{ from, to []byte }

func newSweeper(out *output, store *rowStore) *sweeper {
	s := &sweeper{output: out, store: store, seed: maphash.MakeSeed()}
	for side, e := range out.until {
		s.programs[side] = out.ctx.Program(e)
	}
	if out.bounded() {
		s.recent = make([][]byte, recentSweeps)
	}
	return s
}

// isLate reports whether a sweep may have removed rows that match r. That can happen if the other
// side has a bound, and r is due (c.Time) after its event time. A call with a cursor is never late:
// its record has already emitted some results, and must emit the rest.
func (s *sweeper) isLate(c *keyed.Call, r *record.Record) bool {
	return s.programs[1-r.Side] != nil && c.Time > r.Timestamp && c.Cursor == nil
}

// lastMatch returns the last event time that a row can match. A row whose bound is null can match
// nothing. A row whose bound fails, or is no integer, is never swept.
func (s *sweeper) lastMatch(stored *storedRow) int64 {
	switch v, err := s.evaluate(stored); {
	case err == nil && v.IsNull():
		return record.MinTime
	case err == nil && v.Kind() == row.IsInt:
		return v.Int()
	}
	// The bound only restates a condition of the join, which reports the error for each pair.
	return record.EndOfTime
}

func (s *sweeper) evaluate(stored *storedRow) (_ row.Value, err error) {
	defer step.Recover(&err)

	s.show(&record.Record{}, stored.with(half{}))
	s.ctx.Frame.Load(&s.result)
	return s.programs[stored.tree.side()].Eval(s.ctx.Frame)
}

// add sets the sweep of a new row, if its side has a bound.
func (s *sweeper) add(c *keyed.Call, stored *storedRow) error {
	if s.programs[stored.tree.side()] == nil {
		return nil
	}
	return s.schedule(c, stored, max(s.lastMatch(stored), c.Time))
}

// schedule sets the sweep that covers a row, at the end of the second that contains the time last.
// It sets none for a row that never ends, or if s.recent shows that the sweep is already set.
func (s *sweeper) schedule(c *keyed.Call, stored *storedRow, last int64) error {
	if last > record.MaxTime {
		return nil
	}

	at := startOfSecond(last) + sweepMillis - 1
	slot := s.slot(c.Key, stored.tree.side(), startOfSecond(record.ReadTime(stored.id)), at)
	if bytes.Equal(*slot, s.sweep) {
		return nil
	}
	if len(s.sweep) <= maxRecentSweep {
		*slot = append((*slot)[:0], s.sweep...)
	}
	return c.SetTimer(at, s.sweep[:1+timeSize])
}

func startOfSecond(t int64) int64 { return t - (t%sweepMillis+sweepMillis)%sweepMillis }

// slot sets s.sweep to the bytes that identify a sweep, and returns their place in s.recent. due is
// the start of the second in which the rows were due, and at is the time of the timer.
func (s *sweeper) slot(key []byte, side uint8, due, at int64) *[]byte {
	s.sweep = append(s.sweep[:0], sweepTag+side)
	s.sweep = record.AppendTime(s.sweep, due)
	s.sweep = record.AppendTime(s.sweep, at)
	s.sweep = append(s.sweep, key...)
	return &s.recent[maphash.Bytes(s.seed, s.sweep)%recentSweeps]
}

// fire handles the timer of a sweep, and deletes those of its rows that have ended. Only a join of
// two streams can have a bound, so the identity of each row begins with a time (rowStore.newID).
// schedule has put the second of that time into the tag, so the rows are in one range of the tree.
func (s *sweeper) fire(c *keyed.Call, tag []byte) error {
	side := tag[0] - sweepTag
	if side > verb.Right || len(tag) != 1+timeSize {
		return errCorrupt
	}
	if s.programs[side] == nil { // an edit has removed the bound
		return nil
	}

	due := record.ReadTime(tag[1:])
	// The timer is no longer pending. Forget it, or schedule would not set it again for a new row.
	slot := s.slot(c.Key, side, due, c.Time)
	*slot = (*slot)[:0]

	second := idRange{from: tag[1:], to: record.AppendTime(nil, due+sweepMillis)}
	if c.Cursor != nil {
		second.from = c.Cursor
	}

	tree := s.store.tree(c, treeName(side))
	ended, err := s.findEnded(c, tree, second)
	if err != nil {
		return err
	}
	for _, run := range ended {
		if err := tree.DeleteRange(run.from, run.to); err != nil {
			return err
		}
	}
	return nil
}

// findEnded returns the runs of rows in a range that can leave. It sets the sweeps of the other rows
// again, because an edit may have moved their bound. After scanBytes, it leaves the rest to a later call.
func (s *sweeper) findEnded(c *keyed.Call, tree *btree.Tree, within idRange) (ended []idRange, err error) {
	var stored storedRow
	read, inRun := 0, false

	err = tree.Scan(within.from, func(e btree.Entry) (bool, error) {
		if bytes.Compare(e.Key, within.to) >= 0 {
			return false, nil
		}
		if read >= scanBytes {
			c.Resume(e.Key)
			return false, nil
		}

		read += len(e.Key) + len(e.Value)
		if err := stored.read(e, c.Key); err != nil {
			return false, err
		}
		if last := s.lastMatch(&stored); last > c.Time {
			inRun = false
			return true, s.schedule(c, &stored, last)
		}

		if !inRun {
			ended = append(ended, idRange{from: bytes.Clone(e.Key)})
			inRun = true
		}
		run := &ended[len(ended)-1]
		// A zero byte gives the least identity after this row.
		run.to = append(append(run.to[:0], e.Key...), 0)
		return true, nil
	})
	return ended, err
}
