package accumulate

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/topology/row"
)

func TestContinuousPercentileIsExactUpToItsLimit(t *testing.T) {
	for n, tolerance := range map[int]float64{2: 0, maxTallies: 0, 3 * maxTallies: 0.01} {
		random := rand.New(rand.NewPCG(1, uint64(n)))
		values := make([]row.Value, n)
		for i := range values {
			values[i] = row.OfFloat(math.Pow(1e9, random.Float64()))
		}
		slices.SortFunc(values, row.Value.Order)

		a := of(row.Float, "percentile_cont 0.5")
		acc := fold(random, a, values)
		got, want := results(a, acc)[0].Float(), (values[n/2-1].Float()+values[n/2].Float())/2
		if math.Abs(got-want) > tolerance*want || len(acc) > a.Size()+maxTallies*tallySize {
			t.Errorf("the median of %d values is %v in %d bytes, want %v", n, got, len(acc), want)
		}
		if !bytes.Equal(acc, fold(random, a, values)) {
			t.Errorf("the accumulator of %d values depends on their order", n)
		}
	}
}

func TestARunningPercentileIsExactAndSeldomGrows(t *testing.T) {
	const values = 600
	for _, fraction := range []float64{0, 0.25, 0.5, 0.75, 1} {
		for _, different := range []int{10, 300, 1 << 30} {
			random := rand.New(rand.NewPCG(1, uint64(different)))
			f, c := &continuous{fraction: fraction}, cell{slot: make([]byte, countSize+1)}
			var sorted []float64
			sizes := map[int]bool{}

			for i := range values {
				x := float64(random.IntN(different) - different/2)
				if err := f.add(&c, row.OfFloat(x), nil, 1); err != nil {
					t.Fatal(err)
				}
				c.tail = bytes.Clone(c.tail)
				sizes[len(c.tail)] = true
				if i%100 == 0 { // the releases have stored no room
					c.tail = withoutRoom(c.tail)
				}

				at, _ := slices.BinarySearch(sorted, x)
				sorted = slices.Insert(sorted, at, x)
				place, share := math.Modf(fraction * float64(i))
				want := (1-share)*sorted[int(place)] + share*sorted[min(int(place)+1, i)]
				if got, err := f.result(c); err != nil || got.Float() != want {
					t.Fatalf("fraction %v of %v: got %v and %v, want %v", fraction, sorted, got.Float(), err, want)
				}
			}
			if len(sizes) > values/10 {
				t.Errorf("the tail had %d sizes for %d values", len(sizes), values)
			}
		}
	}
}
