package layout

import (
	"encoding/binary"
	"math"

	"github.com/weirstream/weir/record"
)

// PrefixSize is the length of the prefix of a database key. A database key is the table ID plus
// one (4 bytes), the key group (2 bytes) and the operator's key. Numbers are big endian. Keys that
// begin with four zero bytes hold the database's metadata.
const PrefixSize = 6

// AppendPrefix appends the prefix of the database keys of one key group of a table.
func AppendPrefix(b []byte, table uint32, group record.KeyGroup) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(b, table+1), uint16(group))
}

// UpperBound returns the first database key after those of a key group.
func UpperBound(table uint32, group record.KeyGroup) []byte {
	if group == math.MaxUint16 {
		return AppendPrefix(nil, table+1, 0)
	}
	return AppendPrefix(nil, table, group+1)
}

// GroupOf returns the key group of a database key.
func GroupOf(key []byte) record.KeyGroup {
	return record.KeyGroup(binary.BigEndian.Uint16(key[PrefixSize-2:]))
}

// TableOf returns the table ID of a database key.
func TableOf(key []byte) uint32 { return binary.BigEndian.Uint32(key) - 1 }

// MaxEntry limits the key and value of one entry together, in bytes. Both come from Kafka records
// and stay far below it.
const MaxEntry = 1 << 30

// MaxTableName limits the name of a table, in bytes.
const MaxTableName = 1 << 10

// StampSize is the length of the TTL stamp, a big-endian int64 at the start of every value in a
// table with a TTL.
const StampSize = 8

// StampIn returns the TTL stamp of a value, or nil if the value is too short to have one.
func StampIn(value []byte) []byte {
	if len(value) < StampSize {
		return nil
	}
	return value[:StampSize]
}

// StampedBefore reports whether value has a TTL stamp that is less than before.
func StampedBefore(value []byte, before int64) bool {
	return len(value) >= StampSize && int64(binary.BigEndian.Uint64(value)) < before //nolint:gosec // written as an int64
}
