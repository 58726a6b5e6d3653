package sqleval

import (
	"errors"
	"math"

	"github.com/weirstream/weir/topology/row"
)

// This file has RAND and RAND_INTEGER with a seed. Each call starts a new generator, so the result
// depends only on the arguments. The algorithms and constants are those of java.util.Random.

var randomNumbers = map[string]builder{"RAND": plain(randomFraction), "RAND_INTEGER": plain(randomInteger)}

// congruential is the generator that Java specifies, so that a seed gives the numbers of Flink.
type congruential int64

const multiplier, increment, stateBits = 0x5DEECE66D, 11, 48

func seeded(seed row.Value) congruential { return congruential(seed.Int() ^ multiplier) }

// next advances the generator, and returns the given number of its highest bits.
func (g *congruential) next(bits int) int64 {
	*g = (*g*multiplier + increment) & (1<<stateBits - 1)
	return int64(*g >> (stateBits - bits))
}

// randomFraction is RAND(seed), Java's nextDouble. It joins 26 and 27 bits to the 53 of a float.
func randomFraction(v []row.Value) (row.Value, error) {
	g := seeded(v[0])
	high := g.next(26)
	return row.OfFloat(float64(high<<27|g.next(27)) / (1 << 53)), nil
}

// randomInteger is RAND_INTEGER(seed, bound), Java's nextInt(bound). For a bound that is a power of
// two, it takes the highest bits. Otherwise it takes a remainder.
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
