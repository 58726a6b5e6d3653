package accumulate

import (
	"encoding/binary"
	"sort"
)

// histogram is a list of bins in ascending order of their keys. A bin is a signed key (4 bytes) and
// a count (8 bytes) that is not zero. In the histogram of a percentile, a key stands for a range
// of values (see Bin). In that of a sum of decimals, a key is a scale.
type histogram []byte

const keySize, binSize = 4, 12

func appendBin(dst []byte, key int32, count int64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(dst, uint32(key)), uint64(count))
}

func (h histogram) valid() bool { return len(h)%binSize == 0 }

func (h histogram) len() int { return len(h) / binSize }

func (h histogram) key(i int) int32 { return int32(binary.BigEndian.Uint32(h[i*binSize:])) }

// count returns the bytes of a bin's count.
func (h histogram) count(i int) []byte { return h[i*binSize+keySize:] }

// find returns the index of the bin with key, or the index at which it would be inserted.
func (h histogram) find(key int32) (i int, found bool) {
	i = sort.Search(h.len(), func(i int) bool { return h.key(i) >= key })
	return i, i < h.len() && h.key(i) == key
}

// appendMerged appends the sum of two histograms. A retraction has a negative count, and a bin
// whose counts cancel is dropped.
func appendMerged(dst []byte, a, b histogram) []byte {
	for len(a) > 0 && len(b) > 0 {
		switch {
		case a.key(0) < b.key(0):
			dst, a = append(dst, a[:binSize]...), a[binSize:]
		case a.key(0) > b.key(0):
			dst, b = append(dst, b[:binSize]...), b[binSize:]
		default:
			if n := readInt(a.count(0)) + readInt(b.count(0)); n != 0 {
				dst = appendBin(dst, a.key(0), n)
			}
			a, b = a[binSize:], b[binSize:]
		}
	}
	return append(append(dst, a...), b...)
}
