// Package reuse pools the byte buffers of records. Allocating them for each fetch and batch would
// cause five sixths of all garbage. Take hands out a buffer, and GiveBack puts it into the pool.
// Giving back is optional: the garbage collector frees any other buffer, and also those that stay
// unused in the pool.
//
// Any goroutine may use the package. With the race detector or after Spoil, GiveBack overwrites
// each buffer, so that tests detect later reads.
package reuse

import (
	"math/bits"
	"sync"
	"unsafe"

	"github.com/weirstream/weir/internal/base/headroom"
)

// least (64 bytes) and most (16 MiB) are the smallest and the largest size of a pooled buffer.
// There are 1<<stepBits sizes from one power of two to the next, such as 64, 72, 80 ... 120. So at
// most an eighth is wasted, as with Go's allocator.
const (
	leastBits, mostBits = 6, 24
	least, most         = 1 << leastBits, 1 << mostBits
	stepBits            = 3
)

// unused has a pool for each size. The pools hold pointers to the first byte of a buffer, because
// putting a slice into a sync.Pool would allocate.
var unused [(mostBits-leastBits)<<stepBits + 1]sync.Pool

// sizeClass returns the least size that holds n bytes, and the index of its pool. n is between least and most.
func sizeClass(n int) (size, class int) {
	// 1<<shift is the step between the sizes around n, and steps is n in that unit, rounded up.
	shift := bits.Len(uint(n)) - 1 - stepBits //nolint:gosec // not negative
	steps := (n + 1<<shift - 1) >> shift
	// Each power of two has 1<<stepBits pools. steps counts from 1<<stepBits, hence the -1.
	return steps << shift, (shift+stepBits-leastBits-1)<<stepBits + steps
}

// Take returns an uninitialized buffer of n bytes, which the caller owns.
func Take(n int) []byte {
	if n < least || n > most {
		return make([]byte, n)
	}
	size, class := sizeClass(n)
	if first, ok := unused[class].Get().(*byte); ok {
		return unsafe.Slice(first, size)[:n] //nolint:gosec // GiveBack has seen that it has this size
	}
	headroom.Await(size) // collects garbage first if a large buffer would exceed the memory limit
	return make([]byte, n, size)
}

// Clone returns a copy of b in memory from Take.
func Clone(b []byte) []byte { return append(Take(len(b))[:0], b...) }

// spoil is true if GiveBack overwrites buffers.
var spoil = raceDetector

// Spoil makes GiveBack overwrite each buffer. Call it before any buffer is in use.
func Spoil() { spoil = true }

// GiveBack returns a buffer from Take to the pool. Its length may have changed. No reference to any
// part of it may remain in use.
func GiveBack(b []byte) {
	b = b[:cap(b)]
	if spoil {
		for i := range b {
			b[i] = 0xdb
		}
	}
	if len(b) < least || len(b) > most {
		return
	}
	// Take infers the capacity from the pool, so only a buffer of exactly that size may enter it.
	if size, class := sizeClass(len(b)); size == len(b) {
		unused[class].Put(&b[0])
	}
}
