package queue

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/base/prefetch"
	"github.com/weirstream/weir/internal/base/reuse"
)

// chunkBytes is the size of a chunk. A larger item has a chunk of its own.
const chunkBytes = 32 << 10

// maxRetired bounds the chunks that await their reuse. Further ones go to the garbage collector.
const maxRetired = 32

// headerBytes precede each item in a chunk: the lengths of its sort key and its value.
const headerBytes = 8

// place is where an arena keeps an item.
type place struct {
	chunk, offset int32
}

// arena holds the bytes of items in chunks, so that the garbage collector sees one pointer for many
// items. The bytes of a released item stay valid until Queue.Recycle hands its chunk on for reuse.
type arena struct {
	chunks []chunk
	// unused lists the free indexes of chunks. open is the index of the chunk that takes new items.
	unused []int32
	open   int32
	// retired holds up to maxRetired chunks whose items have all left.
	retired [][]byte
	// live counts the bytes of the items that are not released. held counts the bytes of all chunks
	// in use.
	live, held int64
}

type chunk struct {
	bytes []byte
	// items counts the items in the chunk that are not released.
	items int
}

// add stores a copy of an item, given its sort key and its value.
func (a *arena) add(sort, value []byte) place {
	at, b := a.reserve(len(sort), len(value))
	copy(b[copy(b, sort):], value)
	return at
}

// reserve adds an item, and returns the memory for its sort key and its value.
func (a *arena) reserve(sortSize, valueSize int) (place, []byte) {
	size := headerBytes + sortSize + valueSize
	if len(a.chunks) == 0 || size > cap(a.chunks[a.open].bytes)-len(a.chunks[a.open].bytes) {
		a.openChunk(max(size, chunkBytes))
	}
	c := &a.chunks[a.open]
	at := place{a.open, int32(len(c.bytes))}
	c.bytes = c.bytes[:len(c.bytes)+size]
	b := c.bytes[at.offset:]
	binary.LittleEndian.PutUint64(b, uint64(sortSize)|uint64(valueSize)<<32)
	c.items++
	a.live += int64(size)
	return at, b[headerBytes:]
}

// openChunk starts a chunk of at least size bytes for new items. release never drops the open
// chunk, so the previous one is dropped here if all its items have left.
func (a *arena) openChunk(size int) {
	if len(a.chunks) > 0 && a.chunks[a.open].items == 0 {
		a.drop(a.open)
	}
	if n := len(a.unused); n > 0 {
		a.open, a.unused = a.unused[n-1], a.unused[:n-1]
	} else {
		a.open, a.chunks = int32(len(a.chunks)), append(a.chunks, chunk{})
	}
	a.chunks[a.open].bytes = reuse.Take(size)[:0]
	a.held += int64(cap(a.chunks[a.open].bytes))
}

// drop frees the index of a chunk whose items have all left. A chunk of the usual size goes to
// retired, from which Queue.Recycle hands it on for reuse.
func (a *arena) drop(i int32) {
	a.held -= int64(cap(a.chunks[i].bytes))
	if b := a.chunks[i].bytes; cap(b) == chunkBytes && len(a.retired) < maxRetired {
		a.retired = append(a.retired, b)
	}
	a.chunks[i], a.unused = chunk{}, append(a.unused, i)
}

// get returns the sort key and the value of an item, in the memory of its chunk.
func (a *arena) get(at place) (sort, value []byte) {
	b := a.chunks[at.chunk].bytes[at.offset:]
	middle := headerBytes + int(binary.LittleEndian.Uint32(b))
	end := middle + int(binary.LittleEndian.Uint32(b[4:]))
	return b[headerBytes:middle:middle], b[middle:end:end]
}

// prefetch has the processor load the first three cache lines of an item.
func (a *arena) prefetch(at place) {
	b := a.chunks[at.chunk].bytes[at.offset:]
	prefetch.At(&b[0])
	prefetch.At(&b[min(64, len(b)-1)])
	prefetch.At(&b[min(128, len(b)-1)])
}

// release removes an item and returns its bytes.
func (a *arena) release(at place) (sort, value []byte) {
	sort, value = a.get(at)
	a.live -= int64(headerBytes + len(sort) + len(value))
	c := &a.chunks[at.chunk]
	c.items--
	if c.items == 0 && at.chunk != a.open {
		a.drop(at.chunk)
	}
	return sort, value
}

// sparse reports whether the chunks take more than three times the memory of their items. An
// allowance of 32 chunks keeps a small queue from being compacted again and again.
func (a *arena) sparse() bool { return a.held > 3*a.live+32*chunkBytes }
