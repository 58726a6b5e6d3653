package managed

import (
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// This file serves a caller that handles records and wake-ups some time after they were due. An
// earlier event may have set a timer meanwhile, so a key's timers are checked before each of them.

// A wake-up is an item of package keyed's queues that has become due. Its record has the key, the
// time, the tag as the value, and one of these sides, which no input record has. Checkpoints store
// such records, so the numbers never change.
const (
	TimerSide uint8 = 255 - iota
	alarmSide
)

// endedPartition marks a wake-up that became due after the end of the input. Its offset is then the
// greatest event time. After a restore, a retry may handle it before the last watermark is back.
const endedPartition = 0

// Wakeup returns the wake-up for a call of keyed.Handler.Timer.
func Wakeup(c *keyed.Call, tag []byte) record.Record {
	r := c.Blank()
	r.Value, r.Side = tag, TimerSide
	if c.IsAlarm() {
		r.Side = alarmSide
	}
	if greatest, ended := c.Ended(); ended {
		r.Partition, r.Offset = endedPartition, greatest
	}
	return r
}

// IsWakeup reports whether r is a wake-up.
func IsWakeup(r *record.Record) bool { return r.Side >= alarmSide }

// DueTimer is a timer that must fire.
type DueTimer struct {
	Name string
	// At is the time of the timer, and FiredAt that of its results.
	At, FiredAt int64
}

// TimerBefore loads the key of r, and returns the first timer that fires before r. The name is empty
// if there is none. The timer stays in the state unless the caller saves the key.
func (s *Store) TimerBefore(c *keyed.Call, r *record.Record) (DueTimer, error) {
	for {
		if err := s.LoadAt(c, r, r.Due(), ""); err != nil {
			return DueTimer{}, err
		}
		firedAt, ok := s.FirstTimer()
		if !ok || firedAt > s.timersUntil(r) {
			return DueTimer{}, nil
		}

		if !s.spec.Timed {
			firedAt = r.Timestamp
		}
		if err := s.LoadAt(c, r, firedAt, ""); err != nil {
			return DueTimer{}, err
		}
		greatest, ended := c.Ended()
		if IsWakeup(r) && r.Partition == endedPartition {
			greatest, ended = r.Offset, true
		}
		if name, at, ok := s.takeTimer(greatest, ended); ok {
			return DueTimer{Name: name, At: at, FiredAt: firedAt}, nil
		}

		// takeTimer has skipped the timers of that time.
		if err := s.Save(); err != nil {
			return DueTimer{}, err
		}
	}
}

// timersUntil returns the greatest time of a timer that fires before r.
func (s *Store) timersUntil(r *record.Record) int64 {
	switch {
	case s.spec.Timed && r.Side != TimerSide:
		return r.Due() - 1
	case s.spec.Timed, IsWakeup(r) && len(r.Value) == 0:
		return r.Timestamp
	}
	return math.MinInt64
}

// LoadAt reads the key of r, and makes c the call for a timer with the given time and name.
func (s *Store) LoadAt(c *keyed.Call, r *record.Record, at int64, timer string) error {
	c.ForTimer(r.Key, r.Group, at, timer)
	return s.Load(c)
}

// FinishWakeup handles a wake-up for which TimerBefore has found no timer, and saves the key.
func (s *Store) FinishWakeup(r *record.Record) error {
	if err := s.Wake(r.Value, nil); err != nil {
		return err
	}
	return s.Save()
}
