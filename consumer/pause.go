package consumer

import (
	"sync/atomic"

	"github.com/weirstream/weir/record"
)

// A subtask pauses a partition, for example while it is far ahead of the others in event time.
// Records that are already fetched must then leave the lane's queue. Some are set aside, and the
// rest are discarded. In that case the subtask asks the fetcher of the partition, its holder, to go
// back to the first discarded record, which is called a rewind. Rewinds are numbered, and each
// fetch carries the number of the last one. The subtask thus recognizes a fetch from before its
// request, and discards that too.

// flow is the state of pausing for one partition.
type flow struct {
	paused atomic.Bool
	// rewind asks the holder to fetch again from an earlier offset. The holder resets it to nil.
	rewind atomic.Pointer[rewind]
	// holder is the fetcher that got the partition last.
	holder atomic.Pointer[fetcher]
	// rewound is the number of the last rewind that was carried out. It belongs to the holder.
	rewound int
	// requested counts the rewinds that the subtask has asked for, and aside holds the fetches that
	// wait for the end of the pause. Both belong to the subtask.
	requested int
	aside     []*fetched
}

// rewind is the position of the first record that was discarded.
type rewind struct {
	offset int64
	epoch  int32
	// number is flow.requested at the time of the request.
	number int
}

// stopped reports whether the partition must not be fetched.
func (f *flow) stopped() bool { return f.paused.Load() || f.rewind.Load() != nil }

// Pause stops or resumes the fetching and the delivery of a partition. The subtask's goroutine
// calls it while it holds no batch.
//
// Records that are already fetched are set aside, so that they leave the lane's room to the other
// partitions. A lane sets aside at most Options.Prefetch bytes of records. It discards the others,
// and they are fetched again after the pause.
func (l *Lane) Pause(at record.SourcePartition, paused bool) {
	p := l.partition(at)
	if p == nil || p.flow.paused.Swap(paused) == paused {
		return
	}
	if paused {
		l.withdraw(p)
		return
	}
	for _, f := range p.flow.aside {
		// f precedes all discarded records, so it is still valid after a rewind. Give it the current
		// number, or admit would discard it.
		f.rewound = p.flow.requested
		l.asideBytes -= f.bytes
		l.bytes.Add(f.bytes)
		l.resumed.Push(f)
	}
	p.flow.aside = nil
	if holder := p.flow.holder.Load(); holder != nil {
		holder.kick()
	}
	l.consumer.opts.Wake(l.subtask)
}

// withdraw handles the fetches of the newly paused partition p that are not in the lane's queue:
// the one being read, and those in l.resumed. It passes them to admit, which sets them aside or
// discards them. Lane.next does the same for the queued fetches when it reaches them.
func (l *Lane) withdraw(p *partition) {
	if f := l.reading; f != nil && f.partition == p {
		l.reading = nil
		l.admit(f)
	}
	for range l.resumed.Len() {
		if f, _ := l.resumed.Pop(); f.partition == p {
			l.admit(f)
		} else {
			l.resumed.Push(f)
		}
	}
}

// admit reports whether f may be read now. Otherwise it sets f aside or discards it. A fetch of a
// paused partition is set aside if it has no records, or fits within the lane's limit. If it does
// not fit, admit requests a rewind to its first unread record.
func (l *Lane) admit(f *fetched) bool {
	p := f.partition
	switch {
	case f.rewound != p.flow.requested: // f comes after a fetch that was discarded
	case !p.flow.paused.Load():
		return true
	case len(f.batches) == 0 || l.asideBytes+f.bytes <= l.limit:
		p.flow.aside = append(p.flow.aside, f)
		l.asideBytes += f.bytes
		l.vacate(f.bytes)
		return false
	default:
		p.flow.requested++
		p.flow.rewind.Store(&rewind{f.from, f.fromEpoch, p.flow.requested})
	}
	p.progress.unpolled.Add(-1)
	l.free(f)
	return false
}

// applyRewind moves the fetch offset back if the subtask has asked for it. The holder calls it
// between two fetches. The loop repeats if the subtask has requested another rewind meanwhile.
func (p *partition) applyRewind() {
	for to := p.flow.rewind.Load(); to != nil; to = p.flow.rewind.Load() {
		// The rewind goes back to records of another leader epoch. The last check for log truncation
		// does not cover that position, so it must be repeated (truncation.go).
		if to.epoch != p.epoch {
			p.proved = unproved
		}
		p.next, p.epoch, p.rest = to.offset, to.epoch, nil
		p.stats.fetched.Store(p.next)
		p.flow.rewound = to.number
		p.progress.blocked.Store(nil)
		// Lane.CaughtUp ignores caughtUp only while a rewind is pending. So the outdated value must be
		// cleared before the rewind is.
		p.progress.caughtUp.Store(nil)
		p.flow.rewind.CompareAndSwap(to, nil)
	}
}
