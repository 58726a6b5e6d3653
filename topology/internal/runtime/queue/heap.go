package queue

// heap is a binary min-heap of slots. A slot is the small handle of one queued item, whose bytes are
// in an arena. Comparing two slots may need those bytes, so each method takes that arena.
type heap struct{ slots []slot }

func (h *heap) push(a *arena, s slot) {
	h.slots = append(h.slots, s)
	h.rise(a, len(h.slots)-1, s)
}

// rise stores s at the free index i, and sifts it up until its parent is not greater.
func (h *heap) rise(a *arena, i int, s slot) {
	for parent := (i - 1) / 2; i > 0 && a.compare(s, h.slots[parent]) < 0; i, parent = parent, (parent-1)/2 {
		h.slots[i] = h.slots[parent]
	}
	h.slots[i] = s
}

// pop removes and returns the least slot. That leaves a gap at the root, which pop moves down to a
// leaf by promoting the smaller child at each level. It then sifts the last slot up from that leaf.
// That slot usually belongs near the bottom, so this takes half the comparisons of sifting it down.
func (h *heap) pop(a *arena) slot {
	top, n := h.slots[0], len(h.slots)-1
	last, gap := h.slots[n], 0
	for child := 1; child < n; gap, child = child, 2*child+1 {
		if child+1 < n && a.compare(h.slots[child+1], h.slots[child]) < 0 {
			child++
		}
		h.slots[gap] = h.slots[child]
	}
	h.rise(a, gap, last)
	h.slots = h.slots[:n]
	return top
}
