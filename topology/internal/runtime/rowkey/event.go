package rowkey

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/weirstream/weir/record"
)

// A table from Debezium may declare a primary key that differs from the Kafka key of its change
// events. Several Kafka keys can then write one row, and a tombstone of one must not delete the row
// of another. So each change tells the step that stores the rows its kind and its Kafka key.

// ErrNoOldKey is the error of a change event that does not tell which row it removes or replaces.
var ErrNoOldKey = errors.New("the change event lacks the old value of the PRIMARY KEY in its field before; " +
	"run ALTER TABLE ... REPLICA IDENTITY FULL in PostgreSQL, or set binlog_row_image=FULL in MySQL")

// Kind tells what a change does to the row of its Kafka key. Checkpoints store the numbers.
type Kind byte

// The kinds of changes.
const (
	// Insert gives the Kafka key a row with this primary key.
	Insert Kind = iota
	// Change updates or deletes a row that exists, perhaps under another Kafka key.
	Change
	// Tombstone deletes the row only if this Kafka key has it.
	Tombstone
	// BlankDelete deletes a row whose key is empty or zero. Debezium also writes such values for
	// the NOT NULL columns that the database has not logged. So if the table has no such row, the
	// event probably lacks its real key, and fails with ErrNoOldKey.
	BlankDelete
)

// Event is what a table needs to know about a change whose Kafka key is not its primary key. It
// travels from the decoder to the stored rows as the last header of the record.
type Event struct {
	Kind Kind
	// KafkaKey is a hash of the Kafka key. It is 0 if that key is the bare value of the primary
	// key.
	KafkaKey uint64
	// Written is the Kafka timestamp. It orders the events of different Kafka keys for one row.
	Written int64
}

const (
	// The value of the header is record.InternalPrefix, Kind (1 byte), KafkaKey (8 bytes) and
	// Written (8 bytes). The prefix tells it from a user's header of the same name.
	headerName = "event.1"
	headerSize = len(record.InternalPrefix) + 1 + 8 + 8
)

// Attach adds e to the headers of r, in the memory of b.
func (e Event) Attach(b *record.Batch, r *record.Record) {
	name := append(b.Alloc(len(headerName))[:0], headerName...)

	value := append(b.Alloc(headerSize)[:0], record.InternalPrefix...)
	value = append(value, byte(e.Kind))
	value = binary.BigEndian.AppendUint64(value, e.KafkaKey)
	value = record.AppendTime(value, e.Written)

	r.Headers = append(slices.Clip(r.Headers), record.Header{Key: name, Value: value})
}

// Detach removes the Event from the headers of r, and reports whether r had one.
func Detach(r *record.Record) (Event, bool) {
	last := len(r.Headers) - 1
	if last < 0 {
		return Event{}, false
	}
	h := r.Headers[last]
	if string(h.Key) != headerName || len(h.Value) != headerSize || !h.Internal() {
		return Event{}, false
	}

	r.Headers = r.Headers[:last:last]
	value := h.Value[len(record.InternalPrefix):]
	return Event{Kind(value[0]), binary.BigEndian.Uint64(value[1:]), record.ReadTime(value[9:])}, true
}
