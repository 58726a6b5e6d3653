package task

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// This file has the unaligned barriers: their timeout, their way past queued records, and the
// collection of those in-flight records (see doc.go). It also replays the queue of a chain, and has
// the pause of the sources that follows a restore of such records.

// leaving is a channel to a subtask of another instance.
type leaving struct {
	*exchange.Channel
	edge, to int
}

// await starts the alignment timeout of barrier b, which has passed chain 0. The final barrier has
// none, because it stays aligned. A barrier that should settle gets at least Options.SettleTimeout.
func (s *Subtask) await(b record.Barrier) {
	if s.opts.Alignment.never() || b.Final {
		return
	}

	timeout := s.opts.Alignment.Timeout
	if b.Settle {
		timeout = max(timeout, s.opts.SettleTimeout)
	}
	for _, cp := range s.open {
		if cp.id == b.Checkpoint {
			cp.patience = time.AfterFunc(timeout, func() {
				s.commands.expire(b.Checkpoint)
				s.opts.Waker.Wake()
			})
		}
	}
}

func (c *checkpoint) stopPatience() {
	if c.patience != nil {
		c.patience.Stop()
	}
}

// hurry makes the open barriers unaligned whose alignment timeout has expired, which are those up
// to the checkpoint ID overdue. It then takes such barriers out of the inputs that have received
// them since, while any input may still lack one (Subtask.owed). A final barrier stays aligned, so
// that a graceful stop emits the results of all records read; park.go has the exception.
//
// A checkpoint may be complete after that. handOver passes such checkpoints on to the snapshot
// goroutine, which persists and reports them.
func (s *Subtask) hurry(overdue record.CheckpointID) error {
	for {
		i := slices.IndexFunc(s.open, func(cp *checkpoint) bool {
			return cp.id <= overdue && !cp.overtaking && !cp.barrier.Final
		})
		if i < 0 {
			break
		}
		// A barrier must not overtake records that wait on disk (replay_spill.go), because the
		// checkpoint would have to store them. Nothing limits their size, and some are for an output
		// that the next attempt no longer has.
		if slices.ContainsFunc(s.chains, (*chain).hasSpilled) {
			s.commands.expire(overdue) // a later turn tries again
			break
		}
		if err := s.overtake(s.open[i]); err != nil {
			return err
		}
	}
	if s.owed {
		s.owed = false
		for _, c := range s.chains {
			for i := range c.inputs {
				if err := s.collect(c, i); err != nil {
					return err
				}
			}
		}
	}
	s.handOver()
	return nil
}

// overtake forces the barrier of cp through the remaining chains, in order, and moves it ahead of
// the records queued for other instances. Each chain then blocks the inputs that have yet to
// deliver the barrier. Their records are in flight; see collect.
//
// cp.hurried is set at the start, and makes the chains emit their pending output regardless of
// backpressure. cp.overtaking is set only at the end. The last chain to pass calls handOver in
// between, when the records for other instances are not collected yet; see gathered.
func (s *Subtask) overtake(cp *checkpoint) error {
	cp.hurried = true
	for _, c := range s.chains[1:] {
		// The barrier has entered this chain aligned, and is still on its way through the steps.
		if c.passing == cp {
			overtakeTaken(cp, c, s.opts.Index)
			if err := s.proceed(c); err != nil {
				return err
			}
		}
		passes, err := c.aligner.Overtake(cp.barrier)
		if err != nil {
			return err
		}
		// The barrier has passed this chain already.
		if !passes {
			continue
		}
		c.unsettled = true // an input may have records before the barrier
		c.raisedUnknown = true
		overtakeTaken(cp, c, s.opts.Index)
		if err := s.pass(c, cp.barrier); err != nil {
			return err
		}
	}
	for _, l := range s.leaving {
		records, _ := l.Overtake(cp.id)
		cp.overtake(Overtaken{l.edge, s.opts.Index, l.to, s.opts.Plan.Edges[l.edge].Out, records})
	}
	cp.overtaking, s.owed = true, true
	return nil
}

// overtakeTaken adds the records that c has taken and not finished to a checkpoint.
func overtakeTaken(cp *checkpoint, c *chain, subtask int) {
	c.unsettled = c.unsettled || c.asyncBusy() || len(c.ahead) > 0
	overtakeAsync(cp, c, subtask)
	for _, r := range c.ahead {
		cp.overtake(Overtaken{NoEdge, r.From, subtask, []topology.Target{r.Target}, slices.Clone(r.Records)})
	}
}

// collect takes the outstanding barriers out of input i, and adds the records that they overtake to
// their checkpoints.
func (s *Subtask) collect(c *chain, i int) error {
	for in := &c.inputs[i]; c.aligner.Owes(i); {
		n := c.aligner.Next(i)
		records, found := in.channel.Overtake(n)
		if !found {
			s.owed = true
			return nil
		}
		for _, cp := range s.open {
			if cp.id == n {
				cp.overtake(Overtaken{in.edge, in.from, s.opts.Index, in.targets, records})
			}
		}
		// Overtake has moved the barrier to the front of the channel, so it is the next message.
		m, _ := in.channel.Receive()
		c.noteRaised(m.Barrier)
		if _, err := c.arrive(i, m.Barrier); err != nil {
			return err
		}
	}
	return nil
}

// overtake adds in-flight records to the checkpoint, after those that it has.
func (c *checkpoint) overtake(o Overtaken) {
	if len(o.Records) > 0 {
		c.overtaken = append(c.overtaken, o)
	}
}

func (c *checkpoint) hasInFlight() bool { return len(c.overtaken)+len(c.blocks) > 0 }

// gathered reports whether all in-flight records of cp are known. Every input must have delivered
// the barrier, and every channel to another instance must have sent it or moved it ahead of its
// records. A final barrier overtakes nothing in those channels, so they do not matter for it. The
// result is always true if unaligned barriers are off.
func (s *Subtask) gathered(cp *checkpoint) bool {
	if s.opts.Alignment.never() {
		return true
	}
	if cp.hurried && !cp.overtaking { // Subtask.overtake is still running
		return false
	}
	for _, c := range s.chains {
		for i := range c.inputs {
			if c.aligner.Next(i) <= cp.id {
				return false
			}
		}
	}
	if cp.overtaking || cp.barrier.Final {
		return true
	}
	for _, l := range s.leaving {
		if l.Passed() < cp.id {
			return false
		}
	}
	return true
}

// replay processes the first entry of the replay queue of c.
func (s *Subtask) replay(c *chain) (worked bool, err error) {
	if !c.mayReplay(c.ahead[0].Target) {
		return false, nil
	}
	return true, s.replayFirst(c)
}

// replayFirst removes the first entry from the replay queue of c, and delivers its records without
// a check for backpressure.
func (s *Subtask) replayFirst(c *chain) error {
	r := c.ahead[0]
	c.ahead[0] = Restored{}
	c.aheadRecords.Add(-int64(len(r.Records)))
	c.ahead = c.ahead[1:]
	if len(c.ahead) == 0 {
		c.ahead = nil
	}
	records, err := r.take()
	if err != nil {
		return err
	}
	return s.deliverTo(c.index, r.Target, &record.Batch{Records: records})
}

// pause stops reading from the sources. After a restore, it lasts until all subtasks have processed
// their restored in-flight records. If the coordinator has begun it to get a settled barrier, it
// lasts until no results wait for one.
type pause struct {
	// lasts is true while the sources must not be read. Subtask.Resume clears it.
	lasts atomic.Bool
	// untold is true until this subtask has reported the end of its replay. replayed carries that
	// report to the snapshot goroutine. It has room for one, so the single send does not block.
	untold   bool
	replayed chan struct{}
}

// tell reports, once, that no chain has records left in its replay queue or at a paused step.
func (p *pause) tell(chains []*chain) {
	if p.untold && !slices.ContainsFunc(chains, func(c *chain) bool { return len(c.ahead) > 0 || c.holdsRecords() }) {
		p.untold = false
		p.replayed <- struct{}{}
	}
}
