package prefetch

// distance is how many bytes ahead of a reader memory is prefetched. It is far enough for the
// memory to arrive while a few records are handled.
const distance = 2 << 10

// Ahead keeps the next distance bytes of a buffer prefetched for a loop that reads it. The loop has
// just consumed n bytes, and continues with rest. Ahead prefetches only the n bytes that have newly
// come within the distance. It does nothing if the capacity of rest is below the distance.
func Ahead(rest []byte, n int) {
	if cap(rest) >= distance {
		All(rest[max(distance-n, 0):distance])
	}
}
