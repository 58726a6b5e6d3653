package prefetch

// distance is far enough for memory to arrive while a few records are handled.
const distance = 2 << 10

// Ahead is for a loop that has just passed n bytes of a buffer, and continues with rest. It asks for
// the bytes that have come within a fixed distance, up to the capacity of rest.
func Ahead(rest []byte, n int) {
	if cap(rest) >= distance {
		All(rest[max(distance-n, 0):distance])
	}
}
