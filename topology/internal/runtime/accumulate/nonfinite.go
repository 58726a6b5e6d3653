package accumulate

import (
	"math"
	"slices"

	"github.com/weirstream/weir/topology/row"
)

// An exact total cannot hold NaN or an infinity. A sum or a deviation therefore counts such values
// beside the total of the finite ones. Once a retraction has removed the last of them, the result is
// exact again, and the tail has its ordinary form.

// nonFinite has the numbers of the values that are NaN, Infinity and -Infinity, in that order.
//
// Unless all are zero, they precede the rest of the tail: first nonFiniteMark, and then each number
// in 8 bytes. The mark is the header of a total with more words than any tail has. So the fast paths
// give up on such a tail, and a release that does not know the mark refuses it.
type nonFinite [3]int64

const (
	nonFiniteMark = "\x00\x00\x00\xff"
	nonFiniteSize = len(nonFiniteMark) + 3*countSize
)

func hasNonFinite(tail []byte) bool {
	return len(tail) >= nonFiniteSize && string(tail[:len(nonFiniteMark)]) == nonFiniteMark
}

// cutNonFinite returns the counts at the start of a tail, and the rest of that tail.
func cutNonFinite(tail []byte) (counts nonFinite, rest []byte) {
	if !hasNonFinite(tail) {
		return counts, tail
	}
	for i := range counts {
		counts[i] = readInt(tail[len(nonFiniteMark)+i*countSize:])
	}
	return counts, tail[nonFiniteSize:]
}

// before returns a tail with the counts, followed by rest.
func (n nonFinite) before(rest []byte) []byte {
	if n == (nonFinite{}) {
		return rest
	}
	head := append([]byte(nonFiniteMark), make([]byte, len(n)*countSize)...)
	for i, count := range n {
		putInt(head[len(nonFiniteMark)+i*countSize:], count)
	}
	return slices.Concat(head, rest)
}

// add counts x, which is not finite. It reports false for the retraction of a value that was never
// added, as for a row that was rejected under a plan version before 5.
func (n *nonFinite) add(x float64, weight int64) bool {
	i := 0
	switch {
	case x > 0:
		i = 1
	case x < 0:
		i = 2
	}
	if n[i]+weight < 0 {
		return false
	}
	n[i] += weight
	return true
}

// sum returns the sum of the counted values, of which there is at least one.
func (n nonFinite) sum() float64 {
	switch nans, positive, negative := n[0], n[1], n[2]; {
	case nans > 0, positive > 0 && negative > 0:
		return math.NaN()
	case positive > 0:
		return math.Inf(1)
	}
	return math.Inf(-1)
}

// addBeside adds v to a sum or a deviation f if v is not finite, or if the tail has such values.
func addBeside(f function, c *cell, v row.Value, weight int64) (err error) {
	counts, rest := cutNonFinite(c.tail)
	c.tail = rest
	switch {
	case !v.IsNamedFloat():
		err = f.add(c, v, nil, weight)
	case counts.add(v.Float(), weight):
		err = f.add(c, row.OfFloat(0), nil, weight) // the slot counts all values
	}
	c.tail = counts.before(c.tail)
	return err
}

// mergeBeside merges two cells of a sum or a deviation f, of which one has values that are not finite.
func mergeBeside(f function, c *cell, other cell) error {
	counts, rest := cutNonFinite(c.tail)
	added, otherRest := cutNonFinite(other.tail)
	for i := range counts {
		counts[i] += added[i]
	}
	c.tail = rest
	err := f.merge(c, cell{other.slot, otherRest})
	c.tail = counts.before(c.tail)
	return err
}

// precedes reports whether a sorts before b. NaN is the greatest value.
func precedes(a, b float64) bool { return a < b || math.IsNaN(b) && !math.IsNaN(a) }
