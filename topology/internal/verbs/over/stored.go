package over

import (
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// This file encodes the two main entries of over: the head, of which each key has one, and a record
// that waits for its results.

var errCorrupt = step.Fatal(errors.New("an entry in the state of over is corrupt"))

// extent says that a list has the numbers from first up to but not including end.
type extent struct{ first, end int64 }

func (x extent) len() int64 { return x.end - x.first }

// head is the value of a key in headTable. Its stored form begins with six varints, which
// head.numbers lists. Each track follows, as the two varints of its extent and its value with the
// length in front. rangeTime follows if byKafkaTime is true or written is set. If written is set,
// byKafkaTime as 0 or 1 and written come last.
type head struct {
	// rows counts the records. It is 0 while the state of an expired key is being removed.
	rows int64
	// time is the greatest time of a record. timer is the time of the key's current expiry timer. An
	// expiry timer that fires at another time is outdated, and is ignored.
	time, timer int64
	// written is the greatest Kafka timestamp of a record, as in expiry.Use.
	written int64
	// rangeTime is the time that the last record has in the frames that are ranges; see
	// handler.rangeTime.
	rangeTime int64
	// byKafkaTime is true if rangeTime comes from that record's Kafka timestamp instead of its event
	// time. Otherwise rangeTime need not be stored, and decode then sets it to time.
	byKafkaTime bool
	// waiting has the numbers of the records in waitingTable, whose rows are not emitted yet. Those
	// with a number below settled have the results of their ranges.
	waiting extent
	settled int64
	tracks  []track
}

// track is the part of a head that belongs to one call. The zero value is that of a new key. extent
// has the numbers of the call's items, and value is the running value, whose form the tracker of
// the call defines.
type track struct {
	extent
	value []byte
}

func (h *head) numbers() [6]*int64 {
	return [...]*int64{&h.rows, &h.time, &h.timer, &h.waiting.first, &h.waiting.end, &h.settled}
}

// reset makes h the head of a key without records, but keeps its timer.
func (h *head) reset() {
	*h = head{time: record.Beginning, rangeTime: record.Beginning, timer: h.timer, tracks: h.tracks}
	for i, t := range h.tracks {
		h.tracks[i] = track{value: t.value[:0]}
	}
}

func (h *head) append(dst []byte) []byte {
	for _, n := range h.numbers() {
		dst = binary.AppendVarint(dst, *n)
	}
	for _, t := range h.tracks {
		dst = sized.Append(binary.AppendVarint(binary.AppendVarint(dst, t.first), t.end), t.value)
	}
	if h.byKafkaTime || h.written > 0 {
		dst = binary.AppendVarint(dst, h.rangeTime)
	}
	if h.written == 0 {
		return dst
	}

	var byKafkaTime int64
	if h.byKafkaTime {
		byKafkaTime = 1
	}
	return binary.AppendVarint(binary.AppendVarint(dst, byKafkaTime), h.written)
}

// use returns the times from which the TTL of the key runs.
func (h *head) use() expiry.Use { return expiry.Use{Last: h.time, Written: h.written} }

// decode copies a stored head into h, which has the right number of tracks.
func (h *head) decode(stored []byte) error {
	d := sized.Reader{Rest: stored}
	for _, n := range h.numbers() {
		*n = d.Varint()
	}
	for i := range h.tracks {
		t := &h.tracks[i]
		t.first, t.end, t.value = d.Varint(), d.Varint(), append(t.value[:0], d.Field()...)
	}
	h.rangeTime, h.byKafkaTime = h.time, len(d.Rest) > 0
	if h.byKafkaTime {
		h.rangeTime = d.Varint()
	}
	h.written = 0
	if len(d.Rest) > 0 {
		h.byKafkaTime, h.written = d.Varint() == 1, d.Varint()
	}
	if len(d.Rest) > 0 {
		return errCorrupt
	}
	return d.Err(errCorrupt)
}

// waiter is an entry of waitingTable. It is stored as the result of each call, the origin with its
// length in front, and the record as keyed.AppendRecord writes it. If the record has failed and
// gone to on_error, the entry remains without it, as a placeholder. lead counts entries to find the
// record that a result belongs to, so the numbering must have no gap.
type waiter struct {
	results        []row.Value
	origin, stored []byte
}

func (w *waiter) append(dst []byte) []byte {
	for _, v := range w.results {
		dst = appendValue(dst, v)
	}
	return append(sized.Append(dst, w.origin), w.stored...)
}

// decode sets w, which has the right number of results, to views into stored.
func (w *waiter) decode(stored []byte) error {
	d := sized.Reader{Rest: stored}
	for i := range w.results {
		w.results[i] = nextValue(&d)
	}
	w.origin = d.Field()
	w.stored = d.Rest
	return d.Err(errCorrupt)
}

// appendValue appends what row.Value.PutFixed writes, and the text.
func appendValue(dst []byte, v row.Value) []byte {
	var fixed [row.FixedSize]byte
	v.PutFixed(fixed[:])
	return append(append(dst, fixed[:]...), v.Text()...)
}

func readValue(stored []byte) (row.Value, error) {
	d := sized.Reader{Rest: stored}
	v := nextValue(&d)
	return v, d.Err(errCorrupt)
}

// nextValue reads what appendValue wrote.
func nextValue(d *sized.Reader) row.Value {
	b := d.Rest
	if len(b) < row.FixedSize || row.TextSize(b) > uint64(len(b)-row.FixedSize) {
		d.Fail()
		return row.Value{}
	}
	end := row.FixedSize + row.TextSize(b)
	d.Rest = b[end:]
	return row.Fixed(b, b[row.FixedSize:end])
}
