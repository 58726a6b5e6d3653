package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The option final_at computes from a row its deadline: the time after which it can have no further
// match, such as the end of its window. A timer removes the row then, and a record that is due
// after its deadline is late. A row of a regular join gets that timer once it cannot change: a row
// of a stream when it arrives, and a row of a table when it becomes final.

// deadline compiles the option final_at. An interval join can have it, and so can a regular join by
// key whose rows have no TTL.
func (c *compiler) deadline() {
	j, arg := c.join, c.Args.Get(expiry.DeadlineOption)
	if arg.Given() && j.Kind != interval && (j.Kind != regular || j.Broadcast || j.expires()) {
		c.Errorf(arg, "needs join.between, or a join by key with join.ttl: forever; set that, or remove final_at")
		return
	}

	j.finalAt = expiry.CompileDeadline(c.Compiler, j.sides[verb.Left].Shape, j.sides[verb.Right].Shape)
	// Only a regular join describes final_at in its state, because its stored timers depend on it. For
	// an interval join, see Undescribed.
	if j.Kind == regular {
		j.DeadlineState = j.finalAt.State().DeadlineState
	}
}

// Undescribed implements dag.Abridger. It reports true for the options that the stored description
// of the join leaves out, so that an edit can change them without affecting the state. In an
// interval join, final_at only tells which new records are late, as the disorder of a source does.
// left_rest is left out so that the description equals the one that checkpoints already have for
// the same join.
func (s *State) Undescribed(option string) bool {
	return option == restOption || s.Kind == interval && option == expiry.DeadlineOption
}

// reportsLate reports whether a record can be late for the join, so that on_late applies. Under
// final_at, only a record of a stream can be.
func (s *State) reportsLate() bool {
	return s.Kind == interval || s.Kind == asOf || s.bounded() || s.HasDeadline() && s.OfTable != [2]bool{true, true}
}

// setDeadline sets the timer that removes h.row at its deadline, if the row can no longer change.
// final is true if r is a final change. admitted is false if r is late, in which case on_late has
// been applied, or if final_at fails for it.
func (h *regularJoin) setDeadline(c *keyed.Call, r *record.Record, final bool) (admitted bool, err error) {
	if h.deadline == nil || h.OfTable[r.Side] && !final {
		return true, nil
	}

	// Evaluate final_at over the row alone, with no row on the other side.
	h.show(&h.cause, h.row.with(half{}))
	last, err := h.deadline.Last(&h.result)
	if err != nil {
		return false, err
	}

	// A record with many matches takes several calls, and has a cursor after the first. If an edit
	// has added final_at in between, the record must still emit its remaining results, so it does
	// not count as late. Nor does a final change, which brings no new row. The deadline of such a
	// record may have passed, and its timer is then set for the time of the call.
	if cause := expiry.Late(r, last); cause != nil && !final && c.Cursor == nil {
		return false, step.Fatal(h.unwrapping(h.ctx.Late)(r, cause))
	}
	return true, h.setTimer(c, &h.row, max(last, c.Time))
}
