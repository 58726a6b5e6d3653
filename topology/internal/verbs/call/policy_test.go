package call

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestLimitsIsolateEachPoisonEvent runs the limits against a backlog of keys, in which a negative key
// marks a poison event.
func TestLimitsIsolateEachPoisonEvent(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 29))
		backlog, keys := make([]int, 1+random.IntN(2000)), 1<<random.IntN(10)
		for i := range backlog {
			backlog[i] = 1 + random.IntN(keys)
		}
		backlog[random.IntN(len(backlog))] *= -1
		l, failures, isolated := newLimits(500), 0, 0
		for len(backlog) > 0 {
			taken, rest, entries := take(backlog, &l)
			switch poison := slices.Min(taken) < 0; {
			case !poison:
				l.succeeded(len(taken))
				backlog = rest
			case l.failed(entries, len(taken), fullBlame):
				l, backlog, isolated = newLimits(500), rest, isolated+len(taken)
				fallthrough
			default:
				failures++
			}
		}
		// Nine halvings each for keys and events, and a failure for each doubling in between.
		if isolated != 1 || failures > 2*(9+9)+maxStrikes {
			t.Fatalf("seed %d: %d events were isolated after %d failures", seed, isolated, failures)
		}
	}
}

func take(backlog []int, l *limits) (taken, rest []int, entries int) {
	keys := map[int]bool{}
	for _, e := range backlog {
		if key := max(e, -e); len(taken) < l.events && (keys[key] || len(keys) < l.entries) {
			keys[key], taken = true, append(taken, e)
		} else {
			rest = append(rest, e)
		}
	}
	return taken, rest, len(keys)
}

func TestBreaker(t *testing.T) {
	var b breaker
	for i, c := range []struct {
		tally
		allowed bool
	}{
		{tally{failed: 10}, false},
		{tally{failed: 495, accepted: 5}, false},
		{tally{failed: 15, accepted: 485}, true},
		{tally{failed: 9}, true},
		{tally{}, true}, // only rejections on purpose
		{tally{failed: 1}, false},
		{tally{accepted: 1}, true},
		{tally{failed: 300}, false},
		{tally{failed: 9}, true},
	} {
		if b.allows(c.tally) != c.allowed {
			t.Fatalf("call %d: %+v is allowed: %v", i, c.tally, !c.allowed)
		}
		if c.allowed {
			b.note(c.tally)
		}
	}
}
