package status

import (
	"time"

	"github.com/weirstream/weir/record"
)

// attempt describes the latest attempt, which may still be recovering.
type attempt struct {
	number record.Attempt
	began  time.Time
	// reason tells why it was started. nextReason tells why the next one will be, once that is known.
	reason, nextReason string
}

// SetAttempt records the number and the start time of a new attempt. A further call with the same
// number only updates the start time.
func (t *Tracker) SetAttempt(n record.Attempt, began time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := &t.mu.attempt
	// The first attempt of a job follows no other, so it has no reason.
	if n != a.number && n > 1 {
		a.reason = a.nextReason
	}
	if n != a.number {
		a.number, a.nextReason = n, ""
	}
	a.began = began
}

// Attempt returns the number of the latest attempt in this process, or 0 before the first.
func (t *Tracker) Attempt() record.Attempt {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.attempt.number
}

// SetNextReason records why the next attempt will be started.
func (t *Tracker) SetNextReason(reason string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.attempt.nextReason = reason
}

// NoteDrain records why attempt n is drained, which means that it ends with a final checkpoint so
// that another attempt can begin. It has no effect if n has failed, is being drained already, or is
// not the latest attempt.
func (t *Tracker) NoteDrain(n record.Attempt, reason string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a := &t.mu.attempt; a.number == n && a.nextReason == "" {
		a.nextReason = reason
	}
}
