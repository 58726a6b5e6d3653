package unique

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/weirstream/weir/internal/facts/types"
)

var tenths, rounded = types.DecimalOf(5, 1), types.DecimalOf(5, 0)

// randomKey returns nested lists of decimals, and the paths of those decimals.
func randomKey(random *rand.Rand, path []string) (k Key, leaves [][]string) {
	if len(path) == 2 || random.IntN(3) == 0 {
		return OfType(tenths), [][]string{path}
	}

	var elements []Key
	for i := range random.IntN(3) {
		element, below := randomKey(random, append(slices.Clone(path), strconv.Itoa(i+1)))
		elements = append(elements, element)
		leaves = append(leaves, below...)
	}
	return List(elements...), leaves
}

// collides evaluates reads for all keys whose decimals are 0.0 or 0.1.
func collides(leaves [][]string, reads []Read) bool {
	results := map[string]bool{}
	for key := range 1 << len(leaves) {
		result := ""
		for _, read := range reads {
			for i, leaf := range leaves {
				if slices.Equal(leaf[:min(len(leaf), len(read.Path))], read.Path) {
					result += fmt.Sprintf("%.*f ", places(read.As), float64(key>>i&1)/10)
				}
			}
		}
		results[result] = true
	}
	return len(results) < 1<<len(leaves)
}

func places(t types.Type) int {
	if t.Kind == types.Decimal {
		return t.Scale
	}
	return 1
}

func TestVerdictsAgreeWithTheValuesOfAllKeys(t *testing.T) {
	targets := []types.Type{{}, tenths, rounded, types.DecimalOf(8, 2), types.Of(types.String)}
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		key, leaves := randomKey(random, nil)

		var reads []Read
		for _, leaf := range leaves {
			for range random.IntN(3) {
				reads = append(reads, Read{leaf, targets[random.IntN(len(targets))]})
			}
			if random.IntN(6) == 0 {
				reads = append(reads, Read{Path: leaf[:random.IntN(len(leaf)+1)]})
			}
		}

		want := Distinct
		if collides(leaves, reads) {
			want = Merges
		}
		if got := key.Judge(reads...); got != want {
			t.Fatalf("seed %d: verdict %d on %v for the parts %v, want %d", seed, got, reads, leaves, want)
		}
	}
}

func TestKeysThatAreOnlyPartlyDeclared(t *testing.T) {
	id := []string{"id"}
	for name, c := range map[string]struct {
		key  Key
		read Read
		want Verdict
	}{
		"the whole key":         {Key{}, Read{}, Distinct},
		"as an integer":         {Key{}, Read{As: types.Of(types.Int)}, Distinct},
		"perhaps rounded":       {Key{}, Read{As: rounded}, Unknown},
		"one of unknown parts":  {Key{}, Read{Path: id}, Unknown},
		"a column, of any type": {Key{IsColumn: true}, Read{As: rounded}, Distinct},
		"the only member":       {OfType(types.Nest(types.Struct, types.Member{Name: "id"})), Read{Path: id}, Distinct},
	} {
		if got := c.key.Judge(c.read); got != c.want {
			t.Errorf("%s: verdict %d, want %d", name, got, c.want)
		}
	}
}
