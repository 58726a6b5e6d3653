package latest

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

const timeBytes, versionBytes = 8, 16

// version is the time of a row, and the offset of the record that has caused it. The order of arrival
// cannot serve, because the rows of one key come from different subtasks. The zero value is the least.
type version [versionBytes]byte

func (v version) after(other version) bool { return bytes.Compare(v[:], other[:]) > 0 }

func (v version) sameTime(other version) bool {
	return bytes.Equal(v[:timeBytes], other[:timeBytes])
}

// Dating returns the time that the key of a row contains, in the form of record.AppendTime. It
// returns zero for a key without one.
type Dating func(key []byte) (time uint64)

var timeHeader = []byte("row time")

// Around returns rekey, with the time of the former key in an internal header. d may be nil.
func (d Dating) Around(rekey step.Func) step.Func {
	if d == nil {
		return rekey
	}

	return verb.Func(func(b *record.Batch, r *record.Record) (bool, error) {
		time := d(r.Key)
		keep, err := rekey.Apply(b, r)
		if keep && time != 0 {
			value := append(b.Alloc(len(record.InternalPrefix) + timeBytes)[:0], record.InternalPrefix...)
			value = binary.BigEndian.AppendUint64(value, time)
			r.Headers = append(slices.Clip(r.Headers), record.Header{Key: timeHeader, Value: value})
		}
		return keep, err
	})
}

// takeVersion returns the version of the new row of r. fixed is true if the time comes from a Dating,
// whose header it removes. Otherwise the time is the timestamp of r.
func takeVersion(r *record.Record) (v version, fixed bool) {
	record.AppendTime(v[:0], r.Timestamp)
	binary.BigEndian.PutUint64(v[timeBytes:], uint64(r.Offset+1))
	if r.Partition == change.ScannedPartition {
		record.AppendTime(v[:0], record.MinTime)
	}

	last := len(r.Headers) - 1
	if last < 0 || !r.Headers[last].Internal() || !bytes.Equal(r.Headers[last].Key, timeHeader) {
		return v, false
	}
	copy(v[:timeBytes], r.Headers[last].Value[len(record.InternalPrefix):])
	r.Headers = r.Headers[:last:last]
	return v, true
}
