package expiry

import (
	"encoding/binary"
	"math"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// A key with a TTL needs two times. The time of its last record decides whether the next record
// finds it expired. Its removal from the store may have to wait longer: a source without event time
// estimates its watermark from Kafka timestamps, and the key of an old record must not vanish at
// once.

// Use tells when a key was last used. It begins each entry of a table whose keys expire without
// timers; see horizon.go. It is stored as Kept and Last, with eight bytes each, big endian.
type Use struct {
	// Kept is the time from which the TTL runs for the removal of the entry. It is later than Last
	// if the records were older than an estimated watermark. It is never negative.
	Kept int64
	// Last is the greatest time of the records. The next record starts from empty state if it comes
	// a TTL or more after Last; Kept plays no part in that comparison.
	Last int64
}

// UseSize is the size of a stored Use.
const UseSize = 2 * timeSize

// Undated is the time of a record without a Kafka timestamp, and of an entry that only such records
// have used. An undated entry does not expire.
const Undated = math.MaxInt64

// ReadUse returns the Use of an entry, which has at least UseSize bytes.
func ReadUse(entry []byte) Use { return Use{Kept: readTime(entry), Last: readTime(entry[timeSize:])} }

// Put writes u to the beginning of an entry.
func (u Use) Put(entry []byte) {
	binary.BigEndian.PutUint64(entry, uint64(u.Kept))
	binary.BigEndian.PutUint64(entry[timeSize:], uint64(u.Last))
}

// Dated reports whether a record with a time has used the entry.
func (u Use) Dated() bool { return u.Last != Undated }

func readTime(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

// FirstUse returns the Use of a new key whose record has the time at. Without event time, the TTL
// for its removal starts no earlier than the estimated watermark. Kept is also never below the
// threshold of the key group, or the new entry would count as removed at once.
func (h *Horizon) FirstUse(c *keyed.Call, at int64) Use {
	u := Use{Kept: max(at, h.Since(c.Group)), Last: at}
	if !h.ttl.Timed {
		u.Kept = max(u.Kept, c.Estimate())
	}
	return u
}

// NextUse returns the Use of a dated key after a further record with the given time. An Undated
// record changes nothing. Without event time, even a record far older than the estimated watermark
// keeps its key alive.
func (h *Horizon) NextUse(c *keyed.Call, was Use, at int64) Use {
	if at == Undated {
		return was
	}

	u := Use{Kept: max(was.Kept, at), Last: max(was.Last, at)}
	if !h.ttl.Timed {
		u.Kept = max(u.Kept, h.ttl.Floor(c))
	}
	return u
}
