package keyed

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
)

// When the watermark advances, thousands of timers and records can become due, and their state may
// be on disk. Reading it one key at a time would be slow. So the operator shows the handler the
// keys of the next items before it takes them from the queue, and the handler prefetches their
// state.

// TimerPrefetcher is a Handler that needs the tag of a timer, and not only its key, to know which
// state the timer will read. The tag of a window's timer, for example, identifies its panes. For the
// items of the queue, the operator calls AheadOfTimers instead of Ahead.
type TimerPrefetcher interface {
	// AheadOfTimers receives a record with Key and Group for each item. Value is the tag of a timer,
	// and nil for any other item. keys is empty scratch memory.
	AheadOfTimers(timers []record.Record, keys *tables.Keys)
}

// lookahead takes due items from a queue, and first shows their keys to the handler.
type lookahead struct {
	// handler and timers are the operator's Handler. Each is nil if the Handler does not implement
	// that interface.
	handler step.Ahead
	timers  TimerPrefetcher
	keys    tables.Keys
	// shadows has a record with the key and the key group of each prepared item.
	shadows []record.Record
	// prepared is the number of items that the queue has sorted for the next calls of pop. Of
	// those, seen counts the ones that the handler has been shown, and taken the ones that have
	// left the queue.
	prepared, seen, taken int
}

// pop removes the first item of q, whose time is before limit.
func (l *lookahead) pop(q *queue.Queue, limit int64) (*queue.Item, error) {
	if l.taken >= l.prepared {
		if err := l.prepare(q, limit); err != nil {
			return nil, err
		}
	}
	if l.taken >= l.seen && l.seen < len(l.shadows) {
		l.seen += l.handler.Ahead(l.shadows[l.seen:])
	}
	l.taken++
	return q.Pop()
}

// prepare lets q sort its next items before limit, and fills l.shadows with their keys if the
// handler prefetches. A TimerPrefetcher is shown all of them at once, with the tag of each timer as
// the value. Any other handler is shown them by pop, in portions: each call of Ahead returns how
// many records it has inspected.
func (l *lookahead) prepare(q *queue.Queue, limit int64) (err error) {
	l.reset()
	l.prepared, err = q.Prepare(limit)
	if err != nil || l.handler == nil && l.timers == nil {
		return err
	}
	l.shadows = slices.Grow(l.shadows, l.prepared)[:l.prepared]
	for i := range l.shadows {
		it, r := q.Upcoming(i), &l.shadows[i]
		key, order := it.Parts()
		r.Key, r.Group = key, it.Group
		if l.timers != nil && len(order) > 0 && order[0] == timerClass {
			r.Value = order[1:]
		}
	}
	if l.timers != nil {
		l.timers.AheadOfTimers(l.shadows, &l.keys)
		l.seen = len(l.shadows)
	}
	return nil
}

// reset forgets the prepared items, whose keys would keep memory of the queue alive.
func (l *lookahead) reset() {
	for i := range l.shadows {
		l.shadows[i].Key, l.shadows[i].Value = nil, nil
	}
	l.shadows, l.prepared, l.seen, l.taken = l.shadows[:0], 0, 0, 0
}
