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
				l.succeeded(len(taken), false)
				backlog = rest
			case l.failed(entries, len(taken)):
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

func TestLimitsGrowOnlyAfterQuickCalls(t *testing.T) {
	l := newLimits(500)
	l.failed(1, 500)
	for range 10 {
		l.succeeded(250, true)
	}
	if l.events != 250 {
		t.Fatalf("slow calls have changed the limit to %d", l.events)
	}
	for range 9 {
		l.succeeded(1, false)
	}
	if l != newLimits(500) {
		t.Fatalf("the limits are %+v after quick calls", l)
	}
}

func TestBreakerNeedsASuccessThatStartedAfterItsRefusal(t *testing.T) {
	var b breaker
	var refused uint64
	earlier := b.start()
	if b.start(); b.blame(outageEvents, &refused) {
		t.Fatal("ten events were blamed at once")
	}
	b.handled(earlier) // the old release has answered this call
	if b.start(); b.blame(outageEvents, &refused) {
		t.Fatal("a call from before the refusal counts as proof")
	}
	b.handled(b.start())
	if b.start(); !b.blame(outageEvents, &refused) {
		t.Fatal("the events are not blamed although the service works")
	}
	if b.start(); b.blame(1, &refused) {
		t.Fatal("the proof counts twice")
	}
}
