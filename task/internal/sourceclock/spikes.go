package sourceclock

import "github.com/weirstream/weir/record"

// A producer whose clock runs fast usually puts the wrong time into both the event time and the
// Kafka timestamp, so comparing the two reveals nothing. In a backlog the wall clock reveals
// nothing either, because it has passed that time. Only the earlier timestamps of the records that
// follow show the error. This file finds such spikes, so that they do not advance the clock.

const (
	// minSpike is the number of milliseconds that a jump of the timestamp must exceed to begin a
	// spike.
	minSpike = 60_000
	// A spike has at most maxSpikeRecords records. At least spikeWitnesses records with normal
	// timestamps must follow it in the same batch.
	maxSpikeRecords, spikeWitnesses = 64, 8
)

// spike is a run of records whose Kafka timestamps lie far beyond those before and after it.
type spike struct {
	// first and last are offsets.
	first, last int64
	// written is the Kafka timestamp of the first record after the spike. It serves as the time at
	// which the records of the spike were really written.
	written int64
}

// appendSpikes appends the spikes of a batch. A spike begins where the timestamp jumps up by more
// than tolerance and minSpike, both in milliseconds. It counts only if the records after it fall
// back, but no further than tolerance below the timestamp before the jump. In 10:00, 15:00, 10:01,
// 10:02 and so on, the second record is a spike.
func appendSpikes(spikes []spike, records []record.Record, tolerance int64) []spike {
	height := max(tolerance, minSpike)
	for i := 1; i < len(records); i++ {
		level, top := records[i-1].Timestamp, records[i].Timestamp-height
		if level <= 0 || top <= level {
			continue
		}

		end := i + 1
		for end < len(records) && end-i < maxSpikeRecords && records[end].Timestamp >= top {
			end++
		}
		if beginWithin(records[end:], level-tolerance, top) {
			spikes = append(spikes, spike{records[i].Offset, records[end-1].Offset, records[end].Timestamp})
			i = end
		}
	}
	return spikes
}

// beginWithin reports whether the first spikeWitnesses records have timestamps in [from, to).
func beginWithin(records []record.Record, from, to int64) bool {
	for i := range spikeWitnesses {
		if i >= len(records) || records[i].Timestamp < from || records[i].Timestamp >= to {
			return false
		}
	}
	return true
}

// spikeAt returns the spike of an offset, or nil. The offsets of the calls must ascend.
func (f *future) spikeAt(offset int64) *spike {
	f.dropSpikesBefore(offset)
	if len(f.spikes) == 0 || offset < f.spikes[0].first {
		return nil
	}
	return &f.spikes[0]
}

func (f *future) dropSpikesBefore(offset int64) {
	for len(f.spikes) > 0 && f.spikes[0].last < offset {
		f.spikes = f.spikes[1:]
	}
}
