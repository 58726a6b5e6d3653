package accumulate

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"sort"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/topology/row"
)

// cardinality implements approx_distinct. Its accumulator has no part of fixed size, but only a
// tail, whose length varies. For up to maxHashes different values, the tail is the sorted list of
// the XXH64 hashes of their canonical JSON. Beyond that it is a HyperLogLog sketch. The length of the
// tail tells which: a sketch has sketchSize bytes, which is more than the longest list.
type cardinality struct {
	buf, text []byte
	hash      [hashSize]byte
}

const (
	hashSize, maxHashes = 8, 512
	// precision is the number of bits of a hash that select a register. It gives a standard error
	// of 0.8 %. The rank of a hash is one more than the number of leading zeros in its other bits.
	precision  = 14
	registers  = 1 << precision
	maxRank    = 64 - precision + 1
	sketchSize = registers + 2*(maxRank+1)
)

func validCardinality(tail []byte) bool {
	return len(tail) == sketchSize || len(tail) <= maxHashes*hashSize && len(tail)%hashSize == 0
}

// add merges the hash of v into c. It first searches a list for the hash, because a merge would
// copy the list even for a known value. The hash is always that of the canonical JSON, so that
// equal values such as 1.5 and 1.50 count once.
func (f *cardinality) add(c *cell, v row.Value, _ []byte, _ int64) (err error) {
	if f.text, err = appendDistinct(f.text[:0], v, true); err != nil {
		return err
	}
	hash := binary.BigEndian.AppendUint64(f.hash[:0], xxhash.Sum64(f.text))
	if len(c.tail) != sketchSize {
		_, found := sort.Find(len(c.tail)/hashSize, func(i int) int {
			return bytes.Compare(hash, c.tail[i*hashSize:][:hashSize])
		})
		if found {
			return nil
		}
	}
	return f.merge(c, cell{tail: hash})
}

// merge adds other to c. Each is a list of hashes or a sketch. The result is a sketch if either is
// one, or if the union of the lists has more than maxHashes.
func (f *cardinality) merge(c *cell, other cell) error {
	switch {
	case !validCardinality(c.tail) || !validCardinality(other.tail):
		return errCorrupt
	case len(c.tail) == sketchSize && len(other.tail) == sketchSize:
		for i, rank := range other.tail[:registers] {
			sketch(c.tail).raise(i, rank)
		}
	case len(c.tail) == sketchSize:
		sketch(c.tail).insert(other.tail)
	case len(other.tail) == sketchSize:
		f.buf = append(f.buf[:0], other.tail...)
		sketch(f.buf).insert(c.tail)
		c.tail = f.buf
	default:
		f.buf = appendUnion(f.buf[:0], c.tail, other.tail)
		if len(f.buf) > maxHashes*hashSize {
			f.buf = append(f.buf[:0], make([]byte, sketchSize)...)
			binary.BigEndian.PutUint16(sketch(f.buf).counter(0), registers)
			sketch(f.buf).insert(c.tail)
			sketch(f.buf).insert(other.tail)
		}
		c.tail = f.buf
	}
	return nil
}

// appendUnion merges two sorted lists of hashes, without duplicates.
func appendUnion(dst, a, b []byte) []byte {
	for len(a) > 0 && len(b) > 0 {
		x, y := binary.BigEndian.Uint64(a), binary.BigEndian.Uint64(b)
		dst = binary.BigEndian.AppendUint64(dst, min(x, y))
		if x <= y {
			a = a[hashSize:]
		}
		if y <= x {
			b = b[hashSize:]
		}
	}
	return append(append(dst, a...), b...)
}

// result counts the hashes of a list, or estimates from a sketch. A sketch has seen more than
// maxHashes values, so a lower estimate is raised.
func (*cardinality) result(c cell) (row.Value, error) {
	switch {
	case !validCardinality(c.tail):
		return row.Value{}, errCorrupt
	case len(c.tail) == sketchSize:
		return row.OfInt(max(sketch(c.tail).estimate(), maxHashes+1)), nil
	}
	return row.OfInt(int64(len(c.tail) / hashSize)), nil
}

// sketch is a HyperLogLog. It has one byte for each register, with the highest rank among its
// hashes. Then it has, for each rank, the number of registers that have it (2 bytes). With these
// counts, an estimate need not scan the registers, and is cheap enough to compute after every record.
type sketch []byte

func (s sketch) counter(rank byte) []byte { return s[registers+2*int(min(rank, maxRank)):] }

func (s sketch) count(rank byte) uint16 { return binary.BigEndian.Uint16(s.counter(rank)) }

// raise gives a register the rank unless it has a higher one, and keeps the counts up to date.
func (s sketch) raise(register int, rank byte) {
	if old := s[register]; rank > old {
		binary.BigEndian.PutUint16(s.counter(old), s.count(old)-1)
		binary.BigEndian.PutUint16(s.counter(rank), s.count(rank)+1)
		s[register] = rank
	}
}

func (s sketch) insert(hashes []byte) {
	for ; len(hashes) > 0; hashes = hashes[hashSize:] {
		hash := binary.BigEndian.Uint64(hashes)
		s.raise(int(hash>>(64-precision)), byte(min(bits.LeadingZeros64(hash<<precision)+1, maxRank)))
	}
}

// estimate uses the improved estimator of Otmar Ertl (arXiv:1702.01284), without its correction for
// counts near 2^64. The float64 conversions look redundant, but keep the compiler from using fused
// multiply-add, which rounds differently and would make the result depend on the processor.
func (s sketch) estimate() int64 {
	var z float64
	for rank := byte(maxRank); rank > 0; rank-- {
		z = float64((z + float64(s.count(rank))) / 2)
	}
	x := float64(float64(s.count(0)) / registers)
	sigma := x
	for weight := 1.0; x > 0 && x < 1; weight *= 2 {
		x *= x
		sigma += float64(x * weight)
	}
	return int64(math.Round(registers * registers / (2 * math.Ln2) / (z + float64(registers*sigma))))
}
