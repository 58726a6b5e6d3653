package task

import (
	"slices"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// This file takes a barrier through the chains of a subtask, and collects the subtask's part of the
// checkpoint on the way. overtake.go has what unaligned barriers add. The snapshot goroutine, in
// reporter.go, stores the result.

// checkpoint holds this subtask's part of a checkpoint in progress.
type checkpoint struct {
	id        record.CheckpointID
	barrier   record.Barrier
	positions []record.Position
	idleness  []Idleness
	unsorted  []Unsorted
	snapshots []frozen
	// durable is closed once the state is persisted. It is nil unless Options.Synchronous is set.
	durable chan struct{}
	// idle is true if the subtask has read no record between the previous barrier and this one.
	// While all subtasks report that, the coordinator can skip checkpoints.
	idle bool
	// settled is true if no work at all is left, and results counts the records written up to the
	// barrier. They become Report.Settled and Report.Results.
	settled bool
	results int64
	// left is the number of chains that the barrier has yet to pass.
	left int
	// froze is how long processing paused to freeze state.
	froze time.Duration
	// aligned is the longest alignment time of any chain.
	aligned time.Duration
	// hurried forces the barrier through, even if there is no capacity for the operators' pending
	// output.
	hurried bool
	// overtaking is set once the barrier has passed unaligned. overtaken holds the in-flight
	// records.
	overtaking bool
	overtaken  []Overtaken
	// held counts the elements of overtaken that wait for a later barrier.
	held int
	// blocks has the rows that outputs hold on disk, oldest first (row_log.go).
	blocks []heldBlock
	// leavesResults is true if the barrier has passed a step whose results were due or being computed.
	// Such a barrier normally does not raise the watermark of a topic that the job reads back
	// (flushes.go).
	leavesResults bool
	// patience is the timer of the alignment timeout, or nil if there is none.
	patience *time.Timer
	// patient is true if the coordinator has asked for a settled barrier (record.Barrier.Settle).
	// If that barrier still leaves rows in a netted output, the output counts a notice.
	// settlesAll is true if the barrier waits for the due work of every chain (settle.go).
	patient, settlesAll bool
	// settleBy is when the barrier stops waiting for due work.
	settleBy time.Time
	// overdraft limits the wait for due work while a state is at its dirty limit (settle.go).
	overdraft overdraft
	// unfinished is the work that the barrier has left in the steps (delays.go).
	unfinished unfinished
	// asksToSettle is true if rows or errors wait for a settled barrier. serviceDown is true if
	// calls wait for an unavailable service, and needsInput if an error waits for the rest of a change.
	// They go into the Report.
	asksToSettle, serviceDown, needsInput bool
	// unsettledTopics becomes Report.Unsettled.
	unsettledTopics []string
	// parkAt is when a final barrier stops waiting for services, or zero for never.
	parkAt time.Time
}

// frozen is the state of one operator at a barrier.
type frozen struct {
	operator string
	snapshot Snapshot
	// backfilling is true for a table whose new readers still lack some of its stored rows. It
	// becomes record.StateHandle.Backfilling.
	backfilling bool
}

// pass takes barrier b through chain c: it does due work, emits pending output, freezes state and
// forwards the barrier. Under backpressure the chain continues in later turns, and takes no records until it is
// done. Chain 0 never has pending output, because stateful operators are downstream of an edge.
func (s *Subtask) pass(c *chain, b record.Barrier) error {
	cp := s.checkpointOf(b)
	if !c.first.IsZero() {
		cp.aligned = max(cp.aligned, time.Since(c.first))
		c.first = time.Time{}
	}
	c.phase, c.passing, c.step = passingBarrier, cp, 0
	return s.proceed(c)
}

// passOn resumes the barrier that is passing c, once c has capacity. Records in the replay queue
// precede the barrier, so they go first. The barrier also waits for the replies of a service, and
// for a write stall that holds up due work.
func (s *Subtask) passOn(c *chain) (worked bool, err error) {
	skipOverdue(s, c)
	switch {
	case !c.hasCapacity():
		return false, nil
	case len(c.ahead) > 0:
		return true, replayAtBarrier(s, c)
	case c.awaitsReplies():
		return false, nil
	case awaitsStore(s, c): // never true if s.time is nil, because there is no due work then
		s.time.wakeAt(c.passing.settleBy)
		return false, nil
	}
	return true, s.proceed(c)
}

// proceed does the work of pass until it is complete or has to wait. Each step first does the due
// work that the barrier waits for, and then emits its pending output. The barrier waits for the
// replies of a service, for the replay queue and for capacity, unless it is forced through
// (checkpoint.hurried).
func (s *Subtask) proceed(c *chain) (err error) {
	cp := c.passing
	for c.step < len(c.steps) {
		// A forced barrier does not wait for the replay queue: its checkpoint has a copy of that.
		if c.awaitsReplies() || len(c.ahead) > 0 && !cp.hurried {
			return nil
		}
		if !c.caughtUp {
			c.caughtUp, err = catchUp(s, c, c.steps[c.step])
			if err != nil || !c.caughtUp {
				return err
			}
			continue
		}

		more, err := s.passStep(c, c.steps[c.step])
		if err != nil {
			return err
		}
		if !more {
			c.step++
			c.caughtUp = false
		} else if !cp.hurried && !c.hasCapacity() {
			return nil
		}
	}
	return s.forward(c)
}

// forward sends on the barrier that has passed all steps of c. Before that, the outputs that hold
// rows or tombstones write or store them, and the checkpoint notes whether c has unfinished work.
// After the last chain, the checkpoint can go to the snapshot goroutine.
func (s *Subtask) forward(c *chain) error {
	cp := c.passing
	if err := catchUpEdges(s, c); err != nil {
		return err
	}
	// These outputs write before the barrier is sent on. A topic may refuse one of their rows, and
	// the dead letter of that row must precede the barrier.
	if done, err := passHeld(s, c); err != nil || !done {
		return err
	}
	passWhole(s, c, cp)

	// cp.settled tells whether a finite job or a repair is done (finite.go). cp.leavesResults tells
	// whether results of earlier records are still to come (flushes.go).
	cp.settled = cp.settled && c.settled(s.steps) && s.time.appliedAtCut(c)
	cp.leavesResults = cp.leavesResults || c.asyncBusy() || c.paused > 0 || s.time.behind()
	cp.serviceDown = cp.serviceDown || awaitsOutage(s, c)
	b := cp.barrier
	b.Unsettled, b.Waiting, b.Raised = c.unsettled, string(c.waiting), c.raisedBound()
	c.unsettled, c.waiting, c.raisedUnknown, c.skipsReplies = false, "", false, false
	c.phase, c.passing, c.passed, c.ended = processing, nil, b.Checkpoint, b.Final
	for _, ch := range c.out {
		ch.Send(exchange.Message{Barrier: b})
	}
	if c.sink != nil {
		if err := s.passSink(c, cp); err != nil {
			return err
		}
	}
	cp.left--
	if cp.left == 0 {
		s.handOver()
	}
	return nil
}

// handOver sends the complete checkpoints to the snapshot goroutine, in order.
func (s *Subtask) handOver() {
	for len(s.open) > 0 && s.open[0].left == 0 && s.gathered(s.open[0]) {
		cp := s.open[0]
		s.open = slices.Delete(s.open, 0, 1)
		cp.stopPatience()
		s.yielding.passed(cp.id)
		if s.time != nil {
			s.time.flushes.note(cp)
		}
		if s.opts.Synchronous {
			cp.durable = make(chan struct{})
		}
		select { // blocks only if the coordinator has more checkpoints in flight than Options.InFlight
		case s.reporter.handoff <- cp:
		case <-s.ended:
			return
		}
		if cp.durable == nil {
			continue
		}
		// The subtask is about to block, so it sends all open batches, as it does when idle (true).
		// Otherwise other subtasks would have to wait for those records.
		flushEdges(s.edges, true, s.opts.Now)
		select { // all chains are past the barrier; sending to other subtasks and to Kafka continues
		case <-cp.durable:
		case <-s.ended:
		}
	}
}

// checkpointOf returns the entry of b's checkpoint. The first call creates it and records the
// source positions.
func (s *Subtask) checkpointOf(b record.Barrier) *checkpoint {
	for _, cp := range s.open {
		if cp.id == b.Checkpoint {
			return cp
		}
	}
	cp := &checkpoint{id: b.Checkpoint, barrier: b, left: len(s.chains), settled: s.opts.Finite || s.opts.Cut != nil}
	// Settle is set only in the coordinator's trigger. cp.patient remembers it, and it is cleared
	// in the barrier that the chains send through the channels.
	cp.patient, cp.barrier.Settle = b.Settle, false
	cp.settlesAll = settlesAllChains(s, b)
	cp.settleBy = s.opts.Now().Add(s.opts.SettleTimeout)
	for at, p := range s.positions {
		p.Clock = (record.Clock{})
		if s.stats.clock != nil {
			p.Clock = s.stats.clock.Stored(at)
		}
		cp.positions = append(cp.positions, p)
	}
	if s.stats.clock != nil {
		cp.unsorted = s.stats.clock.TakeUnsorted()
	}
	if b.Final {
		limitStop(s, cp)
	}
	if b.Final && s.stats.clock != nil {
		cp.idleness = s.stats.clock.Suspend(s.positions)
	}
	s.open = append(s.open, cp)
	return cp
}

// passStep makes step i emit some or all of its pending output and of what its merger holds, and
// reports whether more remains. If none does, the barrier passes the step. The checkpoint gets the
// records that wait for a retry and the frozen state, and the held errors are applied or stored
// (failing.go).
func (s *Subtask) passStep(c *chain, i int) (more bool, err error) {
	st, cp := &s.steps[i], c.passing
	noteWaiting(s, c, i)
	err = s.steps[i].call(func(op verb.Operator) (err error) {
		more, err = op.Barrier(cp.id, &st.owed)
		return err
	})
	if err != nil {
		return false, err
	}
	if err := s.passOwed(i, s.emit); err != nil || more {
		return more, err
	}
	if more, err := s.releaseMerged(i, cp.id); err != nil || more {
		return more, err
	}

	st.retrier.store(cp)
	c.unsettled = c.unsettled || st.retrier.Paused()
	cp.unfinished.noteState(cp.id, i, st)
	if st.state != nil {
		begin := time.Now()
		cp.snapshots = append(cp.snapshots, frozen{s.opts.Plan.Steps[i].Name, st.state.Freeze(cp.id), st.scan != nil})
		cp.froze += time.Since(begin)
	}
	return false, passFailing(s, c, i)
}

// passOwed calls the function pass with the results that step i has made at a barrier, if there are
// any. The steps downstream may have had this step's watermark already, and must not get a record
// that is due before it. So an earlier due time of a result is first raised to that watermark.
func (s *Subtask) passOwed(i int, pass func(int, *record.Batch) error) error {
	st := &s.steps[i]
	if len(st.owed.Records) == 0 {
		return nil
	}

	// The results of a step that merges (merge.go) keep their due times, because no step downstream
	// sorts them.
	if s.opts.Plan.Steps[i].EventTime && !st.merges {
		delay(st.owed.Records, st.watermark)
	}
	err := pass(i, &st.owed)
	st.owed.Reset()
	return err
}

// passSink switches the sink to the next transaction once every chain with a sink has passed the
// barrier. Chains that pass earlier must wait, because their next results belong to the next
// transaction.
func (s *Subtask) passSink(c *chain, cp *checkpoint) error {
	c.phase = awaitingSink
	s.sunk++
	if s.sunk < s.sinks {
		return nil
	}
	s.sunk = 0
	for _, other := range s.chains {
		if other.phase == awaitingSink {
			other.phase = processing
		}
	}
	if s.opts.Finite {
		cp.results = s.stats.RecordsOut.Load()
	}
	s.opts.Sink.Barrier(cp.id, cp.barrier.Next)
	return s.correction.freeze(cp)
}
