package latest

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

const timeBytes, versionBytes = 8, 16

// Version decides which of the rows with one key has changed last. It consists of the time of the
// row and the offset of the record that has caused it, and is compared as bytes. The order of
// arrival cannot serve, because the rows of one key come from different subtasks. The zero value is
// the least.
//
// An edit can change where a source takes its time from, and old times then cannot be compared with
// new ones. Real times in milliseconds are too small to reach into the first of their eight bytes.
// So that byte is free to mark old versions, and the restore lowers it in the stored ones. Such
// versions are called aged, and precede all new ones; see edits.go.
type Version [versionBytes]byte

func (v Version) after(other Version) bool { return bytes.Compare(v[:], other[:]) > 0 }

// sameTime reports whether two versions have the same time. It skips the first byte, so aging does
// not matter.
func (v Version) sameTime(other Version) bool {
	return bytes.Equal(v[1:timeBytes], other[1:timeBytes])
}

// NewVersion returns the version of a row. offset is -1 for a row without one. It is stored plus
// one, so that such a row sorts first when the bytes are compared.
func NewVersion(time, offset int64) (v Version) {
	record.AppendTime(v[:0], time)
	binary.BigEndian.PutUint64(v[timeBytes:], uint64(offset+1))
	return v
}

// Parts returns the arguments for NewVersion.
func (v Version) Parts() (time, offset int64) {
	return record.ReadTime(v[:]), int64(binary.BigEndian.Uint64(v[timeBytes:])) - 1
}

// At returns v with its time replaced. The argument holds the eight bytes of record.AppendTime as a
// big-endian number.
func (v Version) At(time uint64) Version {
	binary.BigEndian.PutUint64(v[:], time)
	return v
}

// Capped limits the time of v to c.Time, the time at which the operator processes the current
// record. It does so only if the operator sorts by time.
//
// Capped is for a version whose time comes from the key of a join's result. That time is normally
// not after c.Time. But the join may have stored the row before an edit changed where the source
// takes its time from. The old time may then lie far ahead, and the row would win against newer ones.
func (v Version) Capped(c *keyed.Call) Version {
	// The two times are comparable only if the operator sorts, if versions hold event times and not
	// Kafka timestamps, and if the call has a real time.
	if time, offset := v.Parts(); c.InOrder() && !c.ShowsKafkaTime() && c.Time > record.Beginning && time > c.Time {
		return NewVersion(c.Time, offset)
	}
	return v
}

// Of returns v, or an aged v if the call's record has waited since before an edit that changed the
// source's time.
func (v Version) Of(c *keyed.Call) Version {
	if c.Carried() {
		return v.Aged()
	}
	return v
}

// Header returns the internal header with which a row keeps its version when a backfill sends it
// again.
func (v Version) Header(b *record.Batch) record.Header {
	value := append(b.Alloc(len(record.InternalPrefix) + versionBytes)[:0], record.InternalPrefix...)
	return record.Header{Key: versionHeader, Value: append(value, v[:]...)}
}

// Dating returns the time that the key of a row contains, in the form of record.AppendTime. It
// returns zero for a key without one. The key of a join's result, for example, has the times of its
// stream records. That time dates the row better than its last change: renaming a shop changes the
// results of all its orders, and must not make an old order the latest.
type Dating func(key []byte) (time uint64)

var versionHeader = []byte("row version")

// ScannedVersion returns the version that a backfill has attached to r with Version.Header, or the
// zero Version if r has none.
func ScannedVersion(r *record.Record) (v Version) {
	for _, h := range r.Headers {
		if h.Internal() && bytes.Equal(h.Key, versionHeader) {
			copy(v[:], h.Value[len(record.InternalPrefix):])
		}
	}
	return v
}
