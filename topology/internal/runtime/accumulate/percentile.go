package accumulate

import (
	"math"

	"github.com/DataDog/sketches-go/ddsketch/mapping"

	"github.com/weirstream/weir/topology/row"
)

// percentile implements percentile as a DDSketch whose bins are changed in place. The fixed part of
// its accumulator, the slot, has the number of values. The variable part, the tail, is a histogram
// that counts the values for each key that Bin returns. Beyond maxBins the lowest bins are
// combined, which gives the same histogram in any order of the values.
type percentile struct {
	percent float64
	buf     []byte
	one     [binSize]byte
}

// The number that stands for a bin is within relativeError of each value in it. maxBins adjacent
// bins cover 35 orders of magnitude. The sketch's index of a magnitude below 1 is negative. Adding
// binOffset makes every index positive, so that negative keys are free for negative numbers.
const relativeError, maxBins, binOffset = 0.01, 4096, 1 << 16

var indexes, _ = mapping.NewLogarithmicMapping(relativeError) // fails only outside of (0, 1)

// Bin returns the key of the sketch's bin for a number. Keys have the order of the numbers.
func Bin(x float64) int32 {
	magnitude := math.Abs(x)
	if magnitude < indexes.MinIndexableValue() {
		return 0
	}
	key := int32(indexes.Index(min(magnitude, indexes.MaxIndexableValue())) + binOffset)
	if x < 0 {
		return -key
	}
	return key
}

// BinValue returns the number that stands for the numbers of a bin.
func BinValue(key int32) float64 {
	if key == 0 {
		return 0
	}
	magnitude := min(indexes.Value(int(max(key, -key))-binOffset), math.MaxFloat64)
	return math.Copysign(magnitude, float64(key))
}

// Rank returns the index of a percentile in a sorted list of n values.
func Rank(percent float64, n int64) int64 { return int64(percent * float64(n-1) / 100) }

func (f *percentile) add(c *cell, v row.Value, _ []byte, _ int64) error {
	addInt(c.slot, 1)
	bins, key := histogram(c.tail), Bin(v.Float())
	if i, found := bins.find(key); found {
		addInt(bins.count(i), 1)
		return nil
	}
	return f.addBins(c, appendBin(f.one[:0], key, 1))
}

func (f *percentile) merge(c *cell, other cell) error {
	addInt(c.slot, readInt(other.slot))
	return f.addBins(c, other.tail)
}

// addBins merges a histogram into c, and folds the lowest bins into the next until maxBins remain.
func (f *percentile) addBins(c *cell, added histogram) error {
	if !histogram(c.tail).valid() || !added.valid() {
		return errCorrupt
	}
	f.buf = appendMerged(f.buf[:0], c.tail, added)
	bins := histogram(f.buf)
	for ; bins.len() > maxBins; bins = bins[binSize:] {
		addInt(bins.count(1), readInt(bins.count(0)))
	}
	c.tail = bins
	return nil
}

func (f *percentile) result(c cell) (row.Value, error) {
	n, bins := readInt(c.slot), histogram(c.tail)
	if n == 0 {
		return row.Value{}, nil
	}
	rank := Rank(f.percent, n)
	for i := range bins.len() {
		rank -= readInt(bins.count(i))
		if rank < 0 {
			return row.OfFloat(BinValue(bins.key(i))), nil
		}
	}
	return row.Value{}, errCorrupt
}
