package queue

import "github.com/weirstream/weir/record"

// Clock has the times of a key group that its timers depend on.
// They are 0 until they are set.
type Clock struct {
	// Estimate is the estimated watermark.
	Estimate int64
	// Renewed is the latest time at which a record far behind the estimate has counted. With event
	// time, it is the latest time at which a record was queued behind an earlier offset.
	Renewed int64
	// Skew is how far apart the clocks of the sources were. Only plan version 1 has set it.
	Skew int64
}

func (c Clock) later(other Clock) Clock {
	return Clock{
		Estimate: max(c.Estimate, other.Estimate), Renewed: max(c.Renewed, other.Renewed), Skew: max(c.Skew, other.Skew),
	}
}

// Clock returns the clock of a key group.
func (q *Queue) Clock(group record.KeyGroup) Clock {
	if q.clocks == nil {
		return Clock{}
	}
	return q.clocks[group]
}

// RaiseClock advances the clock of a key group. The next Flush stores it.
func (q *Queue) RaiseClock(group record.KeyGroup, to Clock) {
	if q.raiseClock(group, to) {
		q.dirty[group] = true
	}
}

func (q *Queue) raiseClock(group record.KeyGroup, to Clock) (changed bool) {
	was := q.Clock(group)
	if was.later(to) == was {
		return false
	}

	if q.clocks == nil {
		q.clocks = make([]Clock, q.groups)
	}
	q.clocks[group] = was.later(to)
	return true
}

// Skew returns the greatest Clock.Skew.
func (q *Queue) Skew() (millis int64) {
	for _, clock := range q.clocks {
		millis = max(millis, clock.Skew)
	}
	return millis
}

// DropSkew resets each Clock.Skew that differs from the given one. The next Flush stores that.
func (q *Queue) DropSkew(except int64) {
	for group, clock := range q.clocks {
		if clock.Skew != 0 && clock.Skew != except {
			q.clocks[group].Skew = 0
			q.dirty[record.KeyGroup(group)] = true
		}
	}
}

// DropClocks resets the clocks whose times are all before the given one. The next Flush stores that.
func (q *Queue) DropClocks(before int64) {
	for group, clock := range q.clocks {
		if rest := (Clock{Skew: clock.Skew}); clock != rest && max(clock.Estimate, clock.Renewed) < before {
			q.clocks[group] = rest
			q.dirty[record.KeyGroup(group)] = true
		}
	}
}
