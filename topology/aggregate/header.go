package aggregate

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/topology/internal/runtime/expiry"
)

// timeSize is the number of bytes of a stored time, which is in Unix milliseconds and big endian.
const timeSize = 8

// header describes the bytes before the accumulators of an entry; see Layout.
type header struct {
	// useSize is the size of the times for the TTL, and size is that of the whole header.
	useSize, size int
	// hasTime is true with emit: on_checkpoint, where the header has the timestamp for the key's
	// next row. tracksPending is true if the header also ends with a byte that tells whether that
	// row has yet to be emitted. A key can expire by event time before the next barrier, and must
	// then emit its pending row first. Only form 3 has that byte.
	hasTime, tracksPending bool
}

// header returns the sizes and the parts of the header in the entries of l.
func (l *Layout) header() header {
	h := header{hasTime: l.Time, tracksPending: l.Time && l.Life.counts(EventTime) && l.Form == thirdForm}
	switch {
	case l.Life == nil:
	case l.Form == thirdForm:
		h.useSize = expiry.UseSize
	default:
		h.useSize = timeSize
	}

	h.size = h.useSize
	if h.hasTime {
		h.size += timeSize
	}
	if h.tracksPending {
		h.size++
	}
	return h
}

// use returns the times of an entry with a TTL. Forms 1 and 2 store only one time, which then
// serves as both Kept and Last.
func (h *header) use(entry []byte) expiry.Use {
	if h.useSize == expiry.UseSize {
		return expiry.ReadUse(entry)
	}
	return expiry.Use{Kept: readInt(entry), Last: readInt(entry)}
}

// timestamp returns the timestamp of the key's last record. It requires hasTime.
func (h *header) timestamp(entry []byte) int64 { return readInt(entry[h.useSize:]) }

func (h *header) setTimestamp(entry []byte, timestamp int64) {
	binary.BigEndian.PutUint64(entry[h.useSize:], uint64(timestamp))
}

// noteRecord stores the timestamp of a record whose result is emitted only at the next checkpoint.
// With tracksPending, it also marks the key's row as pending.
func (h *header) noteRecord(entry []byte, timestamp int64) {
	h.setTimestamp(entry, timestamp)
	if h.tracksPending {
		entry[h.size-1] = 1
	}
}

func (h *header) isPending(entry []byte) bool { return h.tracksPending && entry[h.size-1] != 0 }

func (h *header) clearPending(entry []byte) { entry[h.size-1] = 0 }

func readInt(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

func tooShort(key, entry []byte) error {
	return fmt.Errorf("the state of key %q is corrupt: it has only %d bytes", key, len(entry))
}
