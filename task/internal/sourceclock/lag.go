package sourceclock

import (
	"time"

	"github.com/weirstream/weir/record"
)

// All times of this file are in milliseconds.
const (
	// Two lags are the same if they differ by at most lagJitter and the disorder, up to maxLagJitter.
	lagJitter, maxLagJitter = 60_000, 30 * 60_000
	// steadyAfter is the span of Kafka timestamps after which a lag is confirmed.
	steadyAfter = 60_000
	// A time zone is up to maxZone behind, in steps of zoneStep. zoneDelay allows for the way to Kafka.
	maxZone, zoneStep, zoneDelay = 12 * 60 * 60_000, 30 * 60_000, 5000
)

// clockLag measures the lag of a partition for record.Lags. A confirmed lag stays until another one is
// confirmed, so neither a straggler nor a fast clock changes it.
type clockLag struct {
	millis int64
	// read is true after the first batch, and heard after the first record.
	read, heard, measured, steady, confirmed bool
	// run is the lag of the last records, and began is the Kafka timestamp of the first of them.
	run, began int64
	// varies is true once two lags have differed.
	varies bool
	// live is true if the first record was new when it was read.
	live bool
	// delayed is true if the last batch reached Kafka long after its Kafka timestamps.
	delayed bool
}

// note takes a record with the event time t and the Kafka timestamp written.
func (l *clockLag) note(t, written, jitter int64) {
	lag := written - t
	if max(lag, -lag) <= jitter {
		lag = 0
	}

	switch {
	case !l.measured: // only a record that is behind can begin a history
		l.millis, l.run, l.began = lag, lag, written
		l.measured, l.steady, l.confirmed = true, lag <= 0 || isZone(lag), lag == 0
	case max(lag-l.run, l.run-lag) > jitter:
		l.run, l.began, l.varies = lag, written, true
		if !l.confirmed {
			l.millis, l.steady = lag, false
		}
	case written-l.began >= steadyAfter:
		l.millis, l.steady, l.confirmed = l.run, true, true
	}
}

// isHistory reports whether the lag may come from loading old records.
func (l *clockLag) isHistory() bool {
	return !l.steady && (l.varies || !l.live)
}

// isZone reports whether a lag looks like that of a local time.
func isZone(lag int64) bool { return lag < maxZone && lag%zoneStep < zoneDelay }

// meetsOtherClocks reports whether a step compares the times of the source with those of another one.
func (s *source) meetsOtherClocks() bool {
	return s.circle != nil && len(s.circle.met) > 1 && !s.filled
}

// noteDelay notes a batch. A lagging mirror looks the same as a producer that sets wrong Kafka timestamps.
func (p *partition) noteDelay(records []record.Record, watch time.Time) {
	p.lag.read = true
	if len(records) == 0 || !p.source.meetsOtherClocks() {
		return
	}

	p.lag.heard = true
	written := records[len(records)-1].Timestamp
	isNew := p.offset > p.startEnd && !p.reach.isStale(watch)
	p.lag.delayed = isNew && written > 0 && p.wall-written > lagJitter
}

// measureLag notes the event time and the Kafka timestamp of a record, unless the record is out of order.
func (p *partition) measureLag(t, written int64) {
	if s := p.source; written > 0 && t+s.disorder >= p.clock.Greatest {
		if !p.lag.measured {
			p.lag.live = p.wall-written <= lagJitter
		}
		p.lag.note(t, written, min(lagJitter+s.disorder, maxLagJitter))
	}
}

// awaitsSecondLag reports whether unread records will tell a steady lag from the start of a history.
func (p *partition) awaitsSecondLag() bool {
	l := &p.lag
	unread := p.caughtUp.IsZero() && p.offset < p.end || p.reach.wall.IsZero()
	return l.measured && !l.confirmed && !l.varies && !p.paused && unread
}

// lags returns record.Front.Lags. The timestamps of the lines of a file matter only if a TTL counts them.
func (p *partition) lags(feed Feed) record.Lags {
	lags, bit := record.NoLags(), record.SourceBit(p.at.Source)
	switch {
	case !p.source.meetsOtherClocks(), feed == Files && !p.source.circle.estimates:
	case !p.source.timed():
		lags = record.Lags{Sources: bit, Measured: bit}
	case p.awaitsSecondLag():
		lags.Sources, lags.Pending = bit, true
	case p.lag.measured && p.lag.isHistory():
		lags.Sources, lags.Measured, lags.History = bit, bit, true
	case p.lag.measured:
		lags.Sources, lags.Measured, lags.Greatest = bit, bit, p.lag.millis
		if p.lag.steady {
			lags.Least = p.lag.millis
		}
	default:
		lags.Sources, lags.Pending = bit, !p.lag.read && p.reach.wall.IsZero()
	}
	if p.lag.heard {
		lags.Heard = bit
	}
	lags.History = lags.History || p.lag.delayed
	return lags
}
