package btree

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/tool/memstate"
)

func TestUpdatesOfSeveralKeysMatchAMap(t *testing.T) {
	for seed := range uint64(6) {
		random, model := rand.New(rand.NewPCG(seed, 5)), map[string]string{}
		table := &splicing{Table: memstate.NewTable()}
		tree := []*Tree{New(table), New(table.Table)}[seed%2]
		sizes := [][2]int{{4, 60}, {700, 200}, {4, 5000}}[seed/2]

		for step := range 60 {
			var keys [][]byte
			for range 1 << random.IntN(9) {
				keys = append(keys, fmt.Appendf(nil, "%0*d", sizes[0], random.IntN(300)))
			}
			slices.SortFunc(keys, bytes.Compare)
			keys = slices.CompactFunc(keys, bytes.Equal)

			calls := 0
			err := tree.Update(keys, func(i int, stored []byte) ([]byte, error) {
				key := string(keys[i])
				if want, found := model[key]; i != calls || found != (stored != nil) || want != string(stored) {
					t.Fatalf("seed %d: call %d of step %d has the index %d and the value %q", seed, calls, step, i, stored)
				}
				calls++
				if random.IntN(3) < step/5%4 {
					delete(model, key)
					return nil, nil
				}
				value := bytes.Repeat([]byte{byte(step)}, random.IntN(sizes[1]))
				model[key] = string(value)
				return value, nil
			})
			if err != nil || calls != len(keys) {
				t.Fatalf("seed %d: step %d has updated %d of %d keys, error %v", seed, step, calls, len(keys), err)
			}
			compare(t, tree, model, string(keys[0]))
		}
	}
}
