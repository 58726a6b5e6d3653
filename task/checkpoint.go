package task

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/failpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// checkpoint is what one barrier has gathered in this subtask so far.
type checkpoint struct {
	id        record.CheckpointID
	barrier   record.Barrier
	positions []record.Position
	snapshots []frozen
	// durable is closed when the state is, nil where nobody waits for that.
	durable chan struct{}
	// idle is true if the subtask has read no record between the previous barrier and this one.
	idle bool
	// left is the number of chains that the barrier has yet to pass.
	left int
	// froze is how long the stream stood still for freezing.
	froze time.Duration
	// aligned is the longest that a chain has held channels for the barrier.
	aligned time.Duration
	// hurried has the barrier pass whether there is room for what operators owe or not.
	hurried bool
	// overtaking is set once the barrier has overtaken what kept it from passing, overtaken is that.
	overtaking bool
	overtaken  []Overtaken
	// patience ends when the barrier is to overtake, nil where it does not.
	patience *time.Timer
}

type frozen struct {
	operator string
	snapshot Snapshot
}

// pass lets barrier b through chain c: results owed, state frozen, barrier sent on. Where there is no room for all that is owed, the chain goes on with it in
// other turns, and takes no records until it is done. Chain 0 never owes anything: what keeps state stands behind an edge.
func (s *Subtask) pass(c *chain, b record.Barrier) error {
	cp := s.checkpointOf(b)
	if !c.first.IsZero() {
		cp.aligned = max(cp.aligned, time.Since(c.first))
		c.first = time.Time{}
	}
	c.passing, c.step = cp, 0
	return s.proceed(c)
}

// passOn goes on with the barrier that c is letting through, if there is room again.
func (s *Subtask) passOn(c *chain) (worked bool, err error) {
	if !s.room(c) {
		return false, nil
	}
	return true, s.proceed(c)
}

// proceed does as much of pass as there is room for.
func (s *Subtask) proceed(c *chain) error {
	cp := c.passing
	for c.step < len(c.steps) {
		more, err := s.passStep(c.steps[c.step], cp)
		if err != nil {
			return err
		}
		if !more {
			c.step++
		} else if !cp.hurried && !s.room(c) {
			return nil
		}
	}
	b := cp.barrier
	c.passing = nil
	for _, ch := range c.out {
		ch.Send(exchange.Message{Barrier: b})
	}
	if c.sinks {
		s.passSink(c, b)
	}
	if cp.left--; cp.left == 0 {
		s.handOver()
	}
	return nil
}

// handOver gives the checkpoints to which nothing is missing to the snapshot goroutine, in their order.
func (s *Subtask) handOver() {
	for len(s.open) > 0 && s.open[0].left == 0 && s.gathered(s.open[0]) {
		cp := s.open[0]
		s.open = slices.Delete(s.open, 0, 1)
		cp.stopPatience()
		if s.opts.Synchronous {
			cp.durable = make(chan struct{})
		}
		select { // there is room, unless the coordinator has more checkpoints in flight than this instance is set to
		case s.handoff <- cp:
		case <-s.ended:
			return
		}
		if cp.durable == nil {
			continue
		}
		select { // everything here is past the barrier; what is on its way to others and to Kafka goes on
		case <-cp.durable:
		case <-s.ended:
		}
	}
}

// checkpointOf returns the entry of b's checkpoint; the first chain to pass makes it, and notes the positions.
func (s *Subtask) checkpointOf(b record.Barrier) *checkpoint {
	for _, cp := range s.open {
		if cp.id == b.Checkpoint {
			return cp
		}
	}
	cp := &checkpoint{id: b.Checkpoint, barrier: b, left: len(s.chains)}
	for _, p := range s.positions {
		cp.positions = append(cp.positions, p)
	}
	s.open = append(s.open, cp)
	return cp
}

// passStep has an operator emit what it owes at a barrier, or a part of that, and freezes its state when there is no more.
func (s *Subtask) passStep(i int, cp *checkpoint) (more bool, err error) {
	st := &s.steps[i]
	err = s.call(i, func(op topology.Operator) (err error) {
		more, err = op.Barrier(cp.id, &st.owed)
		return err
	})
	if err != nil {
		return false, err
	}
	if len(st.owed.Records) > 0 {
		if err := s.deliver(s.opts.Plan.Steps[i].Out, &st.owed); err != nil {
			return false, err
		}
		st.owed.Reset()
	}
	if !more && st.state != nil {
		begin := time.Now()
		cp.snapshots = append(cp.snapshots, frozen{s.opts.Plan.Steps[i].Name, st.state.Freeze(cp.id)})
		cp.froze += time.Since(begin)
	}
	return more, nil
}

// passSink switches the sink to the next transaction once every chain with a sink is past the barrier. Those that were
// first wait: what they write next belongs to the next transaction.
func (s *Subtask) passSink(c *chain, b record.Barrier) {
	c.waiting = true
	if s.sunk++; s.sunk < s.sinks {
		return
	}
	s.sunk = 0
	for _, other := range s.chains {
		other.waiting = false
	}
	s.opts.Sink.Barrier(b.Checkpoint, b.Next)
}

// snapshots makes checkpoints durable in their order and reports them, and passes on what else the coordinator is to know.
func (s *Subtask) snapshots(ctx context.Context) error {
	for {
		select {
		case cp, more := <-s.handoff:
			if !more {
				return nil
			}
			if err := s.save(ctx, cp); err != nil {
				return err
			}
		case seen := <-s.urges:
			if err := s.opts.Report(ctx, Report{Urgent: true, Attempt: s.opts.Attempt, Checkpoint: seen, Subtask: s.opts.Index}); err != nil {
				return err
			}
		case seen := <-s.activity.awoke:
			if err := s.opts.Report(ctx, Report{Awoke: true, Attempt: s.opts.Attempt, Checkpoint: seen, Subtask: s.opts.Index}); err != nil {
				return err
			}
		case <-s.pause.replayed:
			if err := s.opts.Report(ctx, Report{Replayed: true, Attempt: s.opts.Attempt, Subtask: s.opts.Index}); err != nil {
				return err
			}
		}
	}
}

// save makes a checkpoint durable and reports it.
func (s *Subtask) save(ctx context.Context, cp *checkpoint) error {
	report := Report{
		Attempt: s.opts.Attempt, Checkpoint: cp.id, Subtask: s.opts.Index, Positions: cp.positions, Align: cp.aligned, Freeze: cp.froze,
		Overtook: cp.overtaking, Idle: cp.idle,
	}
	begin := time.Now()
	for _, f := range cp.snapshots {
		h, err := f.snapshot.Persist(ctx)
		if err != nil {
			return fmt.Errorf("checkpoint %d of operator %s: %w", cp.id, f.operator, err)
		}
		h.Subtask, h.Operator = s.opts.Index, f.operator
		report.States = append(report.States, h)
	}
	if len(cp.overtaken) > 0 {
		h, err := s.opts.Keep(ctx, cp.id, cp.overtaken)
		if err != nil {
			return fmt.Errorf("checkpoint %d, what was in flight: %w", cp.id, err)
		}
		report.InFlight = append(report.InFlight, h)
	}
	failpoint.Pass(failpoint.StateStored)
	if cp.durable != nil {
		close(cp.durable)
	}
	report.Persist, begin = time.Since(begin), time.Now()
	s.opts.Waker.Wake() // the state may not be full any more
	if err := s.awaitWritten(ctx, cp.id); err != nil {
		return err
	}
	failpoint.Pass(failpoint.WritesAcknowledged)
	report.Write = time.Since(begin)
	return s.opts.Report(ctx, report)
}

func (s *Subtask) awaitWritten(ctx context.Context, n record.CheckpointID) error {
	for record.CheckpointID(s.written.Load()) < n {
		select {
		case <-s.writtenMore:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
