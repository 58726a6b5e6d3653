package latest

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A step upstream replaces the key of each row, but this operator needs two facts about the old
// key: a hash that identifies the row, and any event time that the key contains. The key of a join's
// result, for example, contains the times of its stream records (see Dating). An internal header,
// the tag, carries both facts from that step to this operator.

// Tagging selects what the tag contains: first the time, and then the hash.
type Tagging struct {
	// Dating extracts the time from a key. It may be nil.
	Dating Dating
	// Origins is true if rows may share their new key, so that the hash is needed.
	Origins bool
}

const originBytes = 8

var tagHeader = []byte("row time")

// Around wraps rekey, the step that replaces the key. The result computes the tag from the old key,
// runs rekey, and adds the tag to the record.
func (t Tagging) Around(rekey step.Func) step.Func {
	if t.Dating == nil && !t.Origins {
		return rekey
	}

	return verb.Func(func(b *record.Batch, r *record.Record) (bool, error) {
		header := t.header(b, r.Key)
		keep, err := rekey.Apply(b, r)
		if keep {
			r.Headers = append(slices.Clip(r.Headers), header)
		}
		return keep, err
	})
}

func (t Tagging) header(b *record.Batch, key []byte) record.Header {
	var time uint64
	if t.Dating != nil {
		time = t.Dating(key)
	}

	value := append(b.Alloc(len(record.InternalPrefix) + timeBytes + originBytes)[:0], record.InternalPrefix...)
	value = binary.BigEndian.AppendUint64(value, time)
	if t.Origins {
		value = binary.BigEndian.AppendUint64(value, xxhash.Sum64(key))
	}
	return record.Header{Key: tagHeader, Value: value}
}

// tag is the content of the header. It is zero for a record without one.
type tag struct {
	time   uint64
	origin []byte
}

// takeTag removes the tag from r and returns its content. The tag must be the last header. If that
// is another header, or has the wrong size, r stays unchanged and the result is zero.
func takeTag(r *record.Record) tag {
	last := len(r.Headers) - 1
	if last < 0 || !r.Headers[last].Internal() || !bytes.Equal(r.Headers[last].Key, tagHeader) {
		return tag{}
	}

	value := r.Headers[last].Value[len(record.InternalPrefix):]
	if len(value) != timeBytes && len(value) != timeBytes+originBytes {
		return tag{}
	}

	r.Headers = r.Headers[:last:last]
	return tag{binary.BigEndian.Uint64(value), value[timeBytes:]}
}

// version returns the version of the new row of r. was is the version of the old row.
//
// A row from a backfill brings its version in a header. Any other row has the time and the offset
// of r, unless its old key has a time. That time then replaces the time of r, and an update that
// leaves it unchanged keeps the old version. Otherwise renaming a shop, which updates the join
// results of all its orders, could make an old order the latest.
//
// Capped and Of matter after an edit that changes where times come from. They keep a time of the
// former clock from winning against newer rows: Capped for a time in the key, and Of for a record
// that has waited since before the edit.
func (t tag) version(c *keyed.Call, r *record.Record, was Version) Version {
	v := NewVersion(r.Visible(), r.Offset)
	switch {
	case r.Partition == change.ScannedPartition:
		return ScannedVersion(r)
	case t.time == 0:
		return v.Of(c)
	case was.sameTime(v.At(t.time)):
		return was
	}
	return v.At(t.time).Capped(c).Of(c)
}
