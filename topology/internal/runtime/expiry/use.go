package expiry

import (
	"cmp"
	"encoding/binary"
	"math"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// A key with a TTL needs two times. The time of its last record decides whether the next record
// finds it expired. Its removal from the store may have to wait longer: a source without event time
// estimates its watermark from Kafka timestamps, and the key of an old record must not vanish at
// once.
//
// If the times come from a column, those two hardly differ, and a key needs its Kafka timestamp
// instead. The next record finds the key expired only if a TTL has passed both by the column and
// by Kafka timestamps.

// Use tells when a key was last used. It begins each entry of a table whose keys expire without
// timers; see horizon.go. It is stored as Kept and Last, with eight bytes each, big endian. If
// Written is set, it takes the place of Last, with writtenFlag added. Last is then read as Kept.
type Use struct {
	// Kept is the time from which the TTL runs for the removal of the entry. It is later than Last
	// if the records were older than an estimated watermark. It is never negative.
	Kept int64
	// Last is the greatest time of the records. The next record starts from empty state if it comes
	// a TTL or more after Last; Kept plays no part in that comparison.
	Last int64
	// Written is the greatest Kafka timestamp of the records. It is 0 if that agrees with Last, or
	// does not count.
	Written int64
}

// writtenFlag marks a stored Use.Written. No time has that bit, unless it is negative or Undated.
const writtenFlag = 1 << 62

// UseSize is the size of a stored Use.
const UseSize = 2 * timeSize

// Undated is the time of a record without a Kafka timestamp, and of an entry that only such records
// have used. An undated entry does not expire.
const Undated = math.MaxInt64

// ReadUse returns the Use of an entry, which has at least UseSize bytes.
func ReadUse(entry []byte) Use {
	kept, second := readTime(entry), readTime(entry[timeSize:])
	if second > writtenFlag && second != Undated {
		return Use{Kept: kept, Last: kept, Written: second - writtenFlag}
	}
	return Use{Kept: kept, Last: second}
}

// Put writes u to the beginning of an entry.
func (u Use) Put(entry []byte) {
	second := u.Last
	if u.Written > 0 {
		second = u.Written + writtenFlag
	}
	binary.BigEndian.PutUint64(entry, uint64(u.Kept))
	binary.BigEndian.PutUint64(entry[timeSize:], uint64(second))
}

// UseBy returns the use of a key by the record of the call alone, whose TTL runs from the time at.
// It must be called once for each record that renews a key with a plain TTL.
func (t TTL) UseBy(c *keyed.Call, at int64) Use {
	return Use{Last: at, Written: c.NoteWritten(at, t.Millis)}
}

// And returns the use of a key by the records of both.
func (u Use) And(next Use) Use {
	both := Use{Kept: max(u.Kept, next.Last), Last: max(u.Last, next.Last)}
	if written := max(u.kafkaTime(), next.kafkaTime()); written != both.Last {
		both.Written = written
	}
	return both
}

func (u Use) kafkaTime() int64 { return cmp.Or(u.Written, u.Last) }

// Dated reports whether a record with a time has used the entry.
func (u Use) Dated() bool { return u.Last != Undated }

func readTime(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

// FirstUse returns the Use of a new key from that of its record. Without event time, the TTL
// for its removal starts no earlier than the estimated watermark. Kept is also never below the
// threshold of the key group, or the new entry would count as removed at once.
func (h *Horizon) FirstUse(c *keyed.Call, u Use) Use {
	u.Kept = max(u.Last, h.Since(c.Group))
	if !h.ttl.Timed {
		u.Kept = max(u.Kept, c.Estimate())
	}
	return u
}

// NextUse returns the Use of a dated key after a further record with the use next. An Undated
// record changes nothing. Without event time, even a record far older than the estimated watermark
// keeps its key alive.
func (h *Horizon) NextUse(c *keyed.Call, was, next Use) Use {
	if !next.Dated() {
		return was
	}

	u := was.And(next)
	if !h.ttl.Timed {
		u.Kept = max(u.Kept, h.ttl.Floor(c))
	}
	return u
}
