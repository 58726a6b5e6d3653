package accumulate

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/topology/row"
)

func TestRunningTotalsHaveTheResultsOfSumAndAvg(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	scaled := func(from, width int) row.Value {
		return row.OfFloat(math.Ldexp(2*random.Float64()-1, from+random.IntN(width)))
	}
	draws := []func() row.Value{
		func() row.Value { return row.OfFloat(float64(random.IntN(2000)-500) / 100) },
		func() row.Value { return row.OfFloat(1 + float64(random.IntN(3))*0x1p-52) }, // means that are ties
		func() row.Value { return row.OfInt(int64(random.Uint64()) >> random.IntN(64)) },
		func() row.Value { return scaled(-40, 80) },
		func() row.Value { return scaled(-1074, 60) },
		func() row.Value { return scaled(-1074, 2098) },
		func() row.Value { return scaled(1023, 2) },
	}

	for round := range 2000 {
		values := []row.Value{row.OfFloat(0)}
		kinds := [2]int{round % len(draws), random.IntN(len(draws))}
		for range 12 {
			values = append(values, draws[kinds[random.IntN(8)/7]]())
		}
		compareRunningTotal(t, values)
	}
}

func compareRunningTotal(t *testing.T, values []row.Value) {
	var running Running
	total, model := make([]byte, FloatSize), cell{slot: make([]byte, sumSize)}
	for i, v := range values {
		if err := new(sum).add(&model, v, nil, 1); err != nil {
			t.Fatal(err)
		}
		wantSum, overflow := new(sum).result(model)
		wantMean, _ := (&sum{average: true}).result(model)

		var err error
		total, err = running.Add(total, v)
		if !errors.Is(err, overflow) {
			t.Fatalf("%v gives the error %v, want %v", values[:i+1], err, overflow)
		}
		if overflow != nil {
			return
		}
		for n, want := range map[int]row.Value{1: wantSum, i + 1: wantMean} {
			if got, err := running.Quotient(total, int64(n)); err != nil || got != want {
				t.Fatalf("%v divided by %d gives %v and %v, want %v", values[:i+1], n, got.Go(), err, want.Go())
			}
		}
	}
}
