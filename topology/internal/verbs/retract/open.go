package retract

import (
	"slices"
	"unsafe"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/keyindex"
)

// A group may get a thousand changes between two barriers. If nothing downstream needs each of its
// results, the group stays open in memory, and its result is computed, emitted and stored once, at the
// barrier. No checkpoint has an open group.

// openGroup is a group that has changed since the last barrier.
type openGroup struct {
	// group has the counts and the accumulator. Its field result is always nil.
	group
	// cause is a copy of the last change. The bytes of its key, value and headers are in the field
	// memory.
	cause  record.Record
	memory []byte
	// closed is true once the group is stored again.
	closed bool
}

func (g *openGroup) size() int {
	return int(unsafe.Sizeof(*g)) + cap(g.accumulator) + cap(g.memory) + record.Overhead(0, cap(g.cause.Headers))
}

// update copies the state of the group, and the change that has led to it.
func (g *openGroup) update(state *group, r *record.Record) {
	g.rows, g.final = state.rows, state.final
	g.accumulator = append(g.accumulator[:0], state.accumulator...)

	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	if size > cap(g.memory) {
		g.memory = make([]byte, 0, size+size/4)
	}

	headers := g.cause.Headers[:0]
	g.cause, g.memory = *r, g.memory[:0]
	// The stamp serves only for sorting by time, and no step sorts these results.
	g.cause.Key, g.cause.Value, g.cause.Stamp = g.keep(r.Key), g.keep(r.Value), nil
	for _, h := range r.Headers {
		headers = append(headers, record.Header{Key: g.keep(h.Key), Value: g.keep(h.Value)})
	}
	g.cause.Headers = headers
}

func (g *openGroup) keep(view []byte) []byte {
	if view == nil {
		return nil
	}
	at := len(g.memory)
	g.memory = append(g.memory, view...)
	return g.memory[at:len(g.memory):len(g.memory)]
}

// openGroups has the groups in the order of their first change. A nil *openGroups is valid, and
// never lets a group stay open.
type openGroups struct {
	list  []*openGroup
	index *keyindex.Index
	// Once bytes reaches limit, all groups are stored and emitted. Until the batch ends, each change
	// then closes its group.
	bytes, limit int
	// flushed is the number of groups at the start of the list that the method next has closed.
	flushed int
	// passesFirst is true if the first row of a group is emitted at once, because a join
	// downstream would otherwise lack it until the barrier; see verb.Context.IsDimension.
	passesFirst bool
}

func newOpenGroups(limit int, passesFirst bool) *openGroups {
	all := &openGroups{limit: limit, passesFirst: passesFirst}
	all.index = keyindex.New(func(i int) []byte { return all.list[i].cause.Key })
	return all
}

// find returns the open group of a key, or nil.
func (all *openGroups) find(key []byte) (*openGroup, keyindex.Place) {
	if all == nil {
		return nil, keyindex.Place{}
	}
	i, place := all.index.Find(key)
	if i < 0 || all.list[i].closed {
		return nil, place
	}
	return all.list[i], place
}

// takes reports whether the result of a change may wait for the barrier. g is the open group of its
// key, or nil, and is marked as closed if the answer is no. isFirst is true if the group has had no
// row.
func (all *openGroups) takes(g *openGroup, isFirst bool) bool {
	switch {
	case all == nil:
		return false
	// No group opens while the memory is full, or for a first row that must be emitted at once.
	case g == nil:
		return !all.isFull() && (!isFirst || !all.passesFirst)
	}
	g.closed = all.isFull()
	return !g.closed
}

func (all *openGroups) isFull() bool { return all != nil && all.bytes >= all.limit }

// put notes a change of the group for which find has returned g and place.
func (all *openGroups) put(g *openGroup, place keyindex.Place, state *group, r *record.Record) {
	if g != nil {
		all.bytes -= g.size()
	} else {
		all.index.Set(place, len(all.list))
		g = all.add()
	}
	g.update(state, r)
	all.bytes += g.size()
}

// add appends a group to the list. It reuses the memory of a small one from before the last reset.
func (all *openGroups) add() *openGroup {
	all.list = slices.Grow(all.list, 1)[:len(all.list)+1]
	last := &all.list[len(all.list)-1]
	if *last == nil || (*last).size() > maxReusedBytes {
		*last = new(openGroup)
	}
	(*last).closed = false
	return *last
}

// maxReusedBytes is the greatest size of a group that add reuses. The capacity of a group counts
// against the limit, so the memory of a large one would use it up for a key that may need little.
const maxReusedBytes = 1 << 10

// next closes and returns the next open group. If there is none, it empties the list.
func (all *openGroups) next() *openGroup {
	for ; all.flushed < len(all.list); all.flushed++ {
		if g := all.list[all.flushed]; !g.closed {
			g.closed = true
			return g
		}
	}

	// keyed.Operator.Barrier is repeated until it has nothing to flush, so one barrier can get here
	// twice. The list is empty the second time, and clearing its capacity again would drop the
	// groups that add is meant to reuse.
	if len(all.list) > 0 {
		clear(all.list[len(all.list):cap(all.list)])
		all.list, all.bytes, all.flushed = all.list[:0], 0, 0
		all.index.Reset()
	}
	return nil
}

// IsFull implements keyed.Flusher.
func (h *handler) IsFull() bool { return h.open.isFull() }

// Unflushed implements keyed.Flusher.
func (h *handler) Unflushed() *record.Record {
	if h.open == nil {
		return nil
	}
	g := h.open.next()
	if g == nil {
		return nil
	}
	h.group = g.group
	return &g.cause
}

// Flush implements keyed.Flusher.
func (h *handler) Flush(c *keyed.Call, r *record.Record) error {
	if err := h.emit(c, r); err != nil {
		return err
	}
	return h.save(c)
}
