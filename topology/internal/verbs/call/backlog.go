package call

import (
	"unsafe"

	"github.com/weirstream/weir/record"
)

// item is a record that waits for its reply, or a wake-up. Its bytes never change, because calls and
// checkpoints read them in other goroutines.
type item struct {
	record record.Record
	// value is the value of the record as the service gets it.
	value []byte
	// hold is the greatest watermark that may leave the operator while the item waits.
	hold int64
	// size is the memory of the item.
	size int
	done bool
	// next is the next item of the same entry in the request that is being built.
	next *item
}

// A wake-up is an item of package keyed's queues that has become due. Its record has the key, the
// time, the tag as the value, and one of these sides, which no input record has.
const (
	timerSide uint8 = 255 - iota
	alarmSide
)

func isWakeup(r *record.Record) bool { return r.Side >= alarmSide }

// backlog holds the items of one lane in their order.
type backlog struct {
	items []*item
	// bytes is the sum of the items' sizes.
	bytes int
	// slab and chunk are the unused memory for further items and their bytes.
	slab  []item
	chunk []byte
}

const slabItems, chunkBytes = 64, 16 << 10

// add appends an item with a copy of r, and returns it.
func (b *backlog) add(r *record.Record, hold int64) *item {
	if len(b.slab) == 0 {
		b.slab = make([]item, slabItems)
	}
	it := &b.slab[0]
	b.slab, b.items = b.slab[1:], append(b.items, it)
	it.record, it.hold, it.size = *r, hold, int(unsafe.Sizeof(*it))+record.Overhead(0, len(r.Headers))
	b.bytes += it.size
	it.record.Key, it.record.Value, it.record.Headers = b.copyFor(it, r.Key), b.copyFor(it, r.Value), nil
	it.value = it.record.Value
	if len(r.Headers) > 0 {
		it.record.Headers = make([]record.Header, len(r.Headers))
		for i, h := range r.Headers {
			it.record.Headers[i] = record.Header{Key: b.copyFor(it, h.Key), Value: b.copyFor(it, h.Value)}
		}
	}
	return it
}

// copyFor returns a copy of view that counts towards the size of it. The copy of nil is nil.
func (b *backlog) copyFor(it *item, view []byte) []byte {
	if view == nil {
		return nil
	}
	n := len(view)
	if n > len(b.chunk) || b.chunk == nil {
		b.chunk = make([]byte, max(n, chunkBytes))
	}
	own := b.chunk[:n:n]
	copy(own, view)
	b.chunk, it.size, b.bytes = b.chunk[n:], it.size+n, b.bytes+n
	return own
}

// sweep removes the items that are done. All of them must be among the first n. It returns the
// number of those n that remain.
func (b *backlog) sweep(n int) (remaining int) {
	kept := n
	for i := n - 1; i >= 0; i-- {
		if it := b.items[i]; it.done {
			b.bytes -= it.size
			*it = item{} // its slab lives as long as the other items in it
		} else {
			kept--
			b.items[kept] = it
		}
	}
	clear(b.items[:kept])
	b.items = b.items[kept:]
	return n - kept
}

// hold returns the least hold of the items.
func (b *backlog) hold() int64 {
	least := record.EndOfTime
	for _, it := range b.items {
		least = min(least, it.hold)
	}
	return least
}
