package call

import (
	"math"
	"time"
)

// A slow service must not let records pile up in the operator. This file estimates from the last
// call how many records the service would finish soon.

const (
	// queueTime sizes the queue of a fast service: as many items may wait as it finishes in this time.
	queueTime = 2 * time.Second
	// leastQueue is the number of items that may always wait.
	leastQueue = 32
)

// queueLimit returns the number of items that may wait in all lanes together. It extrapolates from
// one call, which had the given number of events and lasted for the duration took. size is the most
// events that the throttle allows in a call.
//
// Even with a slow service, each lane may hold the items for two calls of that size: the one in
// flight and the next. With fewer, a lane would lack the items to fill a call, and the size of calls
// could never grow. The throttle keeps a call within half of the timeout, so those two calls still
// finish within the timeout.
func queueLimit(lanes, size, events int, took time.Duration) int {
	quick := events * int(queueTime/max(took, time.Millisecond))
	return max(leastQueue, lanes*max(2*size, quick))
}

// Room returns the number of further records that the service would finish soon. The subtask limits
// by that number how much it reads from its sources. An operator with a builtin function makes no
// calls, and so sets no limit.
func (d *dispatcher) Room() int {
	if d.local == &neverCalled {
		return math.MaxInt32
	}
	return d.queueLimit - d.Waiting()
}
