package retract

import (
	"unsafe"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/keyindex"
)

// A group may get a thousand changes between two barriers. If nothing downstream needs each of its
// results, the group stays open in memory, and its result is computed, emitted and stored once, at the
// barrier. No checkpoint has an open group.

// Once the open groups take fullBytes, further ones are stored and emitted at each change. That bounds the
// work of a barrier. If the open groups still grow to maxOpenBytes, each is closed at its next change.
const fullBytes, maxOpenBytes = 6 << 20, 8 << 20

// openGroup is a group that has changed since the last barrier.
type openGroup struct {
	// group has no result.
	group
	// cause is the last change. Its key and its value are in memory.
	cause  record.Record
	memory []byte
	// several is true if there was an earlier change. stops is true if the error of any of them would
	// have stopped the job.
	several, stops bool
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
	g.cause.Key, g.cause.Value, g.cause.Stamp = g.keep(r.Key), g.keep(r.Value), nil // nothing sorts the result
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

// openGroups has the groups in the order of their first change. A nil value opens none.
type openGroups struct {
	list  []*openGroup
	index *keyindex.Index
	bytes int
	// flushed is the number of groups that the passing barrier has emitted.
	flushed int
	// stops is verb.Context.Merges.
	stops func(source int32) bool
}

func newOpenGroups(stops func(source int32) bool) *openGroups {
	all := &openGroups{stops: stops}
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

// takes reports whether a change may be put off. g is the result of find, and it is closed otherwise.
//
// The first result of a group is never put off. A join would otherwise lack that row until the barrier.
func (all *openGroups) takes(g *openGroup, existed bool) bool {
	if g == nil {
		return all != nil && existed && all.bytes < fullBytes
	}
	g.closed = all.bytes >= maxOpenBytes
	return !g.closed
}

// put notes a change of the group for which find has returned g and place.
func (all *openGroups) put(g *openGroup, place keyindex.Place, state *group, r *record.Record) {
	if g != nil {
		all.bytes -= g.size()
		g.several = true
	} else {
		g = new(openGroup)
		all.index.Set(place, len(all.list))
		all.list = append(all.list, g)
	}
	g.update(state, r)
	g.stops = g.stops || all.stops(r.Source)
	all.bytes += g.size()
}

// Unflushed implements keyed.Flusher.
func (h *handler) Unflushed() *record.Record {
	all := h.open
	if all == nil {
		return nil
	}
	for all.flushed < len(all.list) && all.list[all.flushed].closed {
		all.flushed++
	}
	if all.flushed == len(all.list) {
		clear(all.list)
		all.list, all.bytes, all.flushed = all.list[:0], 0, 0
		all.index.Reset()
		return nil
	}

	g := all.list[all.flushed]
	all.flushed++
	if g.several && g.stops { // the error would advise skipping the last record, which may be valid
		g.cause.Source, g.cause.Partition, g.cause.Offset = -1, -1, -1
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
