package task

import "time"

// rest lets the subtask skip the watermark pass over a chain, in which it calls Advance on each
// timed operator (watermarks.advance). A quiet job takes several turns for each record, and most of
// them concern one chain. The other chains rest until they get a message, one of their operators is
// called, or a time is reached at which the clock or an operator needs a pass.
type rest struct {
	// forbidden is true if the watermarks of the chain depend on more than its inputs and the time.
	forbidden bool
	// disturbed is true if the chain has had a message or a call of an operator since its last whole pass.
	disturbed bool
	// until is when the chain needs its next pass at the latest.
	until time.Time
}

// lasts reports whether the chain needs no pass now.
func (r *rest) lasts(now time.Time) bool {
	return !r.forbidden && !r.disturbed && now.Before(r.until)
}

// beginPass is called before a pass, and plans a rest until the next tick of the source clock. tick
// is zero if there is no clock. If the chain was disturbed, no rest is planned, so another pass
// follows: a chain rests only after a pass before which nothing has happened to it. The chain
// counts as disturbed until endPass, because the pass may be interrupted.
func (r *rest) beginPass(tick time.Time) {
	r.until = tick
	if r.disturbed {
		r.until = time.Time{}
	}
	r.disturbed = true
}

// endBy shortens the planned rest so that it ends by alarm, the wall-clock time at which an
// operator wants its next call of Advance. A zero alarm means that the operator has none.
func (r *rest) endBy(alarm time.Time) {
	if !alarm.IsZero() && alarm.Before(r.until) {
		r.until = alarm
	}
}

// endPass begins the planned rest, unless the pass has done work.
func (r *rest) endPass(worked bool) {
	r.disturbed = false
	if worked {
		r.until = time.Time{}
	}
}
