package barrier

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// frame is the memory for one depth of the search. Each successor of a world overwrites the
// previous one, because allocating millions of worlds takes longer than exploring them.
type frame struct {
	steps     []step
	world     world
	processes [2]processFrame
}

// processFrame holds a process and those of its parts that a step changes in place.
type processFrame struct {
	process     process
	recovery    Recovery
	coordinator Coordinator
	aligners    [maxSubtasks]Aligner
	last        [maxSubtasks][maxSubtasks]record.CheckpointID
	slots       [maxSlots]slot
	ready       [maxSlots]int
	flight      [maxSlots]flight
}

// copyOf returns a copy of w that is valid until the next call.
func (f *frame) copyOf(w *world) *world {
	f.world = *w
	for i, p := range w.processes {
		if p != nil {
			f.world.processes[i] = f.processes[i].copyOf(p)
		}
	}
	return &f.world
}

func (f *processFrame) copyOf(p *process) *process {
	f.process = *p
	if p.recovery.core != nil {
		f.recovery = *p.recovery.core
		f.process.recovery.core = &f.recovery
	}
	if p.coordinator != nil {
		f.process.coordinator = f.copyOfCoordinator(p.coordinator)
	}
	for i := range p.subs {
		if a := p.subs[i].aligner; a != nil {
			f.aligners[i] = *a
			f.aligners[i].last = append(f.last[i][:0], a.last...)
			f.process.subs[i].aligner = &f.aligners[i]
		}
	}
	return &f.process
}

func (f *processFrame) copyOfCoordinator(c *Coordinator) *Coordinator {
	d := &f.coordinator
	*d = *c
	d.slots = append(f.slots[:0], c.slots...)
	d.ready = append(f.ready[:0], c.ready...)
	d.flight = append(f.flight[:0], c.flight...)
	for i := range d.flight {
		d.flight[i].acked = slices.Clone(d.flight[i].acked)
	}
	return d
}
