package index

import "time"

const (
	// A pacer reads the clock once in clockSteps steps.
	clockSteps = 16
	// It pauses after busySlice if the instance has served a read since its last pause, and else after idleSlice.
	busySlice, idleSlice = 500 * time.Microsecond, 8 * time.Millisecond
	pause                = 20 * time.Microsecond
)

// pacer interrupts a long loop for the reads of all views. Go preempts a loop only after 10 ms.
// runtime.Gosched would not help, because the scheduler polls the network only if nothing can run.
type pacer struct {
	memory *Memory
	steps  int
	// reads is Memory.reads before the last pause, and resumed is the end of that pause.
	reads   int64
	resumed time.Time
}

func (p *pacer) step() {
	p.steps++
	if p.steps%clockSteps != 0 {
		return
	}
	slice, reads := idleSlice, p.memory.reads.Load()
	if reads != p.reads {
		slice = busySlice
	}
	if time.Since(p.resumed) >= slice {
		time.Sleep(pause)
		p.reads, p.resumed = reads, time.Now()
	}
}

// Pace lets waiting reads run. The writer calls it for each step of its own long loops.
func (x *Index) Pace() { x.pacer.step() }
