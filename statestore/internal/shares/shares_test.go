package shares

import (
	"math/rand/v2"
	"testing"
)

func TestSharesStayWithinTheirBounds(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		size := func() int64 { return random.Int64N(1<<random.IntN(36)) * random.Int64N(2) }
		needs := make([]Need, 1+random.IntN(20))
		var total, given, wanted int64
		for i := range needs {
			own := 1<<20 + size()
			needs[i] = Need{
				Own: own, Least: random.Int64N(own + 1), State: size(), Index: size(), Changes: size(),
				Lookups: float64(size()), Whole: random.IntN(2) == 0,
			}
			total += own
			wanted += max(needs[i].Least, needs[i].working(), needs[i].whole())
		}

		for i, s := range Divide(needs) {
			given += s.Bytes
			if n := needs[i]; s.Bytes < n.Least || s.Whole && s.Bytes < n.State || !s.Whole && wanted < total/2 {
				t.Fatalf("seed %d: %+v gets %+v", seed, n, s)
			}
		}
		if given > total || given < total-total/100 {
			t.Fatalf("seed %d: %d of %d bytes are given out", seed, given, total)
		}
	}
}

func TestTheDensestStoresAreWhole(t *testing.T) {
	const mib = 1 << 20
	store := func(state int64, lookups float64) Need {
		return Need{Own: 10 * mib, Least: mib, State: state * mib, Lookups: lookups}
	}
	got := Divide([]Need{store(500, 3000), store(20, 1000), store(20, 900), store(500, 1000), store(0, 0)})
	if !got[1].Whole || got[2].Whole || got[0].Bytes < 2*got[3].Bytes || got[4].Bytes != mib {
		t.Errorf("%+v", got)
	}

	incumbent := store(20, 900)
	incumbent.Whole = true
	got = Divide([]Need{store(500, 3000), store(20, 1000), incumbent, store(500, 1000), store(0, 0)})
	if got[1].Whole || !got[2].Whole {
		t.Errorf("a few more lookups have displaced a store: %+v", got)
	}
}

func TestStoresWithOnlyNewKeysFlushBeforeTheirCacheIsFull(t *testing.T) {
	const mib = 1 << 20
	for lookups, whole := range map[float64]bool{10: false, 100_000: true} {
		store := Need{Own: 100 * mib, Least: mib, State: 70 * mib, Changes: 4 * mib, Lookups: lookups}
		if got := Divide([]Need{store, store}); got[0].Whole != whole || got[1].Whole != whole {
			t.Errorf("with %v lookups: %+v", lookups, got)
		}
	}
}
