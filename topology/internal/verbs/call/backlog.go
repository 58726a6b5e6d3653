package call

import "github.com/weirstream/weir/record"

// backlog holds the records and wake-ups that wait for a call in one lane, in their order.
type backlog struct {
	items []*item
	// bytes is the sum of the items' sizes.
	bytes int
	// overdue counts the items with item.overdue.
	overdue int
	pool    *pool
	// routes, unless it is nil, must learn of each item that leaves.
	routes *routes
}

// add appends an item with a copy of r. The service gets value in place of the value of r, unless
// value is nil. hold is the greatest watermark that may leave the operator while the item waits.
func (b *backlog) add(r *record.Record, value []byte, hold int64) *item {
	it := b.pool.take()
	it.set(r, value)
	it.hold, it.done, it.lent, it.overdue, it.misses = hold, false, false, false, 0
	b.items, b.bytes = append(b.items, it), b.bytes+it.size()
	return it
}

// sweep removes the items that are done. All of them must be among the first n. It returns the
// number of those n that remain.
func (b *backlog) sweep(n int) (remaining int) {
	kept := n
	for i := n - 1; i >= 0; i-- {
		if it := b.items[i]; it.done {
			b.bytes -= it.size()
			if it.overdue {
				b.overdue--
			}
			if b.routes != nil {
				b.routes.remove(it.record.Key)
			}
			b.pool.give(it)
		} else {
			kept--
			b.items[kept] = it
		}
	}
	clear(b.items[:kept])
	b.items = b.items[kept:]
	return n - kept
}

// hold returns the greatest watermark that may leave the operator while these items wait.
func (b *backlog) hold() int64 {
	least := record.EndOfTime
	for _, it := range b.items {
		least = min(least, it.hold)
	}
	return least
}
