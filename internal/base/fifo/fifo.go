// Package fifo is a first-in, first-out queue over one slice. It has no lock. A caller that shares
// a queue between goroutines must guard it.
package fifo

// Queue holds elements in the order of Push. The zero value is an empty queue. Its capacity never
// shrinks, and is up to about four times its peak length.
type Queue[T any] struct {
	items []T
	// head is the index of the first element; those before it were popped and are zero.
	head int
}

// Len returns the number of elements.
func (q *Queue[T]) Len() int { return len(q.items) - q.head }

// Push appends an element.
func (q *Queue[T]) Push(v T) {
	// Compact, so that a queue that is never empty does not grow forever. Moving no more elements
	// than were popped keeps the amortized cost constant.
	if len(q.items) == cap(q.items) && q.head >= q.Len() && q.head > 0 {
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items, q.head = q.items[:n], 0
	}
	q.items = append(q.items, v)
}

// All returns the elements in their order. The slice is the queue's own memory, so the caller may
// modify or reorder the queue's elements through it. It is valid until the next Push or Pop.
func (q *Queue[T]) All() []T { return q.items[q.head:] }

// First returns the first element without removing it. ok is false if the queue is empty.
func (q *Queue[T]) First() (v T, ok bool) {
	if q.head == len(q.items) {
		return v, false
	}
	return q.items[q.head], true
}

// Pop removes and returns the first element. ok is false if the queue is empty.
func (q *Queue[T]) Pop() (v T, ok bool) {
	if q.head == len(q.items) {
		return v, false
	}
	var taken T // zero the slot, so that the garbage collector can free the element
	v, q.items[q.head] = q.items[q.head], taken
	q.head++
	if q.head == len(q.items) {
		q.items, q.head = q.items[:0], 0
	}
	return v, true
}
