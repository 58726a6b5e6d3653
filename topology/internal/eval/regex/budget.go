package regex

import (
	"runtime"
	"runtime/debug"
	"sync/atomic"
)

// Each call in each subtask has a Cache, and the sizing of a job counts none of them. So all Caches
// of the process have a common limit besides their own.
const (
	// All Caches together take a sixteenth of the memory limit of the Go runtime, and at most
	// maxProcessBytes.
	processDivisor, maxProcessBytes = 16, 256 << 20
	// A Cache with less than ownBytes ignores the common limit. So calls with many patterns cannot
	// take the automaton from a call with one ordinary pattern.
	ownBytes = 32 << 10
)

// processBytes is the sum of budget.used over all Caches that have not been collected.
var processBytes atomic.Int64

// budget counts the estimated memory of the kept patterns of one Cache.
type budget struct {
	// used is atomic because the cleanup of the Cache reads it on another goroutine.
	used         atomic.Int64
	processLimit int64
}

// newBudget returns a budget that gives its memory back once owner has been collected.
func newBudget(owner *Cache) *budget {
	b := &budget{processLimit: min(debug.SetMemoryLimit(-1)/processDivisor, maxProcessBytes)}
	runtime.AddCleanup(owner, (*budget).release, b)
	return b
}

func (b *budget) take(bytes int) {
	b.used.Add(int64(bytes))
	processBytes.Add(int64(bytes))
}

func (b *budget) release() { processBytes.Add(-b.used.Swap(0)) }

// admitsPattern reports whether a further pattern may be kept. Patterns get only half of each limit,
// which leaves room for their automata to grow.
func (b *budget) admitsPattern() bool { return b.isBelow(maxCacheBytes/2, b.processLimit/2) }

// admitsStep reports whether an automaton may grow.
func (b *budget) admitsStep() bool { return b.isBelow(maxCacheBytes, b.processLimit) }

func (b *budget) isBelow(cacheLimit, processLimit int64) bool {
	used := b.used.Load()
	return used < ownBytes || used < cacheLimit && processBytes.Load() < processLimit
}
