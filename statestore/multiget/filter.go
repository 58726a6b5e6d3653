package multiget

import (
	"encoding/binary"
	"math/bits"

	"github.com/weirstream/weir/internal/base/prefetch"
)

// filterName is the name under which an SSTable stores a Bloom filter in the format of RocksDB.
const filterName = "fullfilter.rocksdb.BuiltinBloomFilter"

// A stored filter consists of lines, which are blocks of 64 bytes like a processor's cache lines.
// They are followed by the number of probes (one byte) and the number of lines (four bytes). All
// bits of one key are in one line.
const lineBytes, trailerBytes = 64, 5

// Pebble computes the position of a bit in 32 bits, which wrap around beyond mostLines.
const mostLines = 1 << 32 / (8 * lineBytes)

// filter reads a stored Bloom filter. The zero filter may contain every key.
//
// A key that the database lacks is tested against the filter of every SSTable. Pebble's own test
// would hash the key again for each filter, and wait for one memory load after the other. This type
// takes a hash that was computed once, and prefetches the lines of many keys together.
type filter struct {
	bytes  []byte
	lines  uint32
	probes uint8
}

// filterOf parses the filter block of an SSTable. For a block with another layout, or with more
// than mostLines lines, it returns the zero filter, which rules out no key.
func filterOf(block []byte) filter {
	size := len(block) - trailerBytes
	if size <= 0 {
		return filter{}
	}
	f := filter{bytes: block[:size], probes: block[size], lines: binary.LittleEndian.Uint32(block[size+1:])}
	if f.lines > mostLines || int(f.lines)*lineBytes != size {
		return filter{}
	}
	return f
}

func (f *filter) line(hash uint32) *[lineBytes]byte {
	return (*[lineBytes]byte)(f.bytes[int(hash%f.lines)*lineBytes:])
}

// prefetch has the processor load the lines of keys. A block is not aligned, so a line may span two
// cache lines.
func (f *filter) prefetch(keys []Key) {
	if f.lines == 0 {
		return
	}
	for i := range keys {
		if keys[i].answered {
			continue
		}
		line := f.line(keys[i].hash)
		prefetch.At(&line[0])
		prefetch.At(&line[lineBytes/2])
	}
}

// mayContain reports whether all bits of a key are set. It does not stop at the first unset bit,
// because the processor could not predict that branch. The format prescribes the step between two
// bits: the hash, rotated left by 15.
func (f *filter) mayContain(hash uint32) bool {
	if f.lines == 0 {
		return true
	}
	line, stride, all := f.line(hash), bits.RotateLeft32(hash, 15), byte(1)
	for range f.probes {
		all &= line[hash/8%lineBytes] >> (hash % 8)
		hash += stride
	}
	return all != 0
}

// filterHash returns the hash that the format prescribes for a key.
func filterHash(key []byte) uint32 {
	const start, factor = 0xbc9f1d34, 0xc6a4a793
	mix := func(sum uint32, shift int) uint32 { return sum*factor ^ sum*factor>>shift }
	hash, whole := start^uint32(len(key))*factor, len(key)&^3 //nolint:gosec // the hash wraps around
	for at := 0; at < whole; at += 4 {
		hash = mix(hash+binary.LittleEndian.Uint32(key[at:]), 16)
	}
	if whole == len(key) {
		return hash
	}
	for i, b := range key[whole:] {
		hash += uint32(int8(b)) << (8 * i) //nolint:gosec // the format reads the last bytes as signed
	}
	return mix(hash, 24)
}
