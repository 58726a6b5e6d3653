package headroom

import (
	"runtime"
	"runtime/debug"
	"testing"
)

var garbage []byte

func TestOnlyAnAllocationBeyondTheLimitWaitsForACollection(t *testing.T) {
	const limit = 1 << 30
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))
	collects := func(n int) bool {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		Await(n)
		runtime.ReadMemStats(&after)
		return after.NumForcedGC > before.NumForcedGC
	}

	runtime.GC()
	garbage = make([]byte, 2*leastGarbage)
	if collects(len(garbage)) {
		t.Error("an allocation that fits has waited")
	}
	if !collects(limit) {
		t.Error("an allocation beyond the limit has not waited")
	}
	if collects(limit) {
		t.Error("a second collection ran without new garbage")
	}
}

func TestOnlySmallScratchMemoryIsKept(t *testing.T) {
	for n, want := range map[int]bool{1: true, maxScratch: true, maxScratch + 1: false} {
		b := Grow(nil, n)
		if kept := Scratch(b) != nil; kept != want || cap(b) < n {
			t.Errorf("%d bytes: the capacity is %d, and kept is %t", n, cap(b), kept)
		}
	}
}
