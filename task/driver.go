package task

import (
	"context"
	"slices"
)

// Driver runs a subtask in the caller's goroutine, one turn at a time, in place of Run. With a virtual
// clock in Options.Now, the results depend only on the order of the calls. For that, the sink must
// acknowledge each checkpoint synchronously, by calling Subtask.Written inside Sink.Barrier. And
// because the alignment timeout runs on a real timer, the caller must set one so long that it never
// fires, and call Expire instead.
type Driver struct{ s *Subtask }

// Drive returns the driver of s.
func Drive(s *Subtask) Driver { return Driver{s} }

// Turn does one round of work, stores and reports the checkpoints that it completes, and reports
// whether it did anything.
func (d Driver) Turn(ctx context.Context) (worked bool, err error) {
	worked, err = d.s.turn()
	// After a turn without work, the subtask counts as idle and sends all its open batches. Otherwise
	// it sends only those that have been open for long enough (linger.go).
	worked = flushEdges(d.s.edges, !worked, d.s.opts.Now) || worked
	// Do the work of the snapshot goroutine, as long as one of its channels has any.
	for r := d.s.reporter; err == nil && len(r.handoff)+len(r.urges)+len(r.awoke)+len(r.replayed) > 0; worked = true {
		_, err = r.next(ctx)
	}
	return worked, err
}

// Bound declares that no record will be added to the input; see Options.Bounded.
func (d Driver) Bound() {
	if w := d.s.time; w != nil && w.clock != nil {
		w.clock.Bound()
	}
}

// Publish brings Stats.Sources up to date. Otherwise that happens only as time passes.
func (d Driver) Publish() {
	if clock := d.s.stats.clock; clock != nil {
		clock.Publish()
	}
}

// ContinueIdleness takes over from the subtasks of the previous attempt how long each partition has
// been quiet, and when its records arrived. A restart then changes neither which records are late
// nor which rows a join waits for.
// The previous attempt must have had the same sources, and a checkpoint of all that it has read.
func (d Driver) ContinueIdleness(previous []*Subtask) {
	for _, old := range previous {
		if d.s.stats.clock != nil && old.stats.clock != nil {
			d.s.stats.clock.Continue(old.stats.clock)
		}
	}
}

// Waiting reports whether an asynchronous step has unfinished work, a step is paused, or a gated
// step holds a batch back. The Waker then tells when another turn is useful.
func (d Driver) Waiting() bool {
	return d.s.paused > 0 || d.s.gate.holds() || slices.ContainsFunc(d.s.chains, (*chain).asyncBusy)
}

// AwaitsBarrier reports whether a watermark cannot advance without a further checkpoint. That
// happens if the job reads a topic that it also writes: the topic's watermark waits until the job's
// own results are committed (sourceclock/relay.go).
func (d Driver) AwaitsBarrier() bool {
	return d.s.stats.clock != nil && d.s.stats.clock.AwaitsBarrier()
}

// HoldsErrors reports whether a step has failed on a table's row and has not applied on_error yet.
// It waits for a settled checkpoint, since a later change of the row cancels the error (failing.go).
func (d Driver) HoldsErrors() bool { return holdsErrors(d.s) }

// Expire ends the alignment timeout of the barriers that the subtask has seen.
func (d Driver) Expire() { d.s.commands.expire(d.s.seen) }

// Close ends the goroutines and timers of the subtask.
func (d Driver) Close() {
	closeAsync(d.s.chains)
	for _, cp := range d.s.open {
		cp.stopPatience()
	}
}
