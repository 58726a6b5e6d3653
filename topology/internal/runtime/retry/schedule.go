package retry

import (
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/report/keyretry"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// A function can ask to get an event again later. Its key is then held: all its events wait until
// the pause is over. This file tells which held key is next, and wakes the subtask at that time.

// maxSleep is the longest time in milliseconds for which the timer is set. Nothing stops the timer
// when an attempt ends, so this also limits how long it then stays pending.
const maxSleep = 10_000

// schedule orders the held keys by their next try. A table cannot be scanned, so the queue also
// tells a restore which keys are held. The queue cannot remove an item early, so it may have
// outdated items too.
type schedule struct {
	queue   *queue.Queue
	monitor *keyretry.Monitor
	// released has the keys whose pause is over, and which have left the queue. The method next
	// hands such a key to the operator. If the operator gives it back with Keys.Continue, the key
	// also joins the list ready, from which it is handed out again.
	released map[*Key]bool
	ready    []*Key

	// timer wakes the subtask. The usual way, verb.Progress.Alarm, depends on calls of the
	// operator's Advance. The subtask makes no such calls while the operator is full (Keys.Full),
	// so the retries that would make room would never run.
	timer *time.Timer
	// armed is true while the timer runs. The timer's goroutine clears it.
	armed atomic.Bool
}

// openSchedule restores the queue, and creates the timer in a stopped state. arm starts it.
func openSchedule(ctx *verb.Context, monitor *keyretry.Monitor) (*schedule, error) {
	q, err := queue.Open(ctx, scheduleTable)
	if err != nil {
		return nil, err
	}

	s := &schedule{queue: q, monitor: monitor, released: map[*Key]bool{}}
	s.timer = time.AfterFunc(time.Hour, func() {
		s.armed.Store(false)
		if ctx.Wake != nil {
			ctx.Wake()
		}
	})
	s.timer.Stop()
	return s, nil
}

// takeAll empties the restored queue, and visits the key of each item.
func (s *schedule) takeAll(visit func(record.KeyGroup, []byte) error) error {
	// After a change of the number of key groups, the queue must first merge the restored items in,
	// and Absorb does a part of that with each call. Pop is not allowed before.
	for !s.queue.Ready() {
		if err := s.queue.Absorb(); err != nil {
			return err
		}
	}

	for s.queue.Next() != record.EndOfTime {
		it, err := s.queue.Pop()
		if err != nil {
			return err
		}
		name, _ := it.Parts()
		if err := visit(it.Group, name); err != nil {
			return err
		}
	}
	return nil
}

// add makes k wait until k.next.
func (s *schedule) add(k *Key) error {
	defer s.arm()
	delete(s.released, k)
	return s.push(k)
}

func (s *schedule) push(k *Key) error { return s.queue.Push(k.next, k.group, k.name, nil, nil) }

// next returns a key whose events may be tried now, or nil. find returns the held key of a name, or
// nil. A queue item is outdated if its key is gone, has another time by now, or is released
// already. A key whose pause has just ended comes first, so that a key with many events does not
// delay it.
func (s *schedule) next(find func([]byte) *Key) (*Key, error) {
	defer s.arm()
	for s.queue.Next() != record.EndOfTime && s.queue.Next() <= s.monitor.Now() {
		it, err := s.queue.Pop()
		if err != nil {
			return nil, err
		}
		name, _ := it.Parts()
		if k := find(name); k != nil && k.next == it.Time && !s.released[k] {
			s.released[k] = true
			return k, nil
		}
	}

	if len(s.ready) == 0 {
		return nil, nil
	}
	k := s.ready[0]
	s.ready[0] = nil
	s.ready = s.ready[1:]
	return k, nil
}

// resume puts k, which the method next has handed out, on the list s.ready. It does nothing if k
// has been postponed or removed since then.
func (s *schedule) resume(k *Key) {
	if s.released[k] {
		s.ready = append(s.ready, k)
	}
}

// arm sets the timer for the first item of the queue, and publishes the time of that item in the
// monitor. It leaves a running timer alone if that time has not changed.
func (s *schedule) arm() {
	next := s.queue.Next()
	moved := s.monitor.Next.Swap(next) != next
	if next == record.EndOfTime || !moved && s.armed.Load() {
		return
	}

	s.armed.Store(true)
	s.timer.Reset(time.Duration(min(next-s.monitor.Now(), maxSleep)) * time.Millisecond)
}

// flush stores an item for every held key, so that a restore finds them all. The released keys have
// left the queue, and are therefore pushed again.
func (s *schedule) flush() error {
	for k := range s.released {
		if err := s.push(k); err != nil {
			return err
		}
	}
	return s.queue.Flush()
}
