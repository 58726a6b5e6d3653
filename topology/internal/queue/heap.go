package queue

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/record"
)

// heap is a binary min-heap of items. It moves only small slots without pointers, because moving the
// items themselves would cost a write barrier at each level.
type heap struct {
	slots []slot
	// items are in no order. free lists their unused places.
	items []Item
	free  []int32
}

type slot struct {
	time  int64
	group record.KeyGroup
	item  int32
}

func (h *heap) len() int { return len(h.slots) }

// first returns the first item of a heap that is not empty.
func (h *heap) first() *Item { return &h.items[h.slots[0].item] }

// before orders slots as Item.before orders their items.
func (h *heap) before(a, b slot) bool {
	if a.time != b.time {
		return a.time < b.time
	}
	if a.group != b.group {
		return a.group < b.group
	}
	return bytes.Compare(h.items[a.item].sort, h.items[b.item].sort) < 0
}

func (h *heap) push(it Item) {
	s := slot{time: it.Time, group: it.Group, item: int32(len(h.items))}
	if n := len(h.free); n > 0 {
		s.item, h.free = h.free[n-1], h.free[:n-1]
		h.items[s.item] = it
	} else {
		h.items = append(h.items, it)
	}
	h.slots = append(h.slots, s)
	h.rise(len(h.slots)-1, s)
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
	index, n := h.slots[0].item, len(h.slots)-1
	last, gap := h.slots[n], 0
	for child := 1; child < n; gap, child = child, 2*child+1 {
		if child+1 < n && h.before(h.slots[child+1], h.slots[child]) {
			child++
		}
		h.slots[gap] = h.slots[child]
	}
	h.rise(gap, last)
	it := h.items[index]
	h.slots, h.items[index], h.free = h.slots[:n], Item{}, append(h.free, index)
	return it
}

// take removes the items whose time is at least from, and appends them to dst.
func (h *heap) take(dst []Item, from int64) []Item {
	slots := h.slots
	h.slots = slots[:0]
	for _, s := range slots {
		if s.time >= from {
			dst = append(dst, h.items[s.item])
			h.items[s.item], h.free = Item{}, append(h.free, s.item)
			continue
		}
		h.slots = append(h.slots, s)
		h.rise(len(h.slots)-1, s)
	}
	return dst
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
