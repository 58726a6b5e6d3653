package managed

import (
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/invoke"
)

// With ttl, the state of a key is removed if the key has had no record for that long. The time is
// that of the records, or the wall clock. This file tracks the last use and removes the state. The
// loaded key is the one that Store.Load has read last.

// ttlClock is the time that a TTL is measured in. It is also the tag of the queue item that removes
// expired state. A key has one such item, which is queued again if the key was used meanwhile.
type ttlClock byte

const (
	noTTL ttlClock = iota
	eventTTL
	processingTTL
)

func (s *State) ttlClock() ttlClock {
	switch {
	case s.TTL == 0:
		return noTTL
	case s.ProcessingTTL:
		return processingTTL
	}
	return eventTTL
}

// eventTTL returns the TTL if it is measured in the times of records.
func (s *State) eventTTL() expiry.TTL {
	if s.ProcessingTTL {
		return expiry.TTL{}
	}
	return expiry.TTL{Millis: s.TTL, Timed: s.Timed}
}

// ttlTime returns the time of an event on the clock of the TTL, and reports whether it has one.
// With event time, the clock eventTTL shows the due time of the call (s.now). Without event time,
// it goes by Kafka timestamps, so a timer, or a record without a valid timestamp, has no time on
// it.
func (s *Store) ttlTime(e *invoke.Event) (int64, bool) {
	switch {
	case s.spec.TTL == 0:
		return 0, false
	case s.spec.ProcessingTTL:
		return s.ctx.Now().UnixMilli(), true
	case s.spec.Timed:
		return s.now, true
	}
	return e.Time, e.Timer == "" && e.Time >= 0 && e.Time <= record.MaxTime
}

// expired reports whether the TTL of the loaded key has passed at the event e. It is false if e has
// no time, or if the stored last use was measured on another clock, as after an edit of ttl_time.
func (s *Store) expired(e *invoke.Event) bool {
	now, ok := s.ttlTime(e)
	return ok && s.entry.clock == s.spec.ttlClock() && now-s.entry.used >= s.spec.TTL
}

// renew restarts the TTL of the loaded key after the event e. Every record that has a time restarts
// it. A timer restarts it only if the key had no state before that timer. If the key has no queue
// item for its expiry on the current clock, renew adds one.
func (s *Store) renew(e *invoke.Event) error {
	clock, created := s.spec.ttlClock(), e.State == nil
	if clock == noTTL || s.entry.state == nil || e.Timer != "" && !created {
		return nil
	}
	now, ok := s.ttlTime(e)
	switch {
	case !ok && e.Timer == "":
		return nil
	// A timer has created the state in an input without event time. The wall clock stands in for
	// the Kafka timestamp that a timer lacks.
	case !ok:
		now = s.now
	// In a backlog, the Kafka timestamps would pass the TTL before a much shorter timer has fired.
	case s.TTLFollowsTimers && len(s.entry.timers) > 0:
		now = max(now, s.now)
	}
	// The key already has its queue item, which will find the later use when it fires. Renew keeps
	// the key from expiring early if this record is far behind the estimated watermark.
	if s.entry.clock == clock {
		s.entry.used = max(s.entry.used, now)
		return s.expiry.Renew(s.call, s.entry.used)
	}
	s.entry.clock, s.entry.used = clock, now
	if clock == processingTTL {
		return s.setExpiryAlarm()
	}
	return s.call.SetTimer(s.expiry.FirstTimer(s.call, now), []byte{byte(eventTTL)})
}

func (s *Store) setExpiryAlarm() error {
	return s.call.SetAlarm(time.UnixMilli(s.entry.used+s.spec.TTL), []byte{byte(processingTTL)})
}

// expire handles the queue item for the expiry of the loaded key, and removes the state if it has
// expired. clock is the tag of the item.
//
// An edit may have removed the TTL or changed its clock since the item was queued. The item then
// removes nothing, and the key's next record starts the new TTL.
func (s *Store) expire(clock ttlClock) error {
	e := &s.entry
	if clock != e.clock {
		return nil
	}

	if clock == s.spec.ttlClock() && e.state != nil {
		if due, err := s.expiryDue(); !due {
			return err
		}
		e.state = nil
	}
	e.clock = noTTL
	return nil
}

// expiryDue reports whether the state has expired. If not, it queues the item of the TTL again.
func (s *Store) expiryDue() (bool, error) {
	if s.spec.ProcessingTTL {
		if s.entry.used+s.spec.TTL > s.ctx.Now().UnixMilli() {
			return false, s.setExpiryAlarm()
		}
		return true, nil
	}

	end, err := s.expiry.End(s.call, s.entry.used)
	if err != nil || end <= s.call.Time {
		return err == nil, err
	}
	return false, s.call.SetTimer(end, []byte{byte(eventTTL)})
}
