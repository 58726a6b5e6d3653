package sourceclock

import (
	"cmp"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A checkpoint stores the watermark of each partition with its offset. This file chooses the clock
// with which each partition starts after a restore, including the partitions, topics and sources
// that the checkpoint does not know.

// storedClocks are the clocks of a checkpoint.
type storedClocks struct {
	clocks map[partitionName]record.Clock
	// lowest is the watermark of each source with event time, over all its topics.
	lowest map[string]int64
	// starting has, by name, the watermarks at which added sources start. It may be nil. Two values
	// mark other edits: record.NoTime a source that has lost its event time, and
	// topology.AfterKafkaTime one that has gained it.
	starting map[string]int64
}

type partitionName struct {
	source string
	number int32
}

func newStoredClocks(positions []record.Position, starting map[string]int64) storedClocks {
	s := storedClocks{
		clocks: map[partitionName]record.Clock{}, lowest: topology.StoredWatermarks(positions), starting: starting,
	}
	for _, p := range positions {
		s.clocks[partitionName{p.Source, p.Partition}] = p.Clock
	}
	return s
}

// of returns the clock with which a partition starts. An added partition or topic starts at the
// watermark of its source. An added source may feed operators that continue with their state and
// have already closed windows. It starts at the highest watermark that they may have seen; see
// topology.StartingWatermarks.
func (s storedClocks) of(source *source, number int32) record.Clock {
	clock := s.clocks[partitionName{source.name, number}]
	// A test can plant this bug, to check that it would be found.
	if planted.Is(planted.ForgetWatermark) {
		clock.Watermark, clock.Greatest = record.NoTime, record.NoTime
	}
	if clock.Timed && source.timed() {
		return clock
	}
	name := subscription.SourceOf(source.name)
	if source.estimated() && s.continuesEstimate(name, clock) {
		return clock
	}
	// An edit has given the source event time; see handover.go.
	if source.timed() && s.starting[name] == topology.AfterKafkaTime {
		return handedOver(clock)
	}
	clock.Watermark, clock.Greatest = record.NoTime, record.NoTime
	if !source.timed() {
		return clock
	}
	if low, known := s.lowest[name]; known {
		// The source is not new, so no row of an added partition belongs to the initial content of
		// a table. Measured says that InitialEnd, the end of that content, is already known.
		clock.Watermark, clock.Measured = low, true
	} else if start, known := s.starting[name]; known {
		clock.Watermark = start
	} else if s.starting == nil {
		// The coordinator has sent no starting watermarks. Any operator may have closed windows, so take
		// the highest watermark of all sources.
		for _, low := range s.lowest {
			clock.Watermark = max(clock.Watermark, low)
		}
	}
	return clock
}

// continuesEstimate reports whether a source without event time can continue from a stored clock,
// which must have a Kafka timestamp or the mark wasIdle; see Clock.Stored. It cannot if an edit has
// taken the event time away, because the stored time may be ahead of the Kafka timestamps of the
// records that are still unread.
func (s storedClocks) continuesEstimate(source string, clock record.Clock) bool {
	lostEventTime := clock.Timed && s.starting[source] == record.NoTime
	return !lostEventTime && (clock.Greatest > 0 || clock.Watermark == wasIdle)
}

// wasIdle is the record.Clock.Watermark of an idle partition without event time. For such a
// partition, the field otherwise holds the time at which its lag ends (see Clock.Stored). A binary
// that does not know this marker harmlessly reads it as such a time in 1970.
const wasIdle = 1

// storedEstimate returns the times of record.Clock for a partition without event time whose lag
// (quiet.lag) need not be stored, because it has none or is idle already. watermark is wasIdle or 0,
// and greatest is 0 if there was no record.
func (p *partition) storedEstimate() (watermark, greatest int64) {
	if p.quiet.length >= max(p.quiet.idle, p.quiet.lag) {
		watermark = wasIdle
	}
	return watermark, max(p.clock.Greatest, 0)
}

// resumeIdle restores a partition that was stored with wasIdle. It counts the idle period as
// already over, so the partition is idle as soon as a fetch finds no new record. A quiet table
// would otherwise stop all expiry for the idle period after each restart.
func (p *partition) resumeIdle(now time.Time) {
	if p.clock.Greatest == 0 {
		p.clock.Greatest = record.NoTime
	}
	p.clock.Watermark = p.clock.Greatest

	// Pretend that the partition was in sight for the last idle period. silence.horizon, which
	// limits how far an idle partition rises, is computed from these views.
	p.quiet.length = p.quiet.idle
	p.quiet.remember(view{from: now.Add(-p.quiet.idle), length: p.quiet.idle})
}

// lowestOf returns the stored watermark of a source with event time, or record.EndOfTime if the
// checkpoint has none.
func (s storedClocks) lowestOf(source *source) int64 {
	if low, known := s.lowest[subscription.SourceOf(source.name)]; known {
		return low
	}
	return record.EndOfTime
}

// Stored returns what a checkpoint keeps of a partition. Without event time, Greatest is a Kafka
// timestamp and the field Watermark has another use. It holds the wall-clock time at which the
// partition may become idle despite its lag (quiet.until; see noteLag), or wasIdle, or 0.
func (c *Clock) Stored(at record.SourcePartition) (clock record.Clock) {
	p := c.byAt[at]
	if p == nil {
		return clock
	}

	if p.source.table {
		clock.Measured, clock.InitialEnd = p.clock.Measured, p.clock.InitialEnd
	}

	switch {
	case p.source.timed():
		// If a restored clock in the far future is still set aside (doubt in future.go), store it
		// again. awaited is a time that is too far ahead to have raised the watermark yet.
		own := cmp.Or(p.future.stored, &p.clock)
		clock.Timed, clock.Watermark, clock.Greatest = true, own.Watermark, own.Greatest
		clock.Ahead = p.future.awaited
		// Mark that the switch from Kafka timestamps to event time is still to come (handover.go).
		if p.onKafkaTime {
			clock.Greatest = handingOver
		}
	case p.quiet.lag > 0 && !p.idle:
		clock.Watermark, clock.Greatest = p.quiet.until.UnixMilli(), p.clock.Greatest
	case p.source.estimated():
		clock.Watermark, clock.Greatest = p.storedEstimate()
	}
	return clock
}
