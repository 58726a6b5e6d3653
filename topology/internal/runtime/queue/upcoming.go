package queue

// This file lets an operator see the next items before it pops them, so that it can prefetch the
// state of their keys. sorter.go explains the wheel and the run.

// One call of Prepare sorts about preparedItems items, and loads about preparedBytes from the state.
const preparedItems, preparedBytes = 1024, 1 << 20

// Prepare sorts the next items whose time is before limit, which makes Pop cheaper. It returns the
// number of items that Upcoming can show. Upcoming shows only the items in the run, so the number
// may be zero although an item is due, for example one in the sorter's heap.
func (q *Queue) Prepare(limit int64) (int, error) {
	m := &q.memory
	for most := min(m.size()+preparedBytes, q.limit); q.Next() < limit; {
		// A leaf is loaded before the wheel reaches its time, so that its items join the run.
		if end := min(limit, q.heads.next()); m.next() < end {
			m.extend(end-1, preparedItems)
		}
		// Load no further leaf if enough items are sorted, no stored item is before limit, or this
		// call has used up its memory.
		if m.sorted() >= preparedItems || q.heads.next() >= limit || m.size() >= most {
			m.extend(min(limit-1, q.heads.next()), preparedItems)
			break
		}
		if err := q.loadLeaf(); err != nil {
			return 0, err
		}
	}
	return min(len(m.run)-m.read, preparedItems), nil
}

// Upcoming returns item i of those that the last Prepare has counted. The queue must not have
// changed since that call. The items are in order, but Pop may return others between them, such as
// those in the sorter's heap. The pointer is valid until the next call.
func (q *Queue) Upcoming(i int) *Item {
	q.memory.view(&q.peeked, q.memory.run[q.memory.read+i])
	return &q.peeked
}
