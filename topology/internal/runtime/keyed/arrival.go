package keyed

import (
	"encoding/binary"
	"time"

	"github.com/weirstream/weir/record"
)

// An event time can be in another zone, or come from an export that writes a week in a second. So a TTL
// of an operator that takes records on arrival must also have passed by their Kafka timestamps.

// All times of this file are in milliseconds.
const (
	// sameTime is how far the two times of a record may differ and still count as one.
	sameTime = int64(time.Minute / time.Millisecond)
	// backlogMargin is how far apart the Kafka timestamps of the partitions of a backlog may be.
	backlogMargin = int64(24 * time.Hour / time.Millisecond)
	// maxGrowth bounds the postponement of a removal, as a multiple of the age of the row.
	maxGrowth = 8
)

// Arrival tells when a record has reached Kafka. Each field is 0 if it agrees with the time at which
// the record counts.
type Arrival struct {
	// Timestamp is the Kafka timestamp.
	Timestamp int64
	// Latest is the time by which the record was in Kafka. A producer can set any Timestamp.
	Latest int64
}

// Differs reports whether a tells more than the time at which its record counts.
func (a Arrival) Differs() bool { return a != Arrival{} }

// Append appends the stored form of a, which is two uvarints.
func (a Arrival) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(a.Timestamp))
	return binary.AppendUvarint(dst, uint64(a.Latest))
}

// CutArrival reads what Arrival.Append has written at the start of stored.
func CutArrival(stored []byte) (a Arrival, rest []byte, ok bool) {
	d := reader{rest: stored}
	a.Timestamp = int64(d.uvarint())
	a.Latest = int64(d.uvarint())
	return a, d.rest, !d.failed
}

// Arrival returns that of the call's record, which counts at the given time.
func (c *Call) Arrival(counted int64) (a Arrival) {
	o, b := c.op, c.op.backlog
	if b == nil || c.cause == nil || !c.cause.Written.Known() || o.ctx.Pace.WithoutKafka || c.Carried() {
		return a
	}

	// A pair has the Kafka timestamp of either record, and the event time of the later one.
	written := max(c.cause.KafkaTime(), c.cause.Timestamp)
	written = min(written, max(b.live.now, counted))
	if max(written-counted, counted-written) > sameTime {
		a.Timestamp = written
	}

	// When a row becomes final must not depend on when the job has read it.
	if o.watermark.Front.Current != record.NoTime && !o.ctx.Pace.Finalizes {
		written = b.live.now
	}
	if written-counted > sameTime {
		a.Latest = written
		b.read.upTo = max(b.read.upTo, written-backlogMargin)
	}
	return a
}

// IsFarBehind reports whether the record of the call is new, although the sources are beyond the time t.
func (c *Call) IsFarBehind(t int64) bool {
	front, waited := &c.op.watermark.Front, c.cause == &c.op.stored
	return t < front.Greatest && front.Current != record.NoTime && !waited && !c.op.ctx.Pace.WithoutKafka
}

// readProgress tells how far an operator has handled the records in Kafka, by the wall clock.
type readProgress struct {
	upTo int64
	// caughtUp is when the sources first had no backlog, or 0.
	caughtUp int64
}

// noteRead takes record.Front.Current. That time does not count at first, because an Ordered operator
// upstream may still hold the end of a backlog. b may be nil.
func (b *backlog) noteRead(current int64) {
	switch {
	case b == nil, current == record.NoTime:
	case b.read.caughtUp == 0:
		b.read.caughtUp = current
	case current-b.read.caughtUp < sameTime:
	case b.waiting.count > 0 && b.waiting.first <= b.end:
		b.read.upTo = max(b.read.upTo, min(current, b.waiting.oldest))
	default:
		b.read.upTo = max(b.read.upTo, current)
	}
}

// Stays reports whether a row must stay although the watermark has passed its TTL, which began at since.
// It stays until the job has read all that Kafka held one TTL after its arrival. The timer of the call
// must then fire again at next.
func (c *Call) Stays(a Arrival, since, ttl int64) (next int64, stays bool) {
	b, w := c.op.backlog, &c.op.watermark
	if a.Latest == 0 || b == nil {
		return 0, false
	}

	// No event time is long after its arrival, so the watermark too shows how far the job has read.
	until, read := a.Latest+ttl, max(b.read.upTo, c.Time)
	if read >= until {
		return 0, false
	}

	// The watermark may advance at any speed. The step grows with the row's age, and shrinks near the end.
	remaining := min(float64(until-read)/float64(ttl), 1)
	distance := int64(maxGrowth*remaining*float64(c.Time-since)) + b.live.slack
	return min(max(c.Time+distance, w.Time), until), true
}

// LastUse returns the time from which the TTL of a group runs, for a record that counts at t. The event
// times of a union may be in different zones, so its records also renew their groups by Kafka timestamp.
func (c *Call) LastUse(t int64) int64 {
	if c.op.ctx.Pace.Mixes {
		if written := c.Arrival(t).Timestamp; written != 0 && written > t {
			return min(written, t+backlogMargin)
		}
	}
	return c.UsedAt(t)
}

// Elapsed returns the time up to which a record of the time t shows that its group has had no other.
// A partition that is behind may still renew the group of a record that waits for it no longer.
func (c *Call) Elapsed(t int64) int64 {
	if c.op.ctx.Pace.Mixes {
		t = min(t, c.Time)
	}
	if c.released {
		t = min(t, max(c.op.watermark.Front.Settled, record.Beginning))
	}
	return c.Aged(t)
}

// Aged returns the time up to which a record of the time t shows that stored rows have aged.
func (c *Call) Aged(t int64) int64 {
	if c.Carried() {
		return record.Beginning
	}
	if skew := c.FormerSkew(); skew > 0 {
		return min(t, c.Time-skew)
	}
	return t
}
