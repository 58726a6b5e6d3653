package retry

// holdHeap orders the keys that wait for a retry by the time of their last tried event. The first
// one tells how far the operator's watermark may advance.
type holdHeap []*Key

// Len implements heap.Interface.
func (h *holdHeap) Len() int { return len(*h) }

// Less implements heap.Interface.
func (h *holdHeap) Less(i, j int) bool { return (*h)[i].hold < (*h)[j].hold }

// Swap implements heap.Interface.
func (h *holdHeap) Swap(i, j int) {
	keys := *h
	keys[i], keys[j] = keys[j], keys[i]
	keys[i].index, keys[j].index = i, j
}

// Push implements heap.Interface.
func (h *holdHeap) Push(key any) {
	k, _ := key.(*Key)
	k.index = len(*h)
	*h = append(*h, k)
}

// Pop implements heap.Interface.
func (h *holdHeap) Pop() any {
	last := len(*h) - 1
	k := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return k
}
