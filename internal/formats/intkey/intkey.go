// Package intkey reads and writes the keys of Kafka's IntegerSerializer and LongSerializer: signed
// integers of four and eight bytes, big endian.
package intkey

import (
	"encoding/binary"
	"fmt"
	"math"
)

// The names of the formats.
const (
	Int32 = "int32"
	Int64 = "int64"
)

// IsFormat reports whether name is Int32 or Int64.
func IsFormat(name string) bool { return name == Int32 || name == Int64 }

// Decode returns the number in a key. Int64 also reads four bytes, because each such number fits.
func Decode(format string, key []byte) (int64, error) {
	switch {
	case len(key) == 4:
		return int64(int32(binary.BigEndian.Uint32(key))), nil //nolint:gosec // two's complement
	case format == Int32:
		return 0, fmt.Errorf("the value has %d bytes, an int32 has 4", len(key))
	case len(key) != 8:
		return 0, fmt.Errorf("the value has %d bytes, an int64 has 8", len(key))
	}
	return int64(binary.BigEndian.Uint64(key)), nil //nolint:gosec // two's complement
}

// Append appends n as a key. It fails if the format cannot hold n.
func Append(dst []byte, format string, n int64) ([]byte, error) {
	if format == Int64 {
		return binary.BigEndian.AppendUint64(dst, uint64(n)), nil //nolint:gosec // two's complement
	}
	if n < math.MinInt32 || n > math.MaxInt32 {
		return nil, fmt.Errorf("%d does not fit an int32; use key_format: int64", n)
	}
	return binary.BigEndian.AppendUint32(dst, uint32(n)), nil //nolint:gosec // two's complement
}
