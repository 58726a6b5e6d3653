package lsm

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// compactions schedules the compactions of one database. It allows one at a time, and only if one of
// the process's compaction slots is free (type turns). It allows none while compactions are paused.
// Nor does it while the store is opening, because Pebble would compact during Open, which would
// then take seconds to return.
//
// It implements pebble.CompactionScheduler and pebble.CompactionGrantHandle.
type compactions struct {
	// opening and paused are flags of the store (see Config), and may be nil. turns has the
	// compaction slots of the process.
	opening, paused *atomic.Bool
	turns           *turns
	db              pebble.DBForCompaction
	// patient is true if the compactions may be throttled, because that does not slow lookups down;
	// see Flusher.compactionsCanWait.
	patient atomic.Bool
	// since is when the running compaction began, or last checked whether it should sleep.
	since time.Time
	// wake makes the goroutine ask the database for work. stop ends the goroutine, which then closes
	// stopped.
	wake, stop, stopped chan struct{}
	mu                  struct {
		sync.Mutex
		running bool // the database holds a slot
		refused bool // take has failed since it last succeeded
		closed  bool // Unregister was called
	}
}

func newCompactions(opening, paused *atomic.Bool, turns *turns) *compactions {
	return &compactions{
		opening: opening, paused: paused, turns: turns, wake: make(chan struct{}, 1), stop: make(chan struct{}),
		stopped: make(chan struct{}),
	}
}

// Register implements pebble.CompactionScheduler.
func (c *compactions) Register(_ int, db pebble.DBForCompaction) {
	c.db = db
	go c.run()
}

// run is the scheduler's goroutine. Each time it is woken, it takes a slot and offers it to Pebble.
// It gives the slot back if Pebble starts no compaction. Otherwise Pebble calls Done at the end.
func (c *compactions) run() {
	defer close(c.stopped)
	for {
		select {
		case <-c.stop:
			return
		case <-c.wake:
		}
		if !c.take() {
			continue
		}
		if waiting, _ := c.db.GetWaitingCompaction(); !waiting || !c.db.Schedule(c) {
			c.giveBack()
		}
	}
}

// take reports whether a compaction may start. If so, it takes a slot.
func (c *compactions) take() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.running || c.mu.closed || isSet(c.opening) || isSet(c.paused) || !c.turns.take(c) {
		c.mu.refused = true
		return false
	}
	c.mu.running, c.mu.refused = true, false
	return true
}

func isSet(flag *atomic.Bool) bool { return flag != nil && flag.Load() }

// giveBack releases a slot that was not used. If a compaction was refused in the meantime, it wakes
// the goroutine to try again.
func (c *compactions) giveBack() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.running = false
	c.turns.giveBack()
	if c.mu.refused {
		c.poke()
	}
}

// poke makes the goroutine ask the database for work.
func (c *compactions) poke() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Unregister implements pebble.CompactionScheduler.
func (c *compactions) Unregister() {
	close(c.stop)
	<-c.stopped
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.closed = true
}

// abandon stops the goroutine after pebble.Open has failed. Pebble does not call Unregister in that
// case.
func (c *compactions) abandon() {
	if c.db != nil {
		c.Unregister()
	}
}

// TrySchedule implements pebble.CompactionScheduler.
func (c *compactions) TrySchedule() (bool, pebble.CompactionGrantHandle) { return c.take(), c }

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler.
func (c *compactions) UpdateGetAllowedWithoutPermission() { c.poke() }

// Done implements pebble.CompactionGrantHandle.
func (c *compactions) Done() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.running = false
	c.turns.giveBack()
	c.poke()
}

// Started implements pebble.CompactionGrantHandle.
func (c *compactions) Started() { c.since = time.Now() }

// MeasureCPU implements pebble.CompactionGrantHandle.
func (*compactions) MeasureCPU(pebble.CompactionGoroutineKind) {}

// A checkpoint cannot complete until its SSTables are written, and compactions would slow that down.
// So while any store is writing SSTables, a compaction that may be throttled (compactions.patient)
// works for 5 ms (stretch) and then sleeps for 20 ms (rest). It still runs a fifth of the time, so
// it finishes even if SSTables are written continuously.
const stretch, rest = 5 * time.Millisecond, 20 * time.Millisecond

// CumulativeStats implements pebble.CompactionGrantHandle. A compaction calls it every few keys,
// without a lock, so that it can be paced.
func (c *compactions) CumulativeStats(pebble.CompactionGrantHandleStats) {
	if time.Since(c.since) < stretch {
		return
	}
	if c.patient.Load() && c.turns.urgent.Load() > 0 {
		time.Sleep(rest)
	}
	c.since = time.Now()
}

// turns limits how many databases of one process compact at a time. The databases of several
// subtasks tend to compact together, and would leave no CPU for records.
type turns struct {
	// urgent is the number of stores that are writing SSTables.
	urgent atomic.Int32
	mu     struct {
		sync.Mutex
		free    int            // the number of unused slots
		waiting []*compactions // refused since a slot was last released
	}
}

func newTurns(most int) *turns {
	t := new(turns)
	t.mu.free = most
	return t
}

// take gives c a slot, and reports whether one was free. If none was, c is woken when a slot is
// released.
func (t *turns) take(c *compactions) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.free == 0 {
		if !slices.Contains(t.mu.waiting, c) {
			t.mu.waiting = append(t.mu.waiting, c)
		}
		return false
	}
	t.mu.free--
	return true
}

// giveBack releases a slot. It wakes all waiting databases, because the first may no longer have
// anything to compact.
func (t *turns) giveBack() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.free++
	for _, c := range t.mu.waiting {
		c.poke()
	}
	t.mu.waiting = nil
}
