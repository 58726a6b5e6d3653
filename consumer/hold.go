package consumer

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/internal/base/fifo"
)

// A record of a stream that is looked up in a table must see all changes that the table had when
// the record was written. So the subtask works in rounds. It notes the end offsets of the streams
// (NoteStreams), reads the tables to their present ends (TablesRead), and only then takes the noted
// records (ReleaseNoted). This file holds the fetches of the streams back meanwhile.

// hold keeps the fetches of streams unread until the tables of their lookups are current. A fetch
// passes the hold after it leaves the lane's queue, and before Lane.admit checks whether its
// partition is paused. The fields and the methods in this file belong to the goroutine of the
// subtask, unless they say otherwise.
type hold struct {
	// streams is true for each source whose records wait for tables. It is nil without lookups.
	// Fetchers read it.
	streams atomic.Pointer[[]bool]
	// bytes is the size of the waiting fetches. Lane.bytes does not include it, or waiting records
	// could fill the lane and stop the fetches of the very tables that they wait for. Fetchers read
	// it.
	bytes atomic.Int64
	// lifted is true from ReleaseAll to the next ReleaseNoted.
	lifted bool
	// released has the fetches whose wait is over. Poll takes them before those in the lane's
	// queue.
	released fifo.Queue[*fetched]
}

// heldFetches is the part of a hold for one partition.
type heldFetches struct {
	// waiting has the fetches that are held back, oldest first.
	waiting fifo.Queue[*fetched]
	// noted is the end offset of the partition at the last NoteStreams. allowed is the offset below
	// which records need not wait. ReleaseNoted copies noted to allowed.
	noted, allowed int64
}

// covers reports whether p belongs to a stream whose records wait for tables.
func (h *hold) covers(p *partition) bool {
	streams := h.streams.Load()
	return streams != nil && (*streams)[p.at.Source]
}

// allows reports whether f need not wait: the hold is lifted, f has no records to look up, or all
// its records have been released.
func (h *hold) allows(f *fetched) bool {
	return h.lifted || len(f.batches) == 0 || f.next <= f.partition.held.allowed
}

// HoldStreams turns the hold on. streams marks the sources whose records wait for ReleaseNoted, and
// tables marks those that TablesRead requires to be read to their ends. Both lists have an element
// for each source, and are the same for all lanes.
func (l *Lane) HoldStreams(streams, tables []bool) {
	l.consumer.tables.sources.Store(&tables)
	l.hold.streams.Store(&streams)
}

// HoldsRecords reports whether any fetch is waiting in the hold. Only Poll puts fetches there.
func (l *Lane) HoldsRecords() bool { return l.hold.bytes.Load() > 0 }

// HoldsUnnoted reports whether records are held back that came after the last NoteStreams. They
// need another round.
func (l *Lane) HoldsUnnoted() bool {
	return slices.ContainsFunc(l.partitions(), func(p *partition) bool {
		waiting := p.held.waiting.All()
		return len(waiting) > 0 && waiting[len(waiting)-1].next > p.held.noted
	})
}

// StreamsAhead reports whether released records of streams are queued for Poll. Records of tables
// that are queued after them cannot be polled first, so the subtask does not count this time
// towards the timeout of a round. Fetches of a paused partition and fetches that Poll will only
// hold back do not count, because they delay no table.
func (l *Lane) StreamsAhead() bool {
	return slices.ContainsFunc(l.partitions(), func(p *partition) bool {
		released := l.hold.lifted || p.stats.polled.Load() < p.held.allowed
		queued := p.progress.unpolled.Load() > int64(p.held.waiting.Len())
		return l.hold.covers(p) && !p.flow.paused.Load() && released && queued
	})
}

// NoteStreams notes the records that are known to be in Kafka, including those that are not fetched yet.
func (l *Lane) NoteStreams() {
	for _, p := range l.partitions() {
		p.held.noted = max(p.progress.end.Load(), p.stats.fetched.Load())
		// A rewind (pause.go) lowers the fetch offset, so a waiting fetch may end beyond it.
		if waiting := p.held.waiting.All(); len(waiting) > 0 {
			p.held.noted = max(p.held.noted, slices.MaxFunc(waiting, byEnd).next)
		}
	}
}

func byEnd(a, b *fetched) int { return cmp.Compare(a.next, b.next) }

// ReleaseNoted lets Poll return the records of the last NoteStreams.
func (l *Lane) ReleaseNoted() {
	l.hold.lifted = false
	for _, p := range l.partitions() {
		p.held.allowed = p.held.noted
	}
	l.releaseAllowed()
}

// ReleaseAll lets Poll return all records until the next ReleaseNoted. The subtask calls it when
// the streams have waited too long for the tables.
func (l *Lane) ReleaseAll() {
	l.hold.lifted = true
	l.releaseAllowed()
}

// releaseAllowed moves the fetches that need not wait any longer to hold.released, and counts their
// memory against the lane again. If the hold was full, it wakes the fetchers, which may have
// stopped fetching the streams.
func (l *Lane) releaseAllowed() {
	wasFull := l.full(l.hold.bytes.Load())
	for _, p := range l.partitions() {
		waiting := &p.held.waiting
		for f, ok := waiting.First(); ok && l.hold.allows(f); f, ok = waiting.First() {
			waiting.Pop()
			l.bytes.Add(f.bytes)
			l.hold.bytes.Add(-f.bytes)
			l.hold.released.Push(f)
		}
	}
	if wasFull {
		l.consumer.kickAll()
	}
}

// nextUnheld returns the next fetch that need not wait, or nil. It moves the fetches that must wait
// from the lane's queue into the hold, which frees their room in the lane.
func (l *Lane) nextUnheld() *fetched {
	if f, ok := l.hold.released.Pop(); ok {
		return f
	}

	for l.size.Load() > 0 {
		f := l.pop()
		p := f.partition
		// Even an allowed fetch must not pass earlier fetches of its partition that still wait.
		if !l.hold.covers(p) || p.held.waiting.Len() == 0 && l.hold.allows(f) {
			return f
		}
		p.held.waiting.Push(f)
		l.hold.bytes.Add(f.bytes)
		l.vacate(f.bytes)
	}
	return nil
}

// lacksRoom reports whether backpressure stops the fetches of p. A full lane stops all its
// partitions. A full hold stops only those of streams, because the tables must still be read to end
// the wait. Any goroutine may call it.
func (p *partition) lacksRoom() bool {
	l := p.lane
	return l.Full() || l.full(l.hold.bytes.Load()) && l.hold.covers(p)
}
