package call

import (
	"slices"
	"unsafe"

	"github.com/weirstream/weir/record"
)

// item is a record that waits for the service's reply, or a wake-up, which stands for the due
// timers of a key. An item that is done returns to the pool, although emitted results may still
// point into its memory. That memory stays valid until the operator gets the next record or
// watermark, which may take the item from the pool and overwrite it.
type item struct {
	record record.Record
	// value is the value of the record as the service gets it.
	value []byte
	// hold is the greatest watermark that may leave the operator while the item waits.
	hold int64
	// done is true once the item is finished. backlog.sweep then removes it.
	done bool
	// lent is true if the item is a copy of an event that waits in the state, because the service has
	// asked to get an event of its key again later; see retry.go. The state keeps the event, so a
	// checkpoint must not store the item as well.
	lent bool
	// overdue is true if barriers do not wait for the item; see overdue.go.
	overdue bool
	// misses counts the fetches that have found nothing for the item; see misses.go.
	misses int32
	// next is the next item of the same entry in the request that is being built.
	next *item
	// bytes and headers are the memory of record and value.
	bytes   []byte
	headers []record.Header
}

// set makes the item a copy of r. value is what the service gets, or nil for the value of r.
func (it *item) set(r *record.Record, value []byte) {
	size := len(r.Key) + len(r.Value) + len(value) + 1 // the copy of empty bytes must not be nil
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	it.record, it.bytes, it.headers = *r, slices.Grow(it.bytes[:0], size), it.headers[:0]
	it.record.Key, it.record.Value, it.record.Headers = it.keep(r.Key), it.keep(r.Value), nil
	it.value = it.record.Value
	if value != nil {
		it.value = it.keep(value)
	}
	for _, h := range record.PublicHeaders(r.Headers) {
		it.headers = append(it.headers, record.Header{Key: it.keep(h.Key), Value: it.keep(h.Value)})
		it.record.Headers = slices.Clip(it.headers)
	}
}

// keep copies view into the memory of the item, and returns the copy. nil stays nil.
func (it *item) keep(view []byte) []byte {
	if view == nil {
		return nil
	}
	it.bytes = append(it.bytes, view...)
	return slices.Clip(it.bytes[len(it.bytes)-len(view):])
}

// size returns the memory of the item in bytes.
func (it *item) size() int {
	return int(unsafe.Sizeof(*it)) + cap(it.bytes) + record.Overhead(0, cap(it.headers))
}

// pool holds the unused items of an operator. Reusing them spares most garbage collections.
type pool struct{ items []*item }

// The pool keeps only items of up to maxReused bytes, and at most maxPooled of them.
const maxReused, maxPooled = 2 << 10, 8192

func (p *pool) take() *item {
	n := len(p.items)
	if n == 0 {
		return new(item)
	}
	it := p.items[n-1]
	p.items[n-1], p.items = nil, p.items[:n-1]
	return it
}

func (p *pool) give(it *item) {
	it.next = nil
	if it.size() <= maxReused && len(p.items) < maxPooled {
		p.items = append(p.items, it)
	}
}
