package latest

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

const timeBytes, versionBytes = 8, 16

// Version is the time of a row, and the offset of the record that has caused it. The order of arrival
// cannot serve, because the rows of one key come from different subtasks. The zero value is the least.
//
// Times do not need the first byte. An edit that changes a source's time lowers that byte in the
// stored versions, which ages them: they then precede all new ones.
type Version [versionBytes]byte

func (v Version) after(other Version) bool { return bytes.Compare(v[:], other[:]) > 0 }

func (v Version) sameTime(other Version) bool {
	return bytes.Equal(v[1:timeBytes], other[1:timeBytes])
}

// NewVersion returns the version of a row.
func NewVersion(time, offset int64) (v Version) {
	record.AppendTime(v[:0], time)
	binary.BigEndian.PutUint64(v[timeBytes:], uint64(offset+1))
	return v
}

// Parts returns the arguments for NewVersion.
func (v Version) Parts() (time, offset int64) {
	return record.ReadTime(v[:]), int64(binary.BigEndian.Uint64(v[timeBytes:])) - 1
}

// At returns v with another time, which is in the form that a Dating returns.
func (v Version) At(time uint64) Version {
	binary.BigEndian.PutUint64(v[:], time)
	return v
}

// Capped limits the time of v to that of the call c, if the operator sorts by time. The time in a
// key can be later only if a join has stored the row before an edit changed the source's time.
func (v Version) Capped(c *keyed.Call) Version {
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
// returns zero for a key without one.
type Dating func(key []byte) (time uint64)

var versionHeader = []byte("row version")

// ScannedVersion reads the result of Version.Header.
func ScannedVersion(r *record.Record) (v Version) {
	for _, h := range r.Headers {
		if h.Internal() && bytes.Equal(h.Key, versionHeader) {
			copy(v[:], h.Value[len(record.InternalPrefix):])
		}
	}
	return v
}
