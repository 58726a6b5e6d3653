package record

import "sync"

// stampBlock holds stamps that one batch has lent, which means that they are valid only until its
// Reset. The blocks of a batch form a list, newest first. A block fits into 512 bytes.
type stampBlock struct {
	next   *stampBlock
	used   int
	stamps [20]Stamp
}

var stampBlocks = sync.Pool{New: func() any { return new(stampBlock) }}

// LendStamp returns a stamp that is valid until Reset, like the memory of Alloc. The stamp refers to
// origin, which must not change until then. Keep copies the stamp.
//
// Only built-in operators lend stamps, and never to a verb that an application has defined, because
// such a verb might keep the stamp after Reset.
func (b *Batch) LendStamp(due int64, origin []byte) *Stamp {
	block := b.stamps
	if block == nil || block.used == len(block.stamps) {
		block, _ = stampBlocks.Get().(*stampBlock)
		block.next, b.stamps = b.stamps, block
	}
	s := &block.stamps[block.used]
	block.used++
	s.Due, s.Origin = due, viewOf(origin)
	return s
}

// releaseStamps gives the memory of the lent stamps to other batches.
func (b *Batch) releaseStamps() {
	for b.stamps != nil {
		block := b.stamps
		b.stamps = block.next
		*block = stampBlock{}
		stampBlocks.Put(block)
	}
}
