package decimal

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

func TestSmallQuotientsAndFloatsAreRoundedOnce(t *testing.T) {
	random, divided := rand.New(rand.NewPCG(1, 2)), 0
	draw := func() (Small, *big.Rat) {
		limit := int64(powersOfTen[random.IntN(len(powersOfTen))])
		s := Small{random.Int64N(limit) - random.Int64N(limit), random.IntN(22)}
		exact, _ := new(big.Rat).SetString(string(s.Append(nil)))
		return s, exact
	}

	for range 20_000 {
		a, x := draw()
		b, y := draw()
		nearest, _ := x.Float64()
		if got, ok := a.Float(); ok && got != nearest {
			t.Fatalf("%v is %v, want %v", a, got, nearest)
		}

		places := random.IntN(20)
		if got, ok := a.Divide(b, places); ok {
			divided++
			if want := roundRat(x.Quo(x, y), places, HalfUp).FloatString(places); string(got.Append(nil)) != want {
				t.Fatalf("%v / %v is %v, want %s", a, b, got, want)
			}
		}
	}
	if divided < 5000 {
		t.Errorf("only %d quotients are small", divided)
	}
}
