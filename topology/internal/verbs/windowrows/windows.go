package windowrows

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
)

// windows opens and closes the windows of a key. It has two implementations: fixed, below, and
// sessions. The handler stores and emits the rows for both.
type windows interface {
	// missed reports whether any window that contains the time t has closed.
	missed(c *keyed.Call, t int64) (bool, error)
	// enter sets the timer for a new row of the time t, and reports whether any window of that row
	// is open. If the row would make a session exceed its configured limit (window.SessionLimit),
	// enter changes nothing and returns an error for on_error. The parameter missed is what the
	// method missed has returned for t.
	enter(c *keyed.Call, t int64, row []byte, missed bool) (open bool, err error)
	// release notes that a stored row was removed, because the table has updated or deleted it.
	release(c *keyed.Call, t int64, row []byte) error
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

// enter sets the timer of the first open window that contains t. It reports false if t is before
// the start of the first open window, because all windows of the row have then closed.
func (f fixed) enter(c *keyed.Call, t int64, _ []byte, _ bool) (bool, error) {
	w := f.grid.FirstOf(max(t, f.now(c)))
	if t < w.Start {
		return false, nil
	}

	// Count the row in a notice if w will not be written, because the source has started within w.
	f.Window.NoteCut(f.ctx, w.Start)
	return true, f.closeAfter(c, w.End-1)
}

func (fixed) release(*keyed.Call, int64, []byte) error { return nil }

func (f fixed) closing(c *keyed.Call) (window.Bounds, bool, error) {
	return f.grid.FirstOf(f.now(c)), true, nil
}

// leave drops the rows that no later window has. If rows of w also belong to the next window, it
// sets the timer of that window.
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
