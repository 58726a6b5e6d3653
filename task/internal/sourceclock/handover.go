package sourceclock

import "github.com/weirstream/weir/record"

// An edit may give event time to a source that had none. Steps with a TTL have then stored Kafka
// timestamps for their keys. If the event times are, say, two hours later than those, switching at
// once would expire keys early. So each partition goes on using Kafka timestamps, until it reads a
// record whose two times agree. That switch is called the handover.

// maxHandoverLag is the most milliseconds by which an event time may lie before its Kafka timestamp
// for the two to agree. After the handover, the watermark stands still until the event times have
// made up that difference.
const maxHandoverLag = 60_000

// kafkaTime is the Kafka timestamp of the record at an offset.
type kafkaTime struct{ offset, time int64 }

// handingOver is the stored record.Clock.Greatest of a partition that still counts Kafka timestamps.
const handingOver = record.Beginning

// handedOver returns the clock with which a partition starts right after the edit. stored is its
// clock from before the edit, whose greatest Kafka timestamp becomes the watermark.
func handedOver(stored record.Clock) record.Clock {
	clock := record.Clock{
		Timed: true, Watermark: record.NoTime, Greatest: handingOver,
		Measured: stored.Measured, InitialEnd: stored.InitialEnd,
	}
	if stored.Greatest > 0 {
		clock.Watermark = stored.Greatest
	}
	return clock
}

// restoreHandover finds out from the restored clock whether the handover is still to come. If so,
// the checkpoint has the marker handingOver in place of the greatest time. restoreHandover then
// computes the greatest time from the stored watermark.
func (p *partition) restoreHandover() {
	p.onKafkaTime = p.clock.Greatest == handingOver
	if !p.onKafkaTime {
		return
	}

	p.clock.Greatest = record.NoTime
	if w := p.clock.Watermark; w >= record.MinTime && w <= record.MaxTime {
		p.clock.Greatest = w + p.source.disorder
	}
}

// noteKafkaTimes keeps the timestamps of a batch, which event times are about to replace.
func (c *Clock) noteKafkaTimes(p *partition, records []record.Record) {
	c.kafkaTimes = c.kafkaTimes[:0]
	for i := range records {
		c.kafkaTimes = append(c.kafkaTimes, kafkaTime{records[i].Offset, records[i].Timestamp})
	}
	p.kafkaTimes = c.kafkaTimes
}

// compareClocks looks up the Kafka timestamp of r and calls handOver. It skips the timestamps of
// the records that were dropped before they got here.
func (p *partition) compareClocks(r *record.Record) {
	for len(p.kafkaTimes) > 1 && p.kafkaTimes[0].offset < r.Offset {
		p.kafkaTimes = p.kafkaTimes[1:]
	}
	var written int64
	if len(p.kafkaTimes) > 0 {
		written = p.kafkaTimes[0].time
	}
	p.handOver(r, written)
}

// handOver switches the partition to event times if the event time of r is close to its Kafka
// timestamp (written), or if r has no Kafka timestamp. Otherwise it replaces the event time of r by
// the Kafka timestamp.
func (p *partition) handOver(r *record.Record, written int64) {
	lag := written - r.Timestamp
	switch {
	case written <= 0: // the record has no other time
	case lag > maxHandoverLag, -lag > p.source.time.ClockTolerance().Milliseconds():
		r.Timestamp = written
		return
	// Earlier records may still be in flight, with their Kafka timestamps as due times. Raising the
	// watermark to the greatest of those times keeps the following records from being due before them.
	default:
		p.observe(min(written, p.wall))
		p.raise(p.clock.Greatest)
	}
	p.onKafkaTime = false
}
