package index

import (
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Loading or compacting an index keeps a core busy for a long time, and HTTP reads would wait
// behind that work. So such loops sleep briefly at intervals, and do so more often while reads are
// arriving.

const (
	// A pacer reads the clock once in clockSteps steps.
	clockSteps = 16
	// A loop runs for minSlice between pauses, or for maxSlice if the instance has served no read meanwhile.
	minSlice, maxSlice = 400 * time.Microsecond, 8 * time.Millisecond
	pause              = 50 * time.Microsecond
)

// pacing is what the pacers of an instance share.
type pacing struct {
	// reads counts the calls of Snapshot.Get and Snapshot.List. pauses counts the pauses of all
	// pacers.
	reads, pauses atomic.Int64
}

// pacer interrupts a long loop for the reads of all views. Go preempts a loop only after 10 ms.
// runtime.Gosched would not help, because the scheduler polls the network only if nothing can run.
type pacer struct {
	shared *pacing
	steps  int
	// reads is the value of shared.reads before the last pause. waited is the duration of that
	// pause, and resumed is the time at which it ended.
	reads   int64
	waited  time.Duration
	resumed time.Time
}

func (p *pacer) step() {
	p.steps++
	if p.steps%clockSteps == 0 {
		p.pauseIfDue()
	}
}

// pauseIfDue sleeps if the loop has used up its time slice. The slice is maxSlice if there has been
// no read since the last pause began. Otherwise it is half as long as that pause, within the bounds
// minSlice and maxSlice.
func (p *pacer) pauseIfDue() {
	now, reads, slice := time.Now(), p.shared.reads.Load(), maxSlice
	if p.resumed.IsZero() {
		p.resumed = now
	}
	if reads != p.reads {
		// A pause lasts long if other goroutines keep the core busy. A longer slice after it keeps
		// them from starving the loop.
		slice = min(max(minSlice, p.waited/2), maxSlice)
	}
	if now.Sub(p.resumed) < slice {
		return
	}

	// If another loop has paused during this sleep, that loop has had the core, and not the reads.
	// So this one sleeps once more.
	own := p.shared.pauses.Add(1)
	time.Sleep(pause)
	if reads != p.reads && p.shared.pauses.Load() != own {
		time.Sleep(pause)
	}
	p.reads, p.waited, p.resumed = reads, time.Since(now), time.Now()
}

// Pace lets waiting reads run. The writer calls it for each step of its own long loops.
func (x *Index) Pace() { x.pacer.step() }

// pacedFile paces the flush or the compaction that writes it.
type pacedFile struct {
	vfs.File
	pacer pacer
}

func (f *pacedFile) Write(p []byte) (int, error) {
	f.pacer.pauseIfDue()
	return f.File.Write(p)
}
