package queue

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/weirstream/weir/record"
)

// heap is a binary min-heap of items. Its slots have no pointers, so moving them needs no write
// barrier and the garbage collector does not scan them.
type heap struct {
	slots []slot
	arena arena
}

type slot struct {
	time  int64
	group record.KeyGroup
	at    place
}

const slotBytes = 24

func (h *heap) len() int { return len(h.slots) }

// size returns the memory of the items and their slots.
func (h *heap) size() int64 { return h.arena.live + int64(len(h.slots))*slotBytes }

// first returns the first item of a heap that is not empty.
func (h *heap) first() Item {
	s := h.slots[0]
	sort, value := h.arena.get(s.at)
	return Item{Time: s.time, Group: s.group, sort: sort, Value: value}
}

// before orders slots as Item.before orders their items.
func (h *heap) before(a, b slot) bool {
	if a.time != b.time {
		return a.time < b.time
	}
	if a.group != b.group {
		return a.group < b.group
	}
	return h.compareKeys(a, b) < 0
}

func (h *heap) compareKeys(a, b slot) int {
	x, _ := h.arena.get(a.at)
	y, _ := h.arena.get(b.at)
	return bytes.Compare(x, y)
}

// push adds a copy of it.
func (h *heap) push(it Item) {
	if h.arena.sparse() {
		h.compact()
	}
	s := slot{it.Time, it.Group, h.arena.add(it.sort, it.Value)}
	h.slots = append(h.slots, s)
	h.rise(len(h.slots)-1, s)
}

// compact moves the items to new chunks, so that a few old ones do not keep many chunks alive.
func (h *heap) compact() {
	old := h.arena
	h.arena = arena{}
	for i, s := range h.slots {
		h.slots[i].at = h.arena.add(old.get(s.at))
	}
}

// rise puts s at the place i or above it.
func (h *heap) rise(i int, s slot) {
	for parent := (i - 1) / 2; i > 0 && h.before(s, h.slots[parent]); i, parent = parent, (parent-1)/2 {
		h.slots[i] = h.slots[parent]
	}
	h.slots[i] = s
}

// pop moves the gap down to a leaf and lets the last slot rise from there. That slot usually belongs
// near the bottom, so this takes half the comparisons of sifting it down.
func (h *heap) pop() Item {
	top, n := h.slots[0], len(h.slots)-1
	last, gap := h.slots[n], 0
	for child := 1; child < n; gap, child = child, 2*child+1 {
		if child+1 < n && h.before(h.slots[child+1], h.slots[child]) {
			child++
		}
		h.slots[gap] = h.slots[child]
	}
	h.rise(gap, last)
	h.slots = h.slots[:n]
	return h.release(top)
}

func (h *heap) release(s slot) Item {
	sort, value := h.arena.release(s.at)
	return Item{Time: s.time, Group: s.group, sort: sort, Value: value}
}

// take removes the items whose time is at least from. It passes them to f key group by key group,
// each in order, and stops at an error. The slice that f receives is reused.
func (h *heap) take(from int64, f func([]Item) error) error {
	var taken []slot
	slots := h.slots
	h.slots = slots[:0]
	for _, s := range slots {
		if s.time >= from {
			taken = append(taken, s)
			continue
		}
		h.slots = append(h.slots, s)
		h.rise(len(h.slots)-1, s)
	}
	slices.SortFunc(taken, func(a, b slot) int {
		if order := cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.time, b.time)); order != 0 {
			return order
		}
		return h.compareKeys(a, b)
	})
	var items []Item
	for i, s := range taken {
		if items = append(items, h.release(s)); i+1 < len(taken) && taken[i+1].group == s.group {
			continue
		}
		if err := f(items); err != nil {
			return err
		}
		items = items[:0]
	}
	return nil
}

// middle estimates the median of the times in a heap that is not empty.
func (h *heap) middle() int64 {
	var sample [31]int64
	for i := range sample {
		sample[i] = h.slots[i*len(h.slots)/len(sample)].time
	}
	slices.Sort(sample[:])
	return sample[len(sample)/2]
}
