// Package intkey reads and writes keys that are signed big-endian integers, as Kafka's serializers
// and Flink's format raw have them.
package intkey

import "fmt"

// The names of the formats.
const (
	Int8  = "int8"
	Int16 = "int16"
	Int32 = "int32"
	Int64 = "int64"
)

// width returns the number of bytes of a format, or 0 for another name.
func width(format string) int {
	switch format {
	case Int8:
		return 1
	case Int16:
		return 2
	case Int32:
		return 4
	case Int64:
		return 8
	}
	return 0
}

// IsFormat reports whether name is one of the formats.
func IsFormat(name string) bool { return width(name) > 0 }

// Decode returns the number in a key. Int64 also reads four bytes, because each such number fits.
func Decode(format string, key []byte) (int64, error) {
	if len(key) != width(format) && (format != Int64 || len(key) != width(Int32)) {
		return 0, fmt.Errorf("the value has %d bytes, an %s has %d", len(key), format, width(format))
	}

	n := int64(int8(key[0])) //nolint:gosec // two's complement
	for _, b := range key[1:] {
		n = n<<8 | int64(b)
	}
	return n, nil
}

// Append appends n as a key. It fails if the format cannot hold n.
func Append(dst []byte, format string, n int64) ([]byte, error) {
	bits := 8 * width(format)
	if sign := n >> (bits - 1); sign != 0 && sign != -1 {
		return nil, fmt.Errorf("%d does not fit an %s; use key_format: int64", n, format)
	}

	for shift := bits - 8; shift >= 0; shift -= 8 {
		dst = append(dst, byte(n>>shift)) //nolint:gosec // two's complement
	}
	return dst, nil
}
