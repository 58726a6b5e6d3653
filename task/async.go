package task

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/task/internal/rounds"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file runs the asynchronous step of a chain, which calls a service and emits its results when
// the replies arrive. See "Asynchronous steps" in doc.go.
//
// A chain is parked if a graceful stop has given up waiting for its replies. The step then does no
// more work, and the final checkpoint stores its unanswered records (park.go).

// attachAsync makes the operator of step i the asynchronous one of its chain. The planner has put it
// at the start of that chain.
func attachAsync(s *Subtask, i int) {
	c := s.chains[s.opts.Plan.Steps[i].Chain]
	c.async, _ = s.steps[i].operator.(verb.Async)
	if caller, ok := c.async.(interface{ ServiceStats() *service.Stats }); ok {
		s.stats.Steps[i].Service = caller.ServiceStats()
	}
}

// announceStop tells c that the final barrier is on its way. That barrier cannot overtake records,
// so it would be stuck behind those that a full step does not take. A step with the method
// PrepareStop therefore ends its retries, and lifts its limit on the records awaiting a retry.
func (c *chain) announceStop(cp *checkpoint) {
	c.final = cp
	if o, ok := c.async.(interface{ PrepareStop() }); ok {
		o.PrepareStop()
	}
}

// asyncFull reports whether the asynchronous step of c takes no records.
func (c *chain) asyncFull() bool { return c.callsAtLimit() || c.roundAwaitsReplies() }

func (c *chain) callsAtLimit() bool { return c.async != nil && (c.parked || c.async.Full()) }

// roundAwaitsReplies reports whether c takes no records because a round waits for the replies of
// its asynchronous step. A round is a numbered wait of a lookup's stream for its table to be
// current; see lookups.go and passRound.
func (c *chain) roundAwaitsReplies() bool {
	return c.awaitedRound > c.answeredRound && c.asyncBusy() && time.Since(c.awaitedSince) < rounds.Patience
}

// passRound takes the number of the round that has arrived at the asynchronous step of c, and
// returns the last round that may pass it. A round promises that all earlier changes of a table
// have passed (lookups.go), so it waits until the step has its replies. A step that kept getting
// new records might never have all its replies. So the chain takes no further records meanwhile,
// for at most rounds.Patience.
func (c *chain) passRound(arrived int64) int64 {
	if arrived > c.awaitedRound {
		c.awaitedRound, c.awaitedSince = arrived, time.Now()
	}
	c.noteAnswered()
	return c.answeredRound
}

// noteAnswered lets the awaited round pass, once the asynchronous step has no unfinished work.
func (c *chain) noteAnswered() {
	if c.awaitedRound > c.answeredRound && !c.asyncBusy() {
		c.answeredRound = c.awaitedRound
	}
}

// asyncBusy reports whether the asynchronous step of c has unfinished work.
func (c *chain) asyncBusy() bool { return c.async != nil && c.async.Waiting() > 0 }

// awaitsOutage reports whether the asynchronous step of c has unfinished work that waits for a
// service that is unavailable. The checkpoint reports that (Report.ServiceDown). The coordinator then
// does not pause the sources to get a settled barrier, because no pause could end that work.
func awaitsOutage(s *Subtask, c *chain) bool {
	if !c.asyncBusy() {
		return false
	}
	stats := s.stats.Steps[c.steps[0]].Service
	return stats != nil && stats.Counts().Unavailable != nil
}

// awaitsReplies reports whether an aligned barrier waits in front of the asynchronous step of c,
// which is always the first step of the chain. A barrier that is forced through (hurried) does not
// wait, nor does one in a parked chain, or one that skips the replies: their checkpoints store the
// unanswered records.
func (c *chain) awaitsReplies() bool {
	return c.phase == passingBarrier && c.step == 0 && !c.passing.hurried && !c.parked && !c.skipsReplies &&
		c.asyncBusy()
}

// asyncTarget returns the target that leads to the asynchronous step of c.
func (c *chain) asyncTarget() topology.Target {
	return topology.Target{Kind: topology.ToStep, Index: c.steps[0]}
}

// mayPoll reports whether the asynchronous step of c may change its state and emit results. It may
// not after the final barrier or once the chain is parked. While a barrier is in the chain, it may
// only if that barrier waits for its replies. Records in the replay queue that have passed the step
// already are older than new results, so they go first. Like any processing, polling also needs
// capacity downstream, and no write stall in the state.
func (c *chain) mayPoll() bool {
	switch {
	case c.async == nil, c.ended, c.parked, c.phase != processing && !c.awaitsReplies():
		return false
	case len(c.ahead) > 0 && c.ahead[0].Target != c.asyncTarget():
		return false
	}
	return c.hasCapacity() && !slices.ContainsFunc(c.states, State.Stalls)
}

// poll passes on the results that the asynchronous step of c has ready.
func poll(s *Subtask, c *chain) (worked bool, err error) {
	if !c.mayPoll() {
		return false, nil
	}
	i := c.steps[0]
	st := &s.steps[i]
	err = st.call(func(verb.Operator) (err error) {
		worked, err = c.async.Poll(&st.owed)
		return err
	})
	if err == nil && worked {
		// A reply can give the step new due work, so a job with finite input must not count it as done.
		st.settled = false
		s.activity.read(s.seen) // the results and the changed state need a checkpoint
		err = s.emit(i, &st.owed)
		st.owed.Reset()
	}
	c.noteAnswered()
	s.stats.Steps[i].Waiting.Store(int64(c.async.Waiting()))
	return worked, err
}

// overtakeAsync adds the unfinished records of the asynchronous step of c to a checkpoint. They are
// older than those in the replay queue and the inputs, so the caller adds these afterwards. The
// records are in no channel (NoEdge), so this subtask is both their sender and their receiver.
func overtakeAsync(cp *checkpoint, c *chain, subtask int) {
	if !c.asyncBusy() || c.skipsReplies {
		return
	}
	if o, ok := c.async.(overdueStep); ok && cp.hurried {
		o.MarkOverdue()
	}
	if pending := c.async.Pending(); len(pending) > 0 {
		cp.overtake(Overtaken{NoEdge, subtask, subtask, []topology.Target{c.asyncTarget()}, pending})
	}
}

// closeAsync ends the work of all asynchronous steps. Replies that arrive later are dropped.
func closeAsync(chains []*chain) {
	for _, c := range chains {
		if c.async != nil {
			c.async.Close()
		}
	}
}
