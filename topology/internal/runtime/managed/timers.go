package managed

import (
	"cmp"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/invoke"
)

// A user's function can delete its timers, but the operator's queue of due times cannot remove an
// item. So timers are kept in the entry of their key, and the queue only has wake-ups. A key needs
// a new wake-up only if it has none at or before its first timer.
//
// The loaded key is the one that Store.Load has read, and "the call" is the keyed.Call given to Load.

// exactWakeups limits the wake-ups that pile up if a function moves its timer earlier and earlier,
// as each move would add one. Up to this number, a key's wake-ups are placed at the time of a
// timer. Each further one is placed halfway between the present and the timer, so it covers many
// further moves. A key thus has at most about 50 wake-ups, because the range of times in
// milliseconds can be halved only that often.
const exactWakeups = 4

// changeTimers sets and cancels timers as the invocation for e demands. It applies all changes, or
// none after an error. A change replaces the timer of the same name. A time in the past is raised
// to the present. If e is itself a timer, the least time is instead the millisecond after that
// timer. A timer that is thereby raised beyond record.MaxTime is dropped.
func (s *Store) changeTimers(e *invoke.Event, changes []invoke.Timer) error {
	if len(changes) == 0 {
		return nil
	}
	s.noteTimer()
	earliest, chained := s.now, e.Timer != ""
	if chained { // a timer that set itself for the same time would never end
		earliest = e.Time + 1
	}
	timers := append(s.timers[:0], s.entry.timers...)
	for _, change := range changes {
		if err := checkTimer(change); err != nil {
			return err
		}
		timers = slices.DeleteFunc(timers, func(t timer) bool { return t.name == change.Name })
		if at := max(change.At, earliest); !change.Cancel && at <= record.MaxTime {
			timers = append(timers, timer{name: change.Name, at: at, chained: chained})
		}
	}
	if len(timers) > invoke.MaxTimers {
		return fmt.Errorf("the key would have %d timers, expected at most %d", len(timers), invoke.MaxTimers)
	}
	slices.SortFunc(timers, func(a, b timer) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.name, b.name)) })
	s.entry.timers, s.timers = timers, s.entry.timers
	return nil
}

// noteTimer tells weir verify of a timer on the wall clock, whose results its replay cannot repeat.
func (s *Store) noteTimer() {
	if !s.spec.Timed {
		s.ctx.Verified.NoteTimer()
	}
}

func checkTimer(t invoke.Timer) error {
	switch {
	case t.Name == "" || len(t.Name) > invoke.MaxTimerName || !utf8.ValidString(t.Name):
		return fmt.Errorf("%.40q is not a valid timer name, expected 1 to %d bytes of UTF-8", t.Name, invoke.MaxTimerName)
	case !t.Cancel && (t.At < record.MinTime || t.At > record.MaxTime):
		return fmt.Errorf("the time of timer %q is not in the years 1 to 9999", t.Name)
	}
	return nil
}

// scheduleWakeup queues a wake-up for the first timer of the loaded key, unless the key has one at
// or before that time.
func (s *Store) scheduleWakeup() error {
	e := &s.entry
	if len(e.timers) == 0 {
		return nil
	}
	at, n := e.timers[0].at, len(e.wakeups)
	if n > 0 && e.wakeups[n-1] <= at {
		return nil
	}
	if n >= exactWakeups && at > s.now {
		at -= (at - s.now) / 2
	}
	e.wakeups = append(e.wakeups, at)
	if s.spec.Timed {
		return s.call.SetTimer(at, nil)
	}
	return s.call.SetAlarm(time.UnixMilli(at), nil)
}

// TakeTimer removes the loaded key's first timer if the time of the call has reached it. After the end
// of the input, it drops timers that would fire forever; see takeTimer.
func (s *Store) TakeTimer() (name string, at int64, ok bool) { return s.takeTimer(s.call.Ended()) }

// takeTimer removes and returns the first timer that is due at the time of the call.
//
// The end of the input makes every timer due, so a timer that sets itself again would fire forever.
// If ended is true, a timer is therefore dropped if another timer has set it for a time after
// greatest, the greatest event time of the input.
func (s *Store) takeTimer(greatest int64, ended bool) (name string, at int64, ok bool) {
	e, reached := &s.entry, s.call.Time
	e.wakeups = slices.DeleteFunc(e.wakeups, func(at int64) bool { return at <= reached })
	for len(e.timers) > 0 && e.timers[0].at <= reached {
		t := e.timers[0]
		e.timers = slices.Delete(e.timers, 0, 1)
		if !ended || !t.chained || t.at <= greatest {
			s.noteTimer()
			s.taken = t
			return t.name, t.at, true
		}
	}
	return "", 0, false
}

// Postpone undoes the last TakeTimer. Once the key is saved, the queue wakes it again for that timer.
func (s *Store) Postpone() {
	e := &s.entry
	e.timers = slices.Insert(e.timers, 0, s.taken)
	// With event time, the current queue item is resumed. The item counts the results that it has
	// emitted, and a new item would start again at 0, so that two results would get the same number.
	if s.spec.Timed {
		e.wakeups = append(e.wakeups, s.call.Time)
		s.call.Resume([]byte(Postponed))
	}
}

// KeepTimer undoes the last TakeTimer. Unlike Postpone, it does not ask the queue to wake the key
// again, because the caller has kept the wake-up and will handle it again itself.
func (s *Store) KeepTimer() {
	e := &s.entry
	e.timers = slices.Insert(e.timers, 0, s.taken)
	e.wakeups = append(e.wakeups, s.taken.at)
}

// Postponed is the cursor for keyed.Call.Resume if the call must be repeated from its start. Its
// content has no meaning, but a cursor must not be empty.
const Postponed = "\x01"

// fireTimers fires the timers of the earliest time, if that has come. Later ones get another wake-up,
// so a key that catches up on many timers does not delay a barrier.
func (s *Store) fireTimers(fire func(name string, at int64) error) error {
	for {
		name, at, ok := s.TakeTimer()
		if !ok {
			return nil
		}
		if err := fire(name, at); err != nil {
			return err
		}
		if next, ok := s.FirstTimer(); !ok || next != at {
			return nil
		}
	}
}
