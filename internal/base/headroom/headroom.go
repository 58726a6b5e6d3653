// Package headroom keeps work on large values within the memory limit of the Go runtime.
//
// That limit is soft. During a collection, the runtime slows allocating goroutines in proportion to
// the pointers that it must scan, and Weir's heap has few. A subtask that copies rows of several
// megabytes can thus allocate faster than a collection frees.
package headroom

import (
	"runtime/debug"
	"runtime/metrics"
)

const (
	// large is the size from which an allocation costs far more than the check in Await.
	large = 256 << 10
	// leastGarbage is by how many bytes the heap must have grown since the last collection before
	// Await forces another. It keeps a process whose live heap exceeds the limit from collecting
	// all the time.
	leastGarbage = 4 << 20
	// maxScratch is the greatest buffer that Scratch keeps.
	maxScratch = 1 << 20
)

// Await is to be called before an allocation of n bytes. If n is large and would exceed the limit,
// Await runs a garbage collection, and returns when that has finished. Any goroutine may call it.
func Await(n int) {
	if n >= large && isExhausted(uint64(n)) {
		debug.FreeOSMemory()
	}
}

// isExhausted reports whether n more bytes would exceed the memory limit, and a collection could
// help. The memory in use is all that the runtime has mapped, less the heap that is free or
// returned to the operating system. Garbage is estimated as the heap objects beyond those that the
// last collection found live.
func isExhausted(n uint64) bool {
	samples := [...]metrics.Sample{
		{Name: "/gc/gomemlimit:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples[:])
	value := func(i int) uint64 { return samples[i].Value.Uint64() }

	limit, used, objects, live := value(0), value(1)-value(2)-value(3), value(4), value(5)
	return used+n > limit && objects > live+leastGarbage
}

// Scratch returns b for later reuse, or nil if b is large. Each operator of each subtask keeps its
// own scratch buffers, and no memory budget counts them. If all kept the size of their largest
// value, they could together exceed the memory limit.
func Scratch(b []byte) []byte {
	if cap(b) > maxScratch {
		return nil
	}
	return b
}

// Grow returns empty scratch memory with room for n bytes.
func Grow(scratch []byte, n int) []byte {
	if n <= cap(scratch) {
		return scratch[:0]
	}
	return allocate(n)
}

// allocate returns an empty buffer for n bytes. It leaves room to double, as far as that stays
// within maxScratch.
func allocate(n int) []byte {
	Await(n)
	return make([]byte, 0, max(n, min(2*n, maxScratch)))
}
