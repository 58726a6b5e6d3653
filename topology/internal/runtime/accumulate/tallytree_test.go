package accumulate

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/weirstream/weir/topology/row"
)

func exactPercentile(fraction string) *Accumulators {
	return must(New(Fields{{Name: "p", Function: "percentile_cont", Type: "float", Parameter: fraction, Exact: true}}))
}

// addFloat returns acc with a further value, in memory that the caller owns.
func addFloat(a *Accumulators, acc []byte, x float64) []byte {
	if out := must(a.Add(acc, []row.Value{row.OfDouble(x)}, nil)); len(out) != len(acc) {
		return bytes.Clone(out)
	}
	return acc
}

func TestATallyTreeAgreesWithASortedList(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	odd := []float64{math.NaN(), math.Inf(1), math.Inf(-1), 0}
	for name, value := range map[string]func(i int) float64{
		"ascending":  func(i int) float64 { return float64(i) },
		"descending": func(i int) float64 { return float64(-i) },
		"random":     func(int) float64 { return random.NormFloat64() },
		"repeating":  func(int) float64 { return float64(random.IntN(3000)) },
		"not finite": func(int) float64 { return append(odd, random.Float64())[random.IntN(5)] },
	} {
		tree, sorted := newTallyTree(), []float64{}
		for i := range 12_000 {
			x, count := value(i), 1+random.IntN(2)
			tree, sorted = tree.add(x, int64(count)), append(sorted, slices.Repeat([]float64{x}, count)...)
		}
		slices.SortFunc(sorted, func(a, b float64) int { return row.OfDouble(a).Order(row.OfDouble(b)) })

		var tallies []byte
		for rank, want := range sorted {
			tallies = appendTally(tallies, want, 1)
			if got, _ := tree.at(int64(rank)); math.Float64bits(got) != math.Float64bits(want) || !tree.has(want) {
				t.Fatalf("%s: the value of rank %d is %v, want %v", name, rank, got, want)
			}
		}
		if !bytes.Equal(tree.tallies(), tallies) || tree.different() != len(tallies)/tallySize || tree.has(0.5) {
			t.Errorf("%s: the tree has other tallies than the list", name)
		}
	}
}

func TestAnExactPercentileMergesInAnyOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for _, n := range []int{maxTallies, maxTallies + 1, 2 * maxTallies, 5 * maxTallies} {
		values := make([]row.Value, n)
		for i := range values {
			values[i] = row.OfFloat(float64(i) + 1e9)
		}
		for _, fraction := range []float64{0, 0.25, 0.5, 1} {
			a := exactPercentile(fmt.Sprint(fraction))
			if got, want := results(a, fold(random, a, values))[0].Float(), fraction*float64(n-1)+1e9; got != want {
				t.Errorf("the percentile %v of %d values is %v, want %v", fraction, n, got, want)
			}
		}
	}
}

func TestAnExactPercentileSeldomGrows(t *testing.T) {
	a, copied := exactPercentile("0.5"), 0
	acc := bytes.Clone(a.Empty())
	for i := range 100_000 {
		size := len(acc)
		acc = addFloat(a, acc, float64(i))
		if len(acc) != size && i > maxTallies {
			copied += size
		}
	}
	if len(acc) > 100_000*40 || copied > 10*len(acc) {
		t.Errorf("the accumulator has %d bytes, and %d were copied", len(acc), copied)
	}
}

// The file stands for the state of users, so it is never rewritten. WEIR_WRITE_STATE names a new one.
func TestAStoredTallyTreeContinues(t *testing.T) {
	a := exactPercentile("0.5")
	if path := os.Getenv("WEIR_WRITE_STATE"); path != "" {
		acc := bytes.Clone(a.Empty())
		for i := range 4200 {
			acc = addFloat(a, acc, float64(i))
		}
		var file bytes.Buffer
		w := gzip.NewWriter(&file)
		must(must(w.Write(acc)), w.Close())
		must(0, os.WriteFile(path, file.Bytes(), 0o600))
	}

	acc := must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(must(os.ReadFile("testdata/tally-tree-1.gz")))))))
	for i := range 200 {
		acc = addFloat(a, acc, float64(i)+0.5)
	}
	if got := results(a, acc)[0].Float(); got != 1999.5 {
		t.Errorf("the median is %v, want 1999.5", got)
	}
}

// BenchmarkMedian fills a group with different values, and computes its median after each.
func BenchmarkMedian(b *testing.B) {
	for _, n := range []int{4000, 20_000, 200_000, maxExact} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			a, random, result := exactPercentile("0.5"), rand.New(rand.NewPCG(1, 0)), make([]row.Value, 1)
			var acc []byte
			for b.Loop() {
				acc = bytes.Clone(a.Empty())
				for range n {
					acc = addFloat(a, acc, random.Float64())
					must(0, a.Results(acc, result))
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/value")
			b.ReportMetric(float64(len(acc))/float64(n), "B/value")
		})
	}
}
