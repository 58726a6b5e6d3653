package record

// Written keeps the Kafka timestamp of a record whose Timestamp has become its event time. The zero
// value keeps none. Checkpoints store the number: four times the timestamp, plus the flags below.
type Written int64

const (
	// writtenKnown tells a timestamp of 0 from none. writtenVisible is the result of Visible.
	writtenKnown Written = 1 << iota
	writtenVisible
	writtenFlagBits = iota

	// maxWritten is the greatest timestamp that fits beside the flags. It is millions of years away.
	maxWritten = 1<<(63-writtenFlagBits) - 1
)

// WrittenAt keeps a Kafka timestamp. If visible is true, sinks and expressions see that timestamp, and
// not the event time.
func WrittenAt(timestamp int64, visible bool) Written {
	w := Written(min(max(timestamp, -maxWritten), maxWritten))<<writtenFlagBits | writtenKnown
	if visible {
		w |= writtenVisible
	}
	return w
}

// Known reports whether w keeps a timestamp.
func (w Written) Known() bool { return w != 0 }

// Visible reports whether sinks and expressions see the timestamp of w.
func (w Written) Visible() bool { return w&writtenVisible != 0 }

// KafkaTime returns the Kafka timestamp of the input record that r comes from. It returns r.Timestamp
// if r.Written keeps none.
func (r *Record) KafkaTime() int64 {
	if r.Written.Known() {
		return int64(r.Written >> writtenFlagBits)
	}
	return r.Timestamp
}

// Visible returns the timestamp that sinks and expressions see.
func (r *Record) Visible() int64 {
	if r.Written.Visible() {
		return r.KafkaTime()
	}
	return r.Timestamp
}

// SetTimestamp gives r a single time, which is both its event time and its visible timestamp.
func (r *Record) SetTimestamp(t int64) { r.Timestamp, r.Written, r.Dated = t, 0, false }

// WithVisibleTimestamps returns the records as they go to a topic. If any must change, it returns
// copies in *scratch, because another reader may still need the event times.
func WithVisibleTimestamps(records []Record, scratch *[]Record) []Record {
	for first := range records {
		if !records[first].Written.Visible() {
			continue
		}

		copies := append((*scratch)[:0], records...)
		for i := first; i < len(copies); i++ {
			copies[i].SetTimestamp(copies[i].Visible())
		}
		*scratch = copies
		return copies
	}
	return records
}
