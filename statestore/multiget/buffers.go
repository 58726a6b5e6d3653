package multiget

import "github.com/cockroachdb/pebble/v2/sstable/block"

// idleBuffers keeps the block buffers of finished searches for later ones. A search is the look-up
// of one batch of keys. A sync.Pool would not do, because it drops buffers without releasing them.
// With cgo, Pebble allocates them outside of the Go heap, so they would leak.
type idleBuffers chan *block.BufferPool

// The buffers of at most maxIdle searches are kept, unless they have held a block of more than
// maxIdleBlock stored bytes.
const maxIdle, maxIdleBlock = 8, 16 << 10

func (idle idleBuffers) take() *block.BufferPool {
	select {
	case buffers := <-idle:
		return buffers
	default:
		buffers := new(block.BufferPool)
		buffers.Init(2) // a block as it is stored, and unpacked
		return buffers
	}
}

// put keeps the buffers of a finished search, or frees them. largestBlock is the stored size of the
// largest block that they have held, in bytes.
func (idle idleBuffers) put(buffers *block.BufferPool, largestBlock uint64) {
	if largestBlock <= maxIdleBlock {
		select {
		case idle <- buffers:
			return
		default:
		}
	}
	buffers.Release()
}

// release frees all buffers. No search may run.
func (idle idleBuffers) release() {
	for len(idle) > 0 {
		(<-idle).Release()
	}
}
