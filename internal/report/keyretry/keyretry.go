// Package keyretry connects an operator whose keys wait for a retry with its subtask and the status.
//
// An operator with the option retry tries a failed event again after the delays of a schedule. The
// later events of the same key wait behind that event.
package keyretry

import (
	"sync/atomic"
	"time"
)

// Monitor belongs to one operator in one subtask. The operator writes the atomic fields, and any
// goroutine may read them.
type Monitor struct {
	// Clock is the wall clock. The clock for an operator's own timers stops at the end of a bounded
	// input. This one runs on, so that the remaining retries still become due.
	Clock func() time.Time

	// Enabled is true if the operator has a schedule.
	Enabled atomic.Bool
	// Keys, Events and Bytes measure what waits.
	Keys, Events, Bytes atomic.Int64
	// Full is true while the operator takes no input, because too much waits.
	Full atomic.Bool
	// Scheduled counts the retries that were scheduled. Exhausted counts the events that have failed
	// their last try.
	Scheduled, Exhausted atomic.Int64
	// Next is the time of the next try in epoch milliseconds, or math.MaxInt64 if none is scheduled.
	Next atomic.Int64

	// skipped is the sum of the durations passed to Skip.
	skipped time.Duration
}

// Now returns the clock of the schedule in epoch milliseconds.
func (m *Monitor) Now() int64 { return m.Clock().Add(m.skipped).UnixMilli() }

// Skip moves the clock of the schedule forward by d, so that a run without Kafka can reach the next
// try without sleeping. Only the subtask's goroutine may call it.
func (m *Monitor) Skip(d time.Duration) { m.skipped += d }
