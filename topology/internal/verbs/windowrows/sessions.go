package windowrows

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
)

// A session window has no fixed bounds: it lasts while the rows of a key follow each other within
// the gap. A new row can extend a session, or connect two. This file stores the open sessions of
// each key in a tree, ordered by their ends.

// session is an open session with the size of its current rows.
type session struct {
	window.Bounds
	rows, bytes uint64
}

func readSession(e btree.Entry) (session, error) {
	if len(e.Key) != timeSize || len(e.Value) != timeSize+2*countSize {
		return session{}, errCorrupt
	}

	return session{
		Bounds: window.Bounds{Start: record.ReadTime(e.Value), End: record.ReadTime(e.Key)},
		rows:   binary.BigEndian.Uint64(e.Value[timeSize:]),
		bytes:  binary.BigEndian.Uint64(e.Value[timeSize+countSize:]),
	}, nil
}

func (w session) merge(other session) session {
	bounds := window.Bounds{Start: min(w.Start, other.Start), End: max(w.End, other.End)}
	return session{Bounds: bounds, rows: w.rows + other.rows, bytes: w.bytes + other.bytes}
}

// sessions implements windows for session windows. A session grows with each new row. It never
// shrinks when a row is deleted, because the watermark may have passed the end that the session
// would then have.
type sessions struct {
	*handler
	// open is the tree of sessionsTable.
	open *btree.Tree

	// These fields are scratch memory: the result of touching, and the key and value of an entry.
	touched    []session
	end, value []byte
}

// touching returns the open sessions that overlap the span between from and to, both included. The
// list is valid until the next call.
func (s *sessions) touching(c *keyed.Call, from, to int64) ([]session, error) {
	s.touched = s.touched[:0]
	s.end = record.AppendTime(s.end[:0], from)

	err := s.open.SelectKey(c.Group, c.Key, nil).Scan(s.end, func(e btree.Entry) (bool, error) {
		w, err := readSession(e)
		if err != nil || w.Start > to {
			return false, err
		}

		s.touched = append(s.touched, w)
		return true, nil
	})
	return s.touched, err
}

// at returns the open session that contains the time t.
func (s *sessions) at(c *keyed.Call, t int64) (w session, found bool, err error) {
	list, err := s.touching(c, t, t)
	if err != nil || len(list) == 0 {
		return w, false, err
	}
	return list[0], true, nil
}

func (s *sessions) store(c *keyed.Call, w session) error {
	s.end = record.AppendTime(s.end[:0], w.End)
	s.value = record.AppendTime(s.value[:0], w.Start)
	s.value = binary.BigEndian.AppendUint64(s.value, w.rows)
	s.value = binary.BigEndian.AppendUint64(s.value, w.bytes)
	return s.open.SelectKey(c.Group, c.Key, nil).Put(btree.Entry{Key: s.end, Value: s.value})
}

func (s *sessions) forget(c *keyed.Call, w window.Bounds) error {
	s.end = record.AppendTime(s.end[:0], w.End)
	return s.open.SelectKey(c.Group, c.Key, nil).Delete(s.end)
}

// missed reports whether a row of the time t is too late for any session. That is so if its own
// session, from t to t plus the gap, would already have closed, and touches no open session.
func (s *sessions) missed(c *keyed.Call, t int64) (bool, error) {
	if t+s.Window.Gap >= s.now(c) {
		return false, nil
	}

	open, err := s.touching(c, t, t+s.Window.Gap)
	return len(open) == 0, err
}

// enter implements windows. It merges the session of a new row with the open sessions that it
// touches, and reports whether the row is in an open session. It first checks the limit on the rows
// and bytes of a session, so that a refused row changes nothing.
func (s *sessions) enter(c *keyed.Call, t int64, row []byte, missed bool) (bool, error) {
	if missed {
		return false, nil
	}

	w := session{Bounds: window.Bounds{Start: t, End: t + s.Window.Gap}, rows: 1, bytes: uint64(len(row))}
	parts, err := s.touching(c, w.Start, w.End)
	if err != nil {
		return false, err
	}

	for _, part := range parts {
		w = w.merge(part)
	}
	if err := s.limit.Check(c.Key, w.rows, w.bytes); err != nil {
		return false, err
	}

	for _, part := range parts {
		if err := s.forget(c, part.Bounds); err != nil {
			return false, err
		}
	}
	if err := s.store(c, w); err != nil {
		return false, err
	}

	// Count the row in a notice if the source has started within the session, which will then not
	// be written.
	s.Window.NoteCut(s.ctx, w.Start)
	return true, s.closeAfter(c, w.End)
}

// release subtracts a removed row from the size of its session. The bounds stay.
func (s *sessions) release(c *keyed.Call, t int64, row []byte) error {
	w, found, err := s.at(c, t)
	if err != nil {
		return err
	}
	if !found {
		return errCorrupt
	}

	w.rows--
	w.bytes -= uint64(len(row))
	return s.store(c, w)
}

// closing returns the session that ends at the time of the timer. Timers cannot be removed, so a
// session that has grown leaves timers for its earlier ends. For those, closing reports false.
func (s *sessions) closing(c *keyed.Call) (window.Bounds, bool, error) {
	w, found, err := s.at(c, s.now(c))
	return w.Bounds, found && w.End == s.now(c), err
}

func (s *sessions) leave(c *keyed.Call, w window.Bounds) error {
	if err := s.forget(c, w); err != nil {
		return err
	}
	return s.rows.dropBefore(c, w.End)
}
