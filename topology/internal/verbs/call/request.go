package call

import (
	"unsafe"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
)

// Each lane of an operator has a backlog of items, which are records and due timers, and one call
// in flight. This file builds a call from the first items. The items of one key form an entry,
// which the service gets together with the key's state.

// entry is one key of a request, with either records or one timer.
type entry struct {
	// first is the first item of the key in the backlog.
	first *item
	// items are the records, and is set by request.complete. Until then, the count records form a
	// linked list (item.next) from first to last.
	items []*item
	last  *item
	count int
	// state is a copy of the key's state.
	state []byte
	// timer is the name of the timer, timerAt its time, and firedAt the time of its results.
	timer            string
	timerAt, firedAt int64
	// tries is how often the service has asked to retry the first event later.
	tries int
	// horizon is the latest time that a further record may have. After it, a timer of the key might
	// fire first.
	horizon int64
	// closed is true if the entry takes no further record.
	closed bool
}

// events returns the number of the entry's events.
func (e *entry) events() int { return max(e.count, 1) }

// timeOf returns the time of the results of event i.
func (e *entry) timeOf(i int) int64 {
	if e.timer != "" {
		return e.firedAt
	}
	return e.items[i].record.Due()
}

// request is a call with the items that it is made of. A lane reuses its memory for each call.
type request struct {
	call    service.Call
	entries []entry
	// scanned is the number of items at the head of the backlog that build has looked at. The items
	// of the request are among them.
	scanned int
	// size estimates the bytes of the call, and count is the number of its events.
	size, count int
	// finished is true if build has met an item that needs no call, such as a wake-up for which no
	// timer is due. The caller must then remove the done items from the backlog.
	finished bool

	// byKey has the index of each key's entry. Its keys are views into items. It is nil for an
	// operator without key, where each item is an entry of its own.
	byKey map[string]int
	// opened is the entry that build passes to handler.open. As a local variable, it would escape to
	// the heap for each key.
	opened entry
	// states, items and events are the memory of the entries and of the call.
	states []byte
	items  []*item
	events []service.Event
}

// eventOverhead is about the size of an event without its value and its headers.
const eventOverhead = 100

// build makes a request of at most size events from the first items of a backlog. The handler may
// finish some of the items without a call.
//
// An item joins the entry of its key, or opens a new one. Items of further keys are skipped once
// the request has l.entries entries. That limit shrinks after failures, to isolate the key that
// causes them.
func (r *request) build(b *backlog, l *limits, size int, h handler) error {
	r.reset()
	for size = min(size, l.events); r.scanned < len(b.items) && r.count < size; r.scanned++ {
		it := b.items[r.scanned]
		//nolint:gosec // byKey is not used once the item is done
		key := unsafe.String(unsafe.SliceData(it.record.Key), len(it.record.Key))
		if i, ok := r.byKey[key]; ok {
			if !r.extend(&r.entries[i], it) {
				break
			}
			continue
		}
		if len(r.entries) == l.entries {
			continue
		}
		r.opened = entry{first: it}
		if err := h.open(&r.opened); err != nil {
			return err
		}
		if it.done {
			r.finished = true
			continue
		}
		if !r.add(&r.opened) {
			break
		}
		if r.byKey != nil {
			r.byKey[key] = len(r.entries) - 1
		}
	}
	return nil
}

func (r *request) reset() {
	clear(r.byKey)
	clear(r.entries)
	clear(r.items)
	clear(r.events)
	clear(r.call.Entries)
	r.entries, r.states, r.items, r.events, r.call.Entries =
		r.entries[:0], r.states[:0], r.items[:0], r.events[:0], r.call.Entries[:0]
	r.scanned, r.size, r.count, r.finished = 0, 0, 0, false
}

// fits counts an event of the given size, unless the call would get too large. The first always fits.
func (r *request) fits(size int) bool {
	size += eventOverhead
	if r.count > 0 && r.size+size > service.MaxCallBytes {
		return false
	}
	r.size, r.count = r.size+size, r.count+1
	return true
}

func sizeOf(it *item) int {
	size := len(it.value)
	for _, h := range it.record.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// add appends an opened entry, and reports whether the call had space for it.
func (r *request) add(e *entry) bool {
	if !r.fits(len(e.first.record.Key) + len(e.state) + sizeOf(e.first)) {
		return false
	}
	if e.state != nil {
		r.states = append(r.states, e.state...)
		e.state = r.states[len(r.states)-len(e.state):]
	}
	if e.closed = e.timer != ""; !e.closed {
		e.last, e.count = e.first, 1
	}
	r.entries = append(r.entries, *e)
	return true
}

// extend adds an item to the entry e of its key. A wake-up, or a record after e.horizon, closes the
// entry instead, because a timer may have to fire first. That item and the later ones of the key
// wait for another call. extend reports false only if the call is full.
func (r *request) extend(e *entry, it *item) bool {
	if e.closed = e.closed || managed.IsWakeup(&it.record) || it.record.Due() > e.horizon; e.closed {
		return true
	}
	if !r.fits(sizeOf(it)) {
		return false
	}
	e.last.next, e.last, e.count = it, it, e.count+1
	return true
}

// complete fills in r.call from the entries that build has chosen, and sets the items of each
// entry.
func (r *request) complete(events *managed.Events) {
	for i := range r.entries {
		e, firstEvent, firstItem := &r.entries[i], len(r.events), len(r.items)
		if e.timer != "" {
			r.events = append(r.events, service.Event{Time: e.timerAt, Due: e.timerAt, Timer: e.timer})
		}
		for it, n := e.first, 0; n < e.count; it, n = it.next, n+1 {
			rec := &it.record
			id := service.ID{Partition: rec.Partition, Offset: rec.Offset}
			id.Topic, id.Suffix = events.Identify(rec)
			r.events = append(r.events, service.Event{
				ID: id, Time: rec.Timestamp, Due: keyed.TimeOf(rec), Value: it.value, Headers: rec.Headers,
			})
			r.items = append(r.items, it)
		}
		r.events[firstEvent].Tries = e.tries
		e.items = r.items[firstItem:]
		r.call.Entries = append(r.call.Entries, service.Entry{
			Key: e.first.record.Key, State: e.state, Events: r.events[firstEvent:],
		})
	}
}
