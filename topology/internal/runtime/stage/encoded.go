package stage

import (
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
)

// A stage Order in front of a sink can hold records that are already encoded for the topic
// (State.Encoded). It sorts by the key and the event time of the row, but the sink may write
// another key and timestamp. The whole Kafka record is therefore wrapped into the value of the record
// that the stage stores.

const hashBytes = 4

var errNotEncoded = errors.New("a record that waits for its topic is damaged")

// AppendEncoded appends the wrapped form of r: hash (4 bytes), a byte that is 1 if r has a key, the
// key after its length, and the record. hash is the sink's partition hash of r. It is stored instead
// of the key group, so that it stays valid if the number of key groups changes before a restore.
func AppendEncoded(dst []byte, r *record.Record, hash uint32) []byte {
	written := record.Record{Value: r.Value, Headers: r.Headers, Timestamp: r.Visible(), Side: r.Side, Source: -1}

	var hasKey byte
	if r.Key != nil {
		hasKey = 1
	}
	dst = append(binary.BigEndian.AppendUint32(dst, hash), hasKey)
	return keyed.AppendRecord(sized.Append(dst, r.Key), &written, nil)
}

// UnwrapEncoded turns r into the record in its value, for a job with the given number of key groups.
func UnwrapEncoded(r *record.Record, groups int) error {
	if len(r.Value) <= hashBytes {
		return step.Fatal(errNotEncoded)
	}
	key, stored, ok := sized.Cut(r.Value[hashBytes+1:])
	if !ok {
		return step.Fatal(errNotEncoded)
	}
	written, err := keyed.ReadRecord(stored, nil)
	if err != nil {
		return err
	}

	if r.Value[hashBytes] != 0 {
		written.Key = key
	}
	written.Group = record.KeyGroup(binary.BigEndian.Uint32(r.Value) % uint32(groups))
	written.Source, written.Partition, written.Offset = r.Source, r.Partition, r.Offset
	*r = written
	return nil
}
