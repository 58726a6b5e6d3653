package statestore

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// The windows of all stores of a process (see Pace) add up to firstWindow bytes at the start. No
// window is smaller than leastWindow bytes.
const firstWindow, leastWindow = 4 << 20, 128 << 10

// Pace keeps snapshots small enough for a checkpoint store that takes only so many bytes per
// second. If storing a snapshot took longer than the timeout of its Kafka transaction, the attempt
// would fail. The next attempt would make an equally large snapshot, and fail too.
//
// The window is a second dirty limit of each Store with Pebble, beside Options.DirtyBytes. Like a
// congestion window, it doubles while snapshots of about its size are stored quickly, and shrinks
// after a slow one. The Stores of a process share one Pace, and any goroutine may use it.
type Pace struct {
	target time.Duration
	bytes  atomic.Int64 // the current window of each store
	// mu orders the changes of bytes.
	mu sync.Mutex
}

// NewPace returns a Pace for the given number of stores, whose snapshots should take less than target.
func NewPace(target time.Duration, stores int) *Pace {
	p := &Pace{target: target}
	p.bytes.Store(max(firstWindow/int64(max(stores, 1)), leastWindow))
	return p
}

// window returns the limit of the unpersisted changes of one store. p may be nil.
func (p *Pace) window() int64 {
	if p == nil {
		return math.MaxInt64
	}
	return p.bytes.Load()
}

// observe adjusts the window after a snapshot. The arguments are the window at its freeze, the
// bytes that it has stored (0 after a failure), and how long it took. p may be nil.
//
// After a snapshot that exceeded the target, the window shrinks in proportion. After one that took
// less than half of it, the window may double, but grows to at most four times the stored bytes,
// because a small snapshot says little about the speed of the checkpoint store.
func (p *Pace) observe(window, size int64, took time.Duration) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()

	switch now := p.bytes.Load(); {
	case took > p.target:
		fits := int64(float64(window) * p.target.Seconds() / took.Seconds())
		p.bytes.Store(max(min(now, fits), leastWindow))
	case took < p.target/2:
		p.bytes.Store(max(now, min(4*size, 2*window)))
	}
}
