package aggregate

import (
	"encoding/binary"
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// Advance implements verb.Timed. The operator has no results that wait for the watermark. It uses the
// watermark at the next barrier, to let keys expire.
func (o *Operator) Advance(w record.Watermark, _ *record.Batch) (verb.Progress, error) {
	if o.clock != nil {
		o.clock.watermark = w.Time
	}
	return verb.Progress{Watermark: w}, nil
}

// followWatermark advances the clock of an input with event time. No record is due before the
// watermark, so the keys that it removes would have expired for their next record anyway.
func (c *clock) followWatermark() error {
	reached := c.watermark
	if c.opts.OnCheckpoint { // the keys that have changed must exist until their rows are emitted
		reached, c.earliest = min(reached, c.earliest), none
	}
	if c.watermark > record.MaxTime || !c.isStep(reached) {
		return nil
	}
	return c.turn(0, reached, c.ttl)
}

// isStep reports whether an event time is far enough ahead to advance the clock.
func (c *clock) isStep(to int64) bool { return to > 0 && to-c.least().now >= c.step() }

// undated is the time of a record without a Kafka timestamp, and of an entry that only such records
// have used. An undated entry does not expire.
const undated = math.MaxInt64

// markDated notes when an undated key got its first time. The undated values of its count_distinct
// fields count as used then. The note is the entry of the empty value, which no record can have.
func (c *clock) markDated(group record.KeyGroup, key []byte, at int64) error {
	note, value := verb.AppendKey(nil, key, nil), append(binary.BigEndian.AppendUint64(nil, uint64(at)), 0)
	for _, t := range c.tables {
		if t.keys {
			continue
		}
		if err := t.Table.Put(group, note, value); err != nil {
			return err
		}
	}
	return nil
}

// date returns when an undated entry counts as used, now that its key has a time. For a count_distinct
// value that is the time of markDated, or a time that has expired if the store has removed the note.
func (m *mortal) date(group record.KeyGroup, key []byte, now int64) (int64, error) {
	if m.keys {
		return now, m.clock.markDated(group, key, now)
	}
	recordKey, _, _ := verb.SplitKey(key)
	note, found, err := m.Table.Get(group, verb.AppendKey(nil, recordKey, nil))
	if err != nil || !found || len(note) < stampSize {
		return -1, err
	}
	return stampOf(note), nil
}
