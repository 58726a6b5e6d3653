package queue

import (
	"math"
	"math/bits"

	"github.com/weirstream/weir/internal/base/prefetch"
)

const (
	// The wheel reads a time as a number in base 64, with one level for each digit. digitBits is the
	// size of a digit.
	digitBits = 6
	levels    = (64 + digitBits - 1) / digitBits
	// blockSlots makes a block fit into 512 bytes.
	blockSlots = 15
)

// wheel is a hierarchical timing wheel: it sorts slots by time without comparing them to each other.
// A slot is not a part of the wheel, but the small handle of one queued item: it has the item's time
// and the location of its bytes.
//
// The level of a slot is the highest digit in which its time differs from the wheel's position, and
// that digit chooses its bucket. A bucket thus spans 1 ms in level 0, 64 ms in level 1, and so on.
// When the position reaches a bucket, the slots of the bucket move to lower levels. A slot that waits
// for four seconds moves at most twice.
type wheel struct {
	// position is the last time that has left the wheel, converted by the function unsigned.
	position uint64
	// first is the least time in a wheel that is not empty.
	first int64
	count int
	// occupied has a bit for each bucket with slots. The buckets of a level are allocated on first use.
	occupied [levels]uint64
	buckets  [levels]*[1 << digitBits]bucket
	// spare is the list of free blocks.
	spare *block
}

// bucket is a list of slots in their order of arrival.
type bucket struct {
	head, tail *block
	// first is the least time in the bucket.
	first int64
	// used is a copy of tail.used. With it, adding a slot only writes to the block, and does not have
	// to read it first, which would often be a CPU cache miss.
	used int
}

// block is a piece of the list of a bucket. used counts its filled slots.
type block struct {
	next  *block
	used  int
	slots [blockSlots]slot
}

// prefetch asks the processor to load the block into its cache. Slots have 32 bytes and begin at
// offset 16, so every fourth one from index 1 on straddles a new pair of 64-byte cache lines.
// Touching those slots covers the whole block.
func (b *block) prefetch() {
	for i := 1; i < blockSlots; i += 4 {
		prefetch.At(&b.slots[i])
	}
}

// unsigned maps times to unsigned numbers of the same order.
func unsigned(time int64) uint64 { return uint64(time ^ math.MinInt64) }

// reached reports whether the position is at time or beyond.
func (w *wheel) reached(time int64) bool { return unsigned(time) <= w.position }

// add adds a slot whose time is not before the position.
func (w *wheel) add(s slot) {
	w.count++
	if w.count == 1 || s.time < w.first {
		w.first = s.time
	}
	w.place(s)
}

// place appends s to the bucket for its time, as the comment of wheel describes. It changes neither
// w.count nor w.first, so advance can use it to move a slot to a lower level.
func (w *wheel) place(s slot) {
	level := uint(bits.Len64((unsigned(s.time)^w.position)|1)-1) / digitBits
	digit := unsigned(s.time) >> (level * digitBits) % (1 << digitBits)
	if w.buckets[level] == nil {
		w.buckets[level] = new([1 << digitBits]bucket)
	}
	b := &w.buckets[level][digit]
	if b.head == nil {
		b.head = w.newBlock()
		b.tail, b.first = b.head, s.time
		w.occupied[level] |= 1 << digit
	} else if b.used == blockSlots {
		b.tail.next = w.newBlock()
		b.tail, b.used = b.tail.next, 0
	}
	tail := b.tail
	tail.slots[b.used] = s
	b.used++
	tail.used, b.first = b.used, min(b.first, s.time)
}

func (w *wheel) newBlock() *block {
	b := w.spare
	if b == nil {
		return new(block)
	}
	w.spare, b.next, b.used = b.next, nil, 0
	if w.spare != nil {
		w.spare.prefetch()
	}
	return b
}

// firstBucket returns the level and the digit of the earliest bucket with slots. The wheel must not
// be empty.
func (w *wheel) firstBucket() (level, digit int) {
	for w.occupied[level] == 0 {
		level++
	}
	return level, bits.TrailingZeros64(w.occupied[level])
}

// advance removes the slots of the least time from a wheel that is not empty, and appends them to dst.
func (w *wheel) advance(dst []slot) []slot {
	level, digit := w.firstBucket()
	b := w.buckets[level][digit].head
	w.buckets[level][digit], w.position = bucket{}, unsigned(w.first)
	w.occupied[level] &^= 1 << digit
	for b != nil {
		if b.next != nil {
			b.next.prefetch()
		}
		for _, s := range b.slots[:b.used] {
			if s.time == w.first {
				dst = append(dst, s)
				w.count--
			} else {
				w.place(s)
			}
		}
		next := b.next
		b.next, w.spare = w.spare, b
		b = next
	}
	if w.count > 0 {
		level, digit = w.firstBucket()
		w.first = w.buckets[level][digit].first
	}
	return dst
}

// each passes all slots to f, one block at a time. f must not change their times.
func (w *wheel) each(f func([]slot)) {
	for level, occupied := range w.occupied {
		for ; occupied != 0; occupied &= occupied - 1 {
			for b := w.buckets[level][bits.TrailingZeros64(occupied)].head; b != nil; b = b.next {
				f(b.slots[:b.used])
			}
		}
	}
}
