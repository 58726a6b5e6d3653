package sqleval

import (
	"errors"
	"math"

	"github.com/weirstream/weir/topology/row"
)

var randomNumbers = map[string]builder{"RAND": plain(randomFraction), "RAND_INTEGER": plain(randomInteger)}

// congruential is the generator that Java specifies, so that a seed gives the numbers of Flink.
type congruential int64

const multiplier, increment, stateBits = 0x5DEECE66D, 11, 48

func seeded(seed row.Value) congruential { return congruential(seed.Int() ^ multiplier) }

func (g *congruential) next(bits int) int64 {
	*g = (*g*multiplier + increment) & (1<<stateBits - 1)
	return int64(*g >> (stateBits - bits))
}

func randomFraction(v []row.Value) (row.Value, error) {
	g := seeded(v[0])
	high := g.next(26)
	return row.OfFloat(float64(high<<27|g.next(27)) / (1 << 53)), nil
}

func randomInteger(v []row.Value) (row.Value, error) {
	g, bound := seeded(v[0]), v[1].Int()
	if bound < 1 || bound > math.MaxInt32 {
		return null, errors.New("the bound of RAND_INTEGER must be from 1 to 2147483647")
	}

	n := g.next(31)
	if bound&(bound-1) == 0 {
		return row.OfInt(n * bound >> 31), nil
	}
	for n >= (1<<31)/bound*bound { // these would favor the small results
		n = g.next(31)
	}
	return row.OfInt(n % bound), nil
}
