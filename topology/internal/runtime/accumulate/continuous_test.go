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
