package accumulate

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"sort"

	"github.com/weirstream/weir/topology/row"
)

// continuous implements percentile_cont. The fixed part of its accumulator, the slot, has the
// number of values, and then the number of low bits that each has lost (1 byte). The variable part,
// the tail, has a tally for each different value, in ascending order: the value as a float (8
// bytes) and its count (8 bytes). Zeroed tallies may follow, except in state from before plan
// version 2. They are room for new values, so that a long accumulator seldom has to be copied in
// order to grow.
//
// Beyond maxTallies different values, the tail of an exact percentile becomes a tallyTree, and the
// slot has inTree in place of the lost bits. In an approximate one, all values lose their lowest bits
// instead, so that neighbours share a tally. They lose as few bits as possible, which gives the same
// tail in any order of the values. An exact percentile does that too beyond maxExact, and its result
// is then an error; see limit.go.
type continuous struct {
	field Field
	// fraction is the wanted percentile, from 0 to 1.
	fraction float64
	buf      []byte
}

// maxExact is the most different values of an exact percentile. inTree marks a tallyTree.
const maxExact, inTree = 1_000_000, 0xff

func (c cell) hasTree() bool { return c.slot[countSize] == inTree }

// lostBits returns the number of low bits that each value of a percentile has lost.
func (c cell) lostBits() byte {
	if c.hasTree() {
		return 0
	}
	return c.slot[countSize]
}

func (c cell) hasValidTallies() bool {
	if c.hasTree() {
		return tallyTree(c.tail).valid()
	}
	return len(c.tail)%tallySize == 0
}

// tallies returns the tallies of a percentile in ascending order.
func (c cell) tallies() []byte {
	if c.hasTree() {
		return tallyTree(c.tail).tallies()
	}
	return withoutRoom(c.tail)
}

// mayExceed implements limited.
func (f *continuous) mayExceed(values int64) bool { return f.field.Exact && values > maxExact }

// admit implements limited.
func (f *continuous) admit(c cell, v row.Value) error {
	if !c.hasValidTallies() {
		return errCorrupt
	}
	tree := tallyTree(c.tail)
	if c.lostBits() > 0 || c.hasTree() && tree.different() >= maxExact && !tree.has(shortened(v.Float(), 0)) {
		return f.field.tooManyValues()
	}
	return nil
}

// checkExact implements lossy.
func (f *continuous) checkExact(c cell) error {
	if c.lostBits() == 0 {
		return nil
	}
	return inexactError{fault: "a stored percentile has rounded its values", call: f.field.approximation()}
}

// fractionBits is the most bits that a float can lose. Only its sign and its exponent then remain,
// and they have at most maxTallies combinations.
const floatSize, tallySize, maxTallies, fractionBits = 8, 16, 4096, 52

// A tail that exceeds tallyBlock bytes grows in steps of that size.
const tallyBlock = 32 * tallySize

// withoutRoom returns a tail without the zeroed tallies at its end.
func withoutRoom(tail []byte) []byte {
	return tail[:tallySize*sort.Search(len(tail)/tallySize, func(i int) bool { return countAt(tail, i*tallySize) == 0 })]
}

func countAt(tallies []byte, at int) int64 { return readInt(tallies[at+floatSize : at+tallySize]) }

// tallied returns the value of the first tally.
func tallied(tally []byte) float64 { return math.Float64frombits(binary.BigEndian.Uint64(tally)) }

// isTallyOf reports whether the first tally counts x, which is a result of shortened.
func isTallyOf(tally []byte, x float64) bool {
	return binary.BigEndian.Uint64(tally) == math.Float64bits(x)
}

// shortened rounds x towards zero by clearing its lowest bits. A zero has no sign, and NaN stays.
func shortened(x float64, lost byte) float64 {
	if math.IsNaN(x) {
		return x
	}
	x = math.Float64frombits(math.Float64bits(x) >> lost << lost)
	if x == 0 {
		return 0
	}
	return x
}

// appendTally appends a tally for x. If the last tally of dst has that value, it adds to its count
// instead.
func appendTally(dst []byte, x float64, count int64) []byte {
	if last := len(dst) - tallySize; last >= 0 && isTallyOf(dst[last:], x) {
		addInt(dst[last+floatSize:], count)
		return dst
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, math.Float64bits(x)), uint64(count))
}

// appendTallies appends the merge of two sorted lists of tallies, after clearing the given number
// of low bits in each value. If b is empty, dst may be a[:0].
func appendTallies(dst, a, b []byte, lost byte) []byte {
	for len(a)+len(b) > 0 {
		if len(a) == 0 || len(b) > 0 && precedes(tallied(b), tallied(a)) {
			a, b = b, a
		}
		dst = appendTally(dst, shortened(tallied(a), lost), readInt(a[floatSize:]))
		a = a[tallySize:]
	}
	return dst
}

// add counts v in its tally if it has one. Otherwise it inserts a tally: in place if the tail has
// room, and else into a copy.
func (f *continuous) add(c *cell, v row.Value, _ []byte, _ int64) error {
	if !c.hasValidTallies() {
		return errCorrupt
	}

	addInt(c.slot, 1)
	x := shortened(v.Float(), c.lostBits())
	if c.hasTree() {
		return f.fitTree(c, tallyTree(c.tail).add(x, 1))
	}

	end := len(withoutRoom(c.tail))
	at := tallySize * sort.Search(end/tallySize, func(i int) bool { return !precedes(tallied(c.tail[i*tallySize:]), x) })
	if at < end && isTallyOf(c.tail[at:], x) {
		addInt(c.tail[at+floatSize:], 1)
		return nil
	}

	if end < len(c.tail) {
		copy(c.tail[at+tallySize:], c.tail[at:end])
		binary.BigEndian.PutUint64(c.tail[at:], math.Float64bits(x))
		putInt(c.tail[at+floatSize:], 1)
		return nil
	}

	f.buf = append(f.buf[:0], c.tail[:at]...)
	f.buf = append(appendTally(f.buf, x, 1), c.tail[at:]...)
	return f.fit(c)
}

func (f *continuous) merge(c *cell, other cell) error {
	if !c.hasValidTallies() || !other.hasValidTallies() {
		return errCorrupt
	}

	addInt(c.slot, readInt(other.slot))
	lost := max(c.lostBits(), other.lostBits())
	switch {
	case lost == 0 && c.hasTree():
		return f.fitTree(c, tallyTree(c.tail).addAll(other.tallies()))
	case lost == 0 && other.hasTree():
		return f.fitTree(c, tallyTree(bytes.Clone(other.tail)).addAll(c.tallies()))
	}
	f.buf = appendTallies(f.buf[:0], c.tallies(), other.tallies(), lost)
	c.slot[countSize] = lost
	return f.fit(c)
}

// fitTree makes tree the tail, or rounds its values if the percentile may not keep them all.
func (f *continuous) fitTree(c *cell, tree tallyTree) error {
	if f.field.Exact && tree.different() <= maxExact {
		c.slot[countSize], c.tail = inTree, tree
		return nil
	}
	c.slot[countSize] = 0
	return f.round(c, tree.tallies())
}

// fit stores the tallies in f.buf as the tail.
func (f *continuous) fit(c *cell) error {
	if f.field.Exact && c.lostBits() == 0 && len(f.buf) > maxTallies*tallySize {
		return f.fitTree(c, newTallyTree().addAll(f.buf))
	}
	return f.round(c, f.buf)
}

// round makes tallies the tail, and may overwrite them. While they are more than maxTallies, all
// values lose one more bit. round then pads a long tail with room for new tallies.
func (f *continuous) round(c *cell, tallies []byte) error {
	for lost := &c.slot[countSize]; len(tallies) > maxTallies*tallySize; {
		if *lost >= fractionBits {
			return errCorrupt
		}
		*lost++
		tallies = appendTallies(tallies[:0], tallies, nil, *lost)
	}

	f.buf = append(f.buf[:0], tallies...)
	if used := len(f.buf) % tallyBlock; used > 0 && len(f.buf) > tallyBlock {
		f.buf = append(f.buf, make([]byte, tallyBlock-used)...)
	}
	c.tail = f.buf
	return nil
}

// result interpolates between the two values around the wanted position, and gives null without
// values. It first skips most of the tallies before that position.
func (f *continuous) result(c cell) (row.Value, error) {
	n := readInt(c.slot)
	switch {
	case n == 0:
		return row.Value{}, nil
	case !c.hasValidTallies():
		return row.Value{}, errCorrupt
	case f.field.Exact && c.lostBits() > 0:
		return row.Value{}, f.field.tooManyValues()
	}

	search := NewInterpolation(f.fraction, n)
	if c.hasTree() {
		return search.in(c.tail)
	}
	rest, skipped := skipTallies(withoutRoom(c.tail), n, search.Unneeded())
	search.Skip(skipped)
	for tally := range slices.Chunk(rest, tallySize) {
		if !search.Next(tallied(tally), readInt(tally[floatSize:])) {
			return search.Result, nil
		}
	}
	return row.Value{}, errCorrupt
}

// skipTallies drops leading tallies whose counts add up to at most limit, and returns that sum. n
// is the sum of all counts. If limit is more than half of n, it is faster to subtract counts from
// the end. Unless each count is 1, it moves in strides of eight tallies, so it may drop fewer than
// it could.
func skipTallies(tallies []byte, n, limit int64) (rest []byte, skipped int64) {
	if n == int64(len(tallies)/tallySize) { // no value repeats
		return tallies[limit*tallySize:], limit
	}

	if limit > n/2 {
		skipped = n
		for at := len(tallies) - strideSize; at >= 0; at -= strideSize {
			skipped -= countOfStride(tallies[at:])
			if skipped <= limit {
				return tallies[at:], skipped
			}
		}
		return tallies, 0
	}

	for ; len(tallies) >= strideSize; tallies = tallies[strideSize:] {
		count := countOfStride(tallies)
		if skipped+count > limit {
			break
		}
		skipped += count
	}
	return tallies, skipped
}

const strideSize = 8 * tallySize

// countOfStride adds the counts in the first strideSize bytes, with one check of the bounds.
func countOfStride(tallies []byte) int64 {
	t := tallies[:strideSize]
	return countAt(t, 0) + countAt(t, tallySize) + countAt(t, 2*tallySize) + countAt(t, 3*tallySize) +
		countAt(t, 4*tallySize) + countAt(t, 5*tallySize) + countAt(t, 6*tallySize) + countAt(t, 7*tallySize)
}

// Interpolation finds percentile_cont among values that it gets in ascending order.
type Interpolation struct {
	// Result is set once Next has returned false.
	Result row.Value

	// position is the index of the result among the sorted values, and may have a fraction. seen
	// counts the values that were passed, and previous is the last of them.
	position, previous float64
	seen               int64
}

// NewInterpolation starts the search among n values.
func NewInterpolation(fraction float64, n int64) Interpolation {
	return Interpolation{position: fraction * float64(n-1)}
}

// in does the whole search among the values of a tree.
func (s *Interpolation) in(tree tallyTree) (row.Value, error) {
	for s.Skip(s.Unneeded()); ; {
		x, count := tree.at(s.seen)
		if count <= 0 {
			return row.Value{}, errCorrupt
		}
		if !s.Next(x, count) {
			return s.Result, nil
		}
	}
}

// Unneeded returns the number of least values that the result does not depend on.
func (s *Interpolation) Unneeded() int64 { return int64(s.position) }

// Skip replaces the calls of Next for the n least values. n is at most Unneeded.
func (s *Interpolation) Skip(n int64) { s.seen = n }

// Next takes a value that occurs count times, and reports whether the search needs another.
func (s *Interpolation) Next(x float64, count int64) (more bool) {
	below, above := math.Floor(s.position), math.Ceil(s.position)
	if s.seen+count <= int64(above) {
		s.seen += count
		s.previous = x
		return true
	}

	// If the position lies between the previous value and x, interpolate. The float64 conversions
	// keep the compiler from using a fused multiply-add, which rounds differently and which only
	// some CPUs have.
	if s.seen > int64(below) {
		x = float64((above-s.position)*s.previous) + float64((s.position-below)*x)
	}
	s.Result = row.OfDouble(x)
	return false
}
