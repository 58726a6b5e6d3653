package memtable

import (
	"errors"
	"math/bits"

	"github.com/weirstream/weir/internal/base/headroom"
)

// An arena holds the entries of one shard in byte chunks, so that the garbage collector sees a handful of pointers
// whatever the number of entries. A ref addresses an entry in units of eight bytes: the chunk in the upper bits, the
// place within a chunk of at most maxChunk bytes in the lower. Ref 0 is never handed out. An entry larger than a chunk
// gets a chunk of its own, at its beginning.
const (
	unit       = 8
	minChunk   = 512
	maxChunk   = 256 << 10
	chunkShift = 15 // maxChunk / unit = 1 << chunkShift
	chunkMask  = 1<<chunkShift - 1
	maxChunks  = 1 << (32 - chunkShift)
)

var errArenaFull = errors.New("one key group of a table exceeds 32 GiB in memory: " +
	"use the pebble backend with a smaller state cache")

type arena struct {
	chunks [][]byte
	next   int // bytes used of the last chunk
	size   int // bytes of all chunks
}

// alloc returns n bytes of zeroed memory and their ref; grown reports whether a chunk was added.
func (a *arena) alloc(n int) (ref uint32, b []byte, grown bool, err error) {
	n = roundUp(n)
	if len(a.chunks) == 0 || n > len(a.chunks[len(a.chunks)-1])-a.next {
		if err := a.grow(n); err != nil {
			return 0, nil, false, err
		}
		grown = true
	}
	last := len(a.chunks) - 1
	ref = refTo(last, a.next)
	b = a.chunks[last][a.next : a.next+n : a.next+n]
	a.next += n
	return ref, b, grown, nil
}

// grow adds a chunk with room for an entry of n bytes.
func (a *arena) grow(n int) error {
	if len(a.chunks) == maxChunks {
		return errArenaFull
	}
	// Grow by at most an eighth, and by a power of two, which Go's allocator does not round up.
	size, next := min(max(1<<bits.Len(uint(a.size/16)), minChunk), maxChunk), 0
	if len(a.chunks) == 0 {
		next = unit // keeps ref 0 free
	}
	if next+n > size {
		size = next + n
	}
	// Wait for a garbage collection if a large allocation would exceed the memory limit.
	headroom.Await(size)
	// A very large entry gets a chunk of its own. attach counts that chunk as full, but alloc has
	// yet to take the entry from it, so a.next is reset.
	if size > maxChunk {
		_, err := a.attach(make([]byte, n))
		a.next = 0
		return err
	}
	a.chunks = append(a.chunks, make([]byte, size))
	a.next = next
	a.size += size
	return nil
}

// attach adds a chunk that one entry fills, and returns the ref of that entry.
func (a *arena) attach(chunk []byte) (ref uint32, err error) {
	if len(a.chunks) == maxChunks {
		return 0, errArenaFull
	}
	if len(a.chunks) == 0 { // keeps ref 0 free
		a.chunks = append(a.chunks, nil)
	}
	a.chunks = append(a.chunks, chunk)
	a.next = len(chunk)
	a.size += len(chunk)
	return refTo(len(a.chunks)-1, 0), nil
}

// end returns a lower bound on the ref of the next allocation.
func (a *arena) end() int {
	if len(a.chunks) == 0 {
		return 0
	}
	// The chunk of one large entry exceeds the range of refs that a chunk has, so cap the offset.
	return (len(a.chunks)-1)<<chunkShift + min(a.next/unit, 1<<chunkShift)
}

// used returns the bytes of all chunks, without the free end of the last one.
func (a *arena) used() int {
	if len(a.chunks) == 0 {
		return 0
	}
	return a.size - len(a.chunks[len(a.chunks)-1]) + a.next
}

func (a *arena) entry(ref uint32) entry { return entryAt(a.chunks, ref) }

func entryAt(chunks [][]byte, ref uint32) entry {
	return entry(chunks[ref>>chunkShift][int(ref&chunkMask)*unit:])
}

// refTo returns the ref of the entry at the byte offset at in the chunk with the given index.
func refTo(chunk, at int) uint32 { return uint32(chunk<<chunkShift | at/unit) }

func roundUp(n int) int { return (n + unit - 1) &^ (unit - 1) }
