package keyindex

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestAnIndexAgreesWithAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var keys [][]byte
	x := New(func(number int) []byte { return keys[number] })

	// The first round has enough keys for equal hashes. The later ones shrink and grow the table.
	for _, size := range []int{300_000, 0, 1, 1, 50, 0, 0, 0, 0, 0, 0, 5000} {
		successors := map[string]int{}
		for range size {
			key := fmt.Append(nil, random.IntN(2*size))
			got, place := x.Find(key)
			if want := successors[string(key)] - 1; got != want {
				t.Fatalf("%s has the number %d, want %d", key, got, want)
			}

			x.Set(place, len(keys))
			keys = append(keys, key)
			successors[string(key)] = len(keys)
		}
		x.Reset()
	}
}
