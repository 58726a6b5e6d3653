package sourceclock

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
)

// A partition of a topic that the job itself writes mixes the results of several input partitions,
// which may be far apart during a backlog. A row from a fast input would then raise the watermark,
// and make the results of a slow input late. So this file holds the watermarks of such a topic back.
// When the job reads a row of the topic, its input may still have unprocessed records. The row
// raises the watermark only once the results of all those records have been read from the topic too.
//
// The subtasks work in rounds. Each step of a round begins when all have finished the one before:
//
//  1. Note the watermarks that the partitions of the topic would have.
//  2. Read the sources of its writers to their ends.
//  3. Let a barrier push the results into Kafka. Steps 2 and 3 repeat for each topic in between.
//  4. Read the topic to its high watermark, which needs the commit, and apply the noted watermarks.
//
// No round is stored. After a restart, the first one notes the same watermarks again.

// relay runs the rounds for one source.
type relay struct {
	// stages lists the sources that a round reads to their ends, upstream first. Each entry is called a
	// stage, and feeds the topics of the next one. The last stage is the relay's own source.
	stages [][]*source
	// held has the partitions of the source in this subtask.
	held []*partition
	// done counts the steps that this subtask has finished, over all rounds. triggered is the newest
	// barrier that it had seen when it finished the last of them.
	done      int64
	triggered record.CheckpointID
	// began is when the current step has begun, and zero while another subtask is behind.
	began time.Time
	// unread has the partitions for which the current step waits.
	unread []awaitedEnd
	// after is the newest barrier that any subtask had seen when it finished the previous step. Only a
	// later barrier is sure to follow all records of that step.
	after record.CheckpointID
}

// hold is the part of a partition that serves a relay. Both times may be record.NoTime.
type hold struct {
	// proposed is the watermark that the partition would have, and noted is the value of proposed
	// at the start of the current round.
	proposed, noted int64
}

// Barriers tells how far the checkpoints of a subtask have got.
type Barriers struct {
	// Triggered is the last barrier that has entered at the sources.
	Triggered record.CheckpointID
	// Flushed is the last one before which all results are in Kafka, committed or not.
	Flushed record.CheckpointID
}

// findRelays adds a relay for each stream that the job writes itself, if its times matter.
func (c *Clock) findRelays() {
	for i := range c.sources {
		s := &c.sources[i]
		// The times matter if a step with a TTL uses the front, or a step waits for the watermark.
		matters := s.backlogGroup != nil || s.timed() && s.group.buffers
		if s.writers == nil || s.table || !matters {
			continue
		}

		s.relay = new(relay)
		for stage := []*source{s}; stage != nil; stage = c.writersOf(stage) { // the compiler refuses cycles
			s.relay.stages = append(s.relay.stages, stage)
		}
		slices.Reverse(s.relay.stages)
		c.relays = append(c.relays, s.relay)
	}
}

// writersOf returns the sources from whose records the job writes the topics of the given sources.
func (c *Clock) writersOf(readers []*source) (writers []*source) {
	for i := range c.sources {
		name := subscription.SourceOf(c.sources[i].name)
		if slices.ContainsFunc(readers, func(r *source) bool { return slices.Contains(r.writers, name) }) {
			writers = append(writers, &c.sources[i])
		}
	}
	return writers
}

// add makes r hold the watermark of p.
func (r *relay) add(p *partition) {
	r.held = append(r.held, p)
	// Without event time, a checkpoint stores only the greatest timestamp, and not the watermark that
	// the rounds had released. The watermark therefore starts again from nothing.
	if p.source.estimated() {
		p.clock.Watermark = record.NoTime
	}
	p.hold = &hold{proposed: p.clock.Watermark, noted: record.NoTime}
	if p.clock.Greatest != record.NoTime {
		p.raise(p.clock.Greatest - p.source.disorder) // p.hold is set, so this only raises hold.proposed
	}
}

// HasRelays reports whether Relay must be called before each Update.
func (c *Clock) HasRelays() bool { return len(c.relays) > 0 }

// Relay advances the watermarks of the topics that the job writes itself. It reports whether it has
// finished a step. others is as for Update.
func (c *Clock) Relay(others []*record.Watermark, b Barriers) (moved bool) {
	for i, r := range c.relays {
		// In the list of leads, those of the relays follow those of the groups and readers (leads.go).
		slowest, furthest, triggered := r.survey(others, len(c.groups)+len(c.readers)+i)
		// Another subtask has yet to finish the previous step.
		if slowest < r.done {
			continue
		}

		if r.began.IsZero() {
			r.begin(c, triggered)
		}
		if r.work(c.opts.Input, b, furthest > r.done) {
			r.done++
			r.triggered, r.began = b.Triggered, time.Time{}
			moved = true
		}
	}
	return moved
}

// AwaitsBarrier reports whether a watermark needs a further checkpoint to advance.
func (c *Clock) AwaitsBarrier() bool { return slices.ContainsFunc(c.relays, (*relay).flushes) }

// asLead packs done and triggered into a lead, for the other subtasks. leads.go gives its position in
// the list that they exchange.
func (r *relay) asLead() record.Lead {
	return packLead(r.done, int64(r.triggered), record.NoTime)
}

// survey returns the least and the greatest number of steps that any subtask has finished, and the
// newest barrier that any had seen when it finished its last step. index is that of the relay's
// lead.
func (r *relay) survey(others []*record.Watermark, index int) (slowest, furthest int64, last record.CheckpointID) {
	slowest, furthest, last = r.done, r.done, r.triggered
	for _, w := range others {
		var lead record.Lead
		if w.Leads != nil && index < len(*w.Leads) {
			lead = (*w.Leads)[index]
		}
		done, triggered, _ := unpackLead(lead)
		slowest, furthest = min(slowest, done), max(furthest, done)
		last = max(last, record.CheckpointID(triggered))
	}
	return slowest, furthest, last
}

// step returns the place in the current round. Unlike the list at the top of the file, it counts from
// 0, and includes the repetitions. Step 0 notes the watermarks. Each odd step reads one stage to its
// end, and each other step waits for a barrier to push the results into Kafka.
func (r *relay) step() int { return int(r.done % int64(2*len(r.stages))) }

// flushes reports whether the current step has begun, and waits for a barrier.
func (r *relay) flushes() bool { return !r.began.IsZero() && r.step() > 0 && r.step()%2 == 0 }

// begin starts the current step. triggered is the newest barrier that any subtask had seen when it
// finished the previous step. A step that reads a stage also lists the partitions to wait for.
func (r *relay) begin(c *Clock, triggered record.CheckpointID) {
	r.began, r.after = c.opts.Now(), triggered
	if r.step()%2 == 0 {
		return
	}

	for _, p := range c.partitions {
		if slices.Contains(r.stages[r.step()/2], p.source) {
			end, _ := c.opts.Input.End(p.at)
			r.unread = append(r.unread, awaitedEnd{partition: p, offset: end})
		}
	}
}

// work continues the current step, and reports whether it is finished. joins is true if another
// subtask has finished that step. This one then takes part in the round even if it has no watermark
// to raise.
func (r *relay) work(in Input, b Barriers, joins bool) bool {
	switch {
	case r.step() == 0:
		return r.note() || joins
	case r.flushes():
		return b.Flushed > r.after
	}

	unread := r.unread[:0]
	for _, end := range r.unread {
		if !end.isReached(in, r.began) {
			unread = append(unread, end)
		} else if p := end.partition; p.source.relay == r {
			p.clock.Watermark = max(p.clock.Watermark, p.hold.noted)
		}
	}
	r.unread = unread
	return len(unread) == 0
}

// note notes the watermarks that the held partitions would have, as the first step of a round. It
// reports whether the round would raise any of them.
func (r *relay) note() (rises bool) {
	for _, p := range r.held {
		p.hold.noted = p.hold.proposed
		rises = rises || p.hold.noted > p.watermark()
	}
	return rises
}

// awaitedEnd is the end of a partition at the beginning of a step.
type awaitedEnd struct {
	partition *partition
	// offset is the end that the consumer knew, which may have been old. fresh is true once the
	// consumer has learned a later one.
	offset int64
	fresh  bool
}

// isReached reports whether all records that the partition had at the time since have been read.
// That is so if a fetch from then or later has found the partition at its end. A busy partition may
// never be found there, so it is also enough to reach an end offset that the consumer has learned
// after the step began. That shortcut does not apply to a topic that the job writes.
func (e *awaitedEnd) isReached(in Input, since time.Time) bool {
	p := e.partition
	if !in.CaughtUp(p.at).Before(since) {
		return true
	}
	// End is the last stable offset, so it lies before the results in the job's open transaction.
	if p.source.writers != nil {
		return false
	}

	if end, known := in.End(p.at); known && !e.fresh && end > e.offset {
		e.offset, e.fresh = end, true
	}
	return e.fresh && p.offset >= e.offset
}
