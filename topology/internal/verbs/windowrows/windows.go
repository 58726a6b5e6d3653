package windowrows

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
)

// windows opens and closes the windows of a key.
type windows interface {
	// missed reports whether a window of the time t has closed.
	missed(c *keyed.Call, t int64) (bool, error)
	// enter sets the timer for a new row, and reports whether any window of that row is open.
	enter(c *keyed.Call, t int64) (open bool, err error)
	// closing returns the window that the timer of c closes, if there is one.
	closing(c *keyed.Call) (w window.Bounds, found bool, err error)
	// leave removes the state that only w needed.
	leave(c *keyed.Call, w window.Bounds) error
}

// fixed has tumbling, hopping or cumulative windows. Each row has a timer for its first open window.
type fixed struct {
	*handler
	grid window.Grid
}

func (f fixed) missed(c *keyed.Call, t int64) (bool, error) {
	return f.grid.FirstOf(t).End <= f.now(c), nil
}

func (f fixed) enter(c *keyed.Call, t int64) (bool, error) {
	w := f.grid.FirstOf(max(t, f.now(c)))
	if t < w.Start {
		return false, nil
	}

	f.Window.NoteCut(f.ctx, w.Start)
	return true, f.closeAfter(c, w.End-1)
}

func (f fixed) closing(c *keyed.Call) (window.Bounds, bool, error) {
	return f.grid.FirstOf(f.now(c)), true, nil
}

func (f fixed) leave(c *keyed.Call, w window.Bounds) error {
	next := f.grid.FirstOf(w.End)
	if err := f.rows.dropBefore(c, next.Start); err != nil || next.Start >= w.End {
		return err
	}

	remain, err := f.rows.anyBefore(c, w.End)
	if err != nil || !remain {
		return err
	}
	return f.closeAfter(c, next.End-1)
}

// sessions has windows that grow with each new row. They never shrink, because the watermark may
// have passed the end that a session would have without a deleted row.
type sessions struct {
	*handler
	open       *btree.Tree
	start, end []byte
}

// first returns the first open session that has a time between from and to, both included.
func (s *sessions) first(c *keyed.Call, from, to int64) (w window.Bounds, found bool, err error) {
	s.end = record.AppendTime(s.end[:0], from)
	err = s.open.SelectKey(c.Group, c.Key, nil).Scan(s.end, func(e btree.Entry) (bool, error) {
		if len(e.Key) != timeSize || len(e.Value) != timeSize {
			return false, errCorrupt
		}

		w = window.Bounds{Start: record.ReadTime(e.Value), End: record.ReadTime(e.Key)}
		found = w.Start <= to
		return false, nil
	})
	return w, found, err
}

func (s *sessions) forget(c *keyed.Call, w window.Bounds) error {
	s.end = record.AppendTime(s.end[:0], w.End)
	return s.open.SelectKey(c.Group, c.Key, nil).Delete(s.end)
}

// missed is true for any past time outside the open sessions, so that sessions never overlap.
func (s *sessions) missed(c *keyed.Call, t int64) (bool, error) {
	if t >= s.now(c) {
		return false, nil
	}

	_, found, err := s.first(c, t, t)
	return !found, err
}

func (s *sessions) enter(c *keyed.Call, t int64) (bool, error) {
	if missed, err := s.missed(c, t); err != nil || missed {
		return false, err
	}

	w, err := s.absorb(c, window.Bounds{Start: t, End: t + s.Window.Gap})
	if err != nil {
		return false, err
	}

	s.start = record.AppendTime(s.start[:0], w.Start)
	s.end = record.AppendTime(s.end[:0], w.End)
	if err := s.open.SelectKey(c.Group, c.Key, nil).Put(btree.Entry{Key: s.end, Value: s.start}); err != nil {
		return false, err
	}

	s.Window.NoteCut(s.ctx, w.Start)
	return true, s.closeAfter(c, w.End)
}

// absorb removes the open sessions that touch w, and returns their union with w.
func (s *sessions) absorb(c *keyed.Call, w window.Bounds) (window.Bounds, error) {
	for {
		other, found, err := s.first(c, w.Start, w.End)
		if err != nil || !found {
			return w, err
		}

		if err := s.forget(c, other); err != nil {
			return w, err
		}
		w = window.Bounds{Start: min(w.Start, other.Start), End: max(w.End, other.End)}
	}
}

func (s *sessions) closing(c *keyed.Call) (window.Bounds, bool, error) {
	now := s.now(c)
	w, found, err := s.first(c, now, now)
	return w, found && w.End == now, err
}

func (s *sessions) leave(c *keyed.Call, w window.Bounds) error {
	if err := s.forget(c, w); err != nil {
		return err
	}
	return s.rows.dropBefore(c, w.End)
}
