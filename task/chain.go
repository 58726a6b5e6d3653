package task

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// chain is the runtime of one chain: where its records come from, and what must have capacity
// before it may process them.
type chain struct {
	index   int
	inputs  []input
	aligner *barrier.Aligner
	// steps has the indexes in Subtask.steps of the chain's steps, in the order of the plan.
	steps []int
	// states are those of its keyed steps.
	states []State
	out    []*exchange.Channel
	// sink is nil unless the chain writes to an output.
	sink Sink
	// isFull reports whether the throttled inputs must wait. It is nil if they never do.
	isFull func() bool
	// first is when the barrier being aligned arrived on its first input, or zero outside an
	// alignment. It measures how long the alignment takes.
	first time.Time
	phase phase
	// passing is the checkpoint of the phase passingBarrier, and step is the index in steps of the
	// next step that its barrier has to pass.
	passing *checkpoint
	step    int
	// whole has the outputs of the chain that a database takes in whole checkpoints (whole.go).
	whole []int
	// settles is true if the chain leads to an output that holds all rows or all tombstones until a
	// settled barrier. Each barrier then waits for the due work of the chain.
	settles bool
	// unsettled is true if the next barrier to pass has left unfinished work behind, here or upstream.
	// That barrier does not release what the outputs hold, and goes on marked as unsettled.
	unsettled bool
	// waiting has the outputs for which the next barrier has left a part of a change in the state of a
	// step, here or upstream. raised is the greatest record.Barrier.Raised so far (split_changes.go).
	waiting outputSet
	raised  int64
	// raisedUnknown is true if the next barrier has passed a chain before the barriers of its inputs.
	raisedUnknown bool
	// catchingUp is true within a call that does due work for the passing barrier. Unlike pending
	// output, the results of that work may wait in the replay queue for capacity; see flushing.
	// caughtUp is true once the barrier has stopped waiting for the due work of the step that it passes
	// next. Only then does that step emit its pending output.
	catchingUp, caughtUp bool
	// held has the chain's outputs that hold records until a barrier (held_output.go).
	held heldOutputs
	// ahead is the replay queue, which comes before anything that the inputs deliver. It holds the
	// restored in-flight records, and records whose results found no capacity. Their memory is never
	// reused, because an unaligned barrier shares it with its checkpoint.
	ahead []Restored
	// aheadRecords counts the records in ahead, for other goroutines.
	aheadRecords atomic.Int64
	// scanning is true while the chain processes stored rows that a table sends again for a
	// recomputation. None of them may wait in ahead, because changes of the same rows follow at
	// once, and could overtake them.
	scanning bool
	// final is the final checkpoint, or nil until the subtask has seen its barrier. parked is true
	// once that barrier has stopped waiting for the chain's service (park.go).
	final  *checkpoint
	parked bool
	// ended is true once the final barrier has passed. No transaction takes results after it.
	ended bool
	// async is the operator of the first step, if that is asynchronous.
	async verb.Async
	// skipsReplies is true once the passing barrier has stored the unfinished records of that step,
	// because one of them is overdue (overdue.go).
	skipsReplies bool
	// The job reads the tables of lookups to their current ends in numbered rounds (lookups.go).
	// awaitedRound is the last round that has arrived at the asynchronous step, and awaitedSince is
	// when it did. answeredRound is the last round that may pass the step, because the step has had
	// all its replies.
	awaitedRound, answeredRound int64
	awaitedSince                time.Time
	// retriers are those of its steps, and paused counts the paused ones.
	retriers []*retrier
	paused   int
	// triggered is the last barrier that the subtask has seen, and passed the last one to pass the chain.
	triggered, passed record.CheckpointID
	// rest tells whether the subtask may skip the chain when it advances watermarks.
	rest rest
}

// phase is what a chain is doing. A chain goes through the phases in their order, once for each
// checkpoint. A chain without a sink leaves out awaitingSink.
type phase uint8

const (
	// processing takes records from the replay queue and from the inputs.
	processing phase = iota
	// passingBarrier lets the operators emit their pending output and freezes their state. It can
	// take many turns of the subtask.
	passingBarrier
	// awaitingSink lasts until all chains with a sink have passed the barrier. The sink switches to
	// the next transaction once for all of them.
	awaitingSink
)

// blocker is a reason why a chain may not process records.
type blocker uint8

const (
	notBlocked blocker = iota
	// blockedByBarrier holds in every phase but processing.
	blockedByBarrier
	// blockedByBackpressure means that the sink or an outgoing channel is full.
	blockedByBackpressure
	// blockedByState means that a state waits for an earlier snapshot to be persisted. That cannot
	// deadlock: the snapshot's barrier has passed the chain, so it completes while the chain waits.
	blockedByState
	// blockedByCalls means that the asynchronous step has as many unfinished records as it may have.
	blockedByCalls
	// blockedByRetry means that a step is paused (retry.go). It is checked last, because mayReplay
	// takes it to mean that no other reason holds.
	blockedByRetry
)

// blocked returns why c may not process records now. Every reason to wait belongs here.
func (c *chain) blocked() blocker {
	switch {
	case c.phase != processing:
		return blockedByBarrier
	case !c.hasCapacity():
		return blockedByBackpressure
	case slices.ContainsFunc(c.states, State.Stalls):
		return blockedByState
	case c.asyncFull():
		return blockedByCalls
	case c.awaitsRetry():
		return blockedByRetry
	}
	return notBlocked
}

// ready reports whether c may process records.
func (c *chain) ready() bool { return c.blocked() == notBlocked }

// holdsBack reports whether c must take nothing from input i, even if it is ready.
func (c *chain) holdsBack(i int) bool {
	return c.aligner.Held(i) || c.inputs[i].throttled && c.isFull != nil && c.isFull()
}

// mayReplay reports whether c may pass records that it has taken already, such as those in its
// replay queue, to the given target. Two blockers apply to only some of these records. A paused
// step simply holds its own, but blocks those for earlier steps, which may have many results each.
// A full asynchronous step blocks only the records that would enter it. Those that have passed it
// must go on, because the step cannot emit more results before they have.
func (c *chain) mayReplay(to topology.Target) bool {
	b := c.blocked()
	if b == blockedByCalls {
		return to != c.asyncTarget()
	}
	return b == notBlocked || b == blockedByRetry && !c.pausesAfter(to)
}

// flushing reports whether the records that c now processes are pending output, which its operators
// emit because a barrier is passing. The barrier follows them at once.
func (c *chain) flushing() bool { return c.phase == passingBarrier && !c.catchingUp }

// hasCapacity reports whether c is free of backpressure from its sink and its outgoing channels.
func (c *chain) hasCapacity() bool {
	return (c.sink == nil || !c.sink.Full()) && !slices.ContainsFunc(c.out, (*exchange.Channel).Full)
}

// resultsAhead reports whether the replay queue begins with results for an output. They must go
// first, because other chains may write newer results to the same output.
func (c *chain) resultsAhead() bool {
	return len(c.ahead) > 0 && c.ahead[0].Target.Kind == topology.ToOutput
}

// input is one channel that ends in a chain.
type input struct {
	channel *exchange.Channel
	// edge and from name the channel.
	edge, from int
	targets    []topology.Target
	// throttled is topology.Edge.Throttled.
	throttled bool
	// watermark is the last one that the channel has delivered.
	watermark record.Watermark
}
