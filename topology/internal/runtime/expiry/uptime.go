package expiry

import (
	"time"

	"github.com/weirstream/weir/record"
)

// Uptime measures a TTL in processing time. For each key group, a Horizon stores a Mark: the
// current time, and the threshold before which entries count as removed (horizon.go). Uptime moves
// both, and only at barriers, so that a replayed record finds the same state. A restart resumes the
// stored time, so downtime expires no key.
type Uptime struct {
	horizon *Horizon
	now     func() time.Time
	// stepped is the wall-clock time of the last step, and zero before the first barrier. The time
	// before the first barrier does not count towards the TTL, because the job may still be waiting
	// for other subtasks to restore.
	stepped time.Time
	// unsaved is true while the state lacks the mark of a key group.
	unsaved bool
}

// NewUptime returns the Uptime that drives h. The time of a key group without a stored Mark starts
// at the wall clock.
func NewUptime(h *Horizon, now func() time.Time) *Uptime {
	u := &Uptime{horizon: h, now: now}
	start := now().UnixMilli()
	for _, group := range h.owned {
		if h.marks[group] == (Mark{}) {
			h.marks[group].Now = start
			u.unsaved = true
		}
	}
	return u
}

// Now returns the time of a key group.
func (u *Uptime) Now(group record.KeyGroup) int64 { return u.horizon.marks[group].Now }

// Step advances the time of each key group at a barrier, by the wall-clock time since the previous
// step. A step is capped below the TTL, so a key that was used since the previous step survives it.
// Step does nothing until a hundredth of the TTL has passed, unless a new Mark must be saved.
func (u *Uptime) Step() error {
	h, now := u.horizon, u.now()
	if u.stepped.IsZero() {
		u.stepped = now
	}
	elapsed := max(0, now.Sub(u.stepped).Milliseconds()) // monotonic, so setting the system time has no effect
	if elapsed < h.step() && !u.unsaved {
		return nil
	}

	u.stepped, u.unsaved = now, false
	for _, group := range h.owned {
		to := u.Now(group) + min(elapsed, h.ttl.Millis-1)
		if err := h.save(group, h.marks[group].later(Mark{Now: to, Since: to - h.ttl.Millis + 1})); err != nil {
			return err
		}
	}
	h.tell() // lets the store drop the entries before the new thresholds
	return nil
}
