package queue

import "github.com/weirstream/weir/record"

// The timers that remove old state depend on times that an operator derives from its records, such
// as an estimate of the watermark. Those times must survive a restart, and move with their key
// group. The queue stores them beside its items, and package keyed interprets them.

// Clock has the times of a key group that its timers depend on.
// They are 0 until they are set.
type Clock struct {
	// Estimate is the estimated watermark.
	Estimate int64
	// A record can count at a later time than its own. That happens if its timestamp is far behind
	// Estimate, or if it must wait behind an earlier offset that has a later event time. Renewed is
	// the latest time at which such a record has counted. If it is old, a timer need not check
	// whether such a record has extended the life of its key. See keyed.Call.NoteRenewed.
	Renewed int64
	// Skew is how far apart the clocks of the sources were, in milliseconds. Only state of plan
	// version 1 has it; see keyed/former_skew.go.
	Skew int64
	// Slowest is the last record of the partition whose event times are furthest behind their
	// Kafka timestamps; see keyed/slowest.go.
	Slowest Times
	// Lags has two generations of the records that have renewed groups; see keyed/lags.go.
	Lags [2]Lag
	// LookedUp is the greatest time for which a join has looked up a version; see keyed.Call.NoteLookup.
	LookedUp int64
}

// Lag summarizes some records. The zero value stands for none.
type Lag struct {
	// Millis is the most by which an event time was behind its Kafka timestamp. It can be negative.
	Millis int64
	// Until is the Kafka timestamp by which the TTLs of the records have ended.
	Until int64
}

// Max returns the summary of the records of both.
func (l Lag) Max(other Lag) Lag {
	switch {
	case l == Lag{}:
		return other
	case other == Lag{}:
		return l
	}
	return Lag{Millis: max(l.Millis, other.Millis), Until: max(l.Until, other.Until)}
}

// Times are the event time and the Kafka timestamp of a record in a partition.
type Times struct {
	Event, Written int64
	At             record.SourcePartition
}

// Lag returns how many milliseconds the event time is behind the Kafka timestamp.
func (t Times) Lag() int64 { return t.Written - t.Event }

func (t Times) slower(other Times) Times {
	if other.Lag() > t.Lag() {
		return other
	}
	return t
}

// later combines two clocks: it has the greater of each number, and the Slowest with the greater
// lag.
func (c Clock) later(other Clock) Clock {
	return Clock{
		Estimate: max(c.Estimate, other.Estimate), Renewed: max(c.Renewed, other.Renewed), Skew: max(c.Skew, other.Skew),
		Slowest: c.Slowest.slower(other.Slowest), Lags: [2]Lag{c.Lags[0].Max(other.Lags[0]), c.Lags[1].Max(other.Lags[1])},
		LookedUp: max(c.LookedUp, other.LookedUp),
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

// Latest combines the clocks of all key groups.
func (q *Queue) Latest() (all Clock) {
	for _, clock := range q.clocks {
		all = all.later(clock)
	}
	return all
}

// DropOthers removes outdated values from the clocks, which RaiseClock cannot lower. skew and
// slowest are the values that the operator still uses. Any other Clock.Skew or Clock.Slowest
// becomes zero, and the next Flush stores that.
func (q *Queue) DropOthers(skew int64, slowest Times) {
	for group, was := range q.clocks {
		clock := &q.clocks[group]
		if clock.Skew != skew {
			clock.Skew = 0
		}
		if clock.Slowest != slowest {
			clock.Slowest = Times{}
		}
		if *clock != was {
			q.dirty[record.KeyGroup(group)] = true
		}
	}
}

// SetLags replaces Clock.Lags in the key groups for which owns reports true. The next Flush stores
// the change.
func (q *Queue) SetLags(owns func(record.KeyGroup) bool, lags [2]Lag) {
	if q.clocks == nil && lags == [2]Lag{} {
		return
	}
	if q.clocks == nil {
		q.clocks = make([]Clock, q.groups)
	}

	for i := range q.clocks {
		if group := record.KeyGroup(i); q.clocks[i].Lags != lags && owns(group) {
			q.clocks[i].Lags, q.dirty[group] = lags, true
		}
	}
}

// DropClocks resets Clock.Estimate and Clock.Renewed in each key group where both are before the
// given time. An operator with event time calls it once the watermark has passed them, because they
// then need not be stored any longer. The next Flush stores the change.
func (q *Queue) DropClocks(before int64) {
	for group, clock := range q.clocks {
		rest := Clock{Skew: clock.Skew, Slowest: clock.Slowest, Lags: clock.Lags, LookedUp: clock.LookedUp}
		if clock != rest && max(clock.Estimate, clock.Renewed) < before {
			q.clocks[group] = rest
			q.dirty[record.KeyGroup(group)] = true
		}
	}
}
