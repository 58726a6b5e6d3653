package task

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
)

// When a barrier reaches a step, the step may be in the middle of its due work. For example, one
// changed row of a join may have a million results, of which half are emitted. A checkpoint is
// correct at that point, but its output would show half of a change. Where that matters, the
// barrier first lets the step catch up, one part at a time. If it has to stop waiting, it goes on
// unsettled; see "Settled barriers" in doc.go.

// DefaultSettleTimeout is how long a barrier waits for unfinished work, unless the options set a
// time.
const DefaultSettleTimeout = 3 * time.Second

// While a state is at its dirty limit, a barrier waits for at most partsBeyondLimit further parts
// of due work, and bytesBeyondLimit of their results. Later steps may store those results, and only
// the barrier can free that memory.
const partsBeyondLimit, bytesBeyondLimit = 16, 4 << 20

// overdraft is the due work that a barrier has waited for while a state was at its dirty limit.
type overdraft struct{ parts, bytes int }

// add counts one part by its results.
func (o *overdraft) add(resultBytes int) {
	o.parts++
	o.bytes += resultBytes
}

func (o *overdraft) exhausted() bool {
	return o.parts >= partsBeyondLimit || o.bytes >= bytesBeyondLimit
}

// payloadBytes returns the size of the keys and values of records.
func payloadBytes(records []record.Record) (n int) {
	for i := range records {
		n += len(records[i].Key) + len(records[i].Value)
	}
	return n
}

// markSettling sets chain.settles in each chain that leads to an output which holds back all its
// rows or all its tombstones until a settled barrier (held_output.go). An edge always leads to a
// later chain, so one pass from the last chain backward is enough.
func markSettling(s *Subtask) {
	for _, c := range slices.Backward(s.chains) {
		c.settles = slices.ContainsFunc(c.held, func(h *heldOutput) bool { return h.planned.AwaitsSettled() })
		c.settles = c.settles || len(c.whole) > 0 // see whole.go
		for _, e := range s.opts.Plan.Edges {
			c.settles = c.settles || e.From == c.index && s.chains[e.To].settles
		}
	}
}

// catchesUpAtStop reports whether the final barrier must wait for the due work of the operator. An
// operator asks for that with the method CatchesUpAtStop, if a change of the pipeline may need a
// checkpoint in which the operator has no due work left.
func (st *step) catchesUpAtStop() bool {
	o, ok := st.timed.(interface{ CatchesUpAtStop() bool })
	return ok && o.CatchesUpAtStop()
}

// settlesAllChains reports whether barrier b waits for due work even where no netted output
// follows. It does if it is the final barrier and an operator needs that, if the coordinator has
// asked for it, or if errors of rows wait for a settled barrier.
func settlesAllChains(s *Subtask, b record.Barrier) bool {
	for i := range s.steps {
		if b.Final && s.steps[i].catchesUpAtStop() {
			return true
		}
	}
	return b.Settle || holdsErrors(s)
}

// awaitsDueWork reports whether the barrier that is passing c waits for a further part of due work.
// It never waits in chain 0, which it passes at once. Elsewhere it stops waiting at
// Options.SettleTimeout, when its overdraft is used up, or when a function has yielded to it.
func awaitsDueWork(s *Subtask, c *chain) bool {
	cp := c.passing
	return c.index > 0 && (c.settles || cp.settlesAll) && !cp.overdraft.exhausted() && !s.yielding.active() &&
		s.opts.Now().Before(cp.settleBy)
}

// awaitsStore reports whether the due work of c waits until an earlier snapshot is persisted. It
// does if some operator has due work left (s.time.behind), the barrier still waits for the work of
// its next step (!c.caughtUp), and a state that the barrier has yet to freeze is at its dirty limit
// while that snapshot is being written (State.Stalls).
func awaitsStore(s *Subtask, c *chain) bool {
	return s.time.behind() && !c.caughtUp && awaitsDueWork(s, c) && anyUnfrozen(s, c.passing, State.Stalls)
}

// anyUnfrozen reports whether test holds for a state that cp has yet to freeze.
func anyUnfrozen(s *Subtask, cp *checkpoint, test func(State) bool) bool {
	return slices.ContainsFunc(s.keyed, func(st *step) bool {
		return test(st.state) && !slices.ContainsFunc(cp.snapshots, func(f frozen) bool { return f.operator == st.name })
	})
}

// catchUp lets step i do a part of its due work before the barrier passes it. It reports false if the
// barrier waits for another part.
//
// The barrier becomes unsettled if it passes while work may be left. That happens in three cases:
// it does not wait in this chain, it has waited long enough, or it has overtaken records (see
// mayCatchUp). The step is then added to cp.unfinished, from which the coordinator learns which
// topics have results still to come (delays.go).
func catchUp(s *Subtask, c *chain, i int) (done bool, err error) {
	st, cp := &s.steps[i], c.passing
	n := s.time.nodeOf(c, i)
	// There is nothing to wait for if the step takes no watermark, or has finished the work of its
	// newest watermark and has had no record since (st.advanced). A barrier never waits for a step
	// that is scanning its stored rows for a recomputation (st.scan).
	if n == nil || st.scan != nil || n.isCurrent() && (st.timed == nil || st.advanced) {
		return true, nil
	}

	// Even a barrier that does not wait gives the step one call, because the step may turn out to
	// have no work. That call is skipped if the step is known to have work left (n.more), or if it
	// is asynchronous and might send new requests to its service.
	waits := awaitsDueWork(s, c)
	if !c.mayCatchUp() || !waits && (n.more || s.opts.Plan.Steps[i].Async) {
		c.unsettled = true
		cp.unfinished.add(i)
		return true, nil
	}

	if err := s.time.advanceAtBarrier(s, c, n); err != nil || !n.more {
		return true, err
	}
	if !waits {
		c.unsettled = true
		cp.unfinished.add(i)
	} else if anyUnfrozen(s, cp, State.Full) {
		cp.overdraft.add(st.firedBytes)
	}
	return !waits, nil
}

// catchUpEdges sends the watermarks of the steps of c ahead of the barrier.
func catchUpEdges(s *Subtask, c *chain) error {
	if s.time == nil {
		return nil
	}

	for _, n := range s.time.chains[c.index].nodes {
		// Only the node of an edge has a negative step. catchUp handles the other nodes.
		if n.step >= 0 || n.isCurrent() {
			continue
		}
		if !c.mayCatchUp() {
			c.unsettled = true
		} else if err := s.time.advanceAtBarrier(s, c, n); err != nil {
			return err
		}
	}
	return nil
}

// mayCatchUp reports whether watermarks may advance in c ahead of the passing barrier. They must
// not if the barrier has overtaken records, because they would overtake those records too. That may
// be so if the barrier is forced through (hurried), has stopped waiting for a service (parked or
// skipsReplies), or passes a step that holds records for a retry (paused).
func (c *chain) mayCatchUp() bool {
	return !c.passing.hurried && (!c.parked || planted.Is(planted.OvertakeParked)) && !c.skipsReplies && c.paused == 0
}

// nodeOf returns the watermarkNode that tracks the watermark of step i, or nil if the step gets no
// watermarks. w may be nil.
func (w *watermarks) nodeOf(c *chain, i int) *watermarkNode {
	if w == nil {
		return nil
	}
	for _, n := range w.chains[c.index].nodes {
		if n.step == i {
			return n
		}
	}
	return nil
}

// isCurrent reports whether n has finished the work of the last watermark that has reached it.
func (n *watermarkNode) isCurrent() bool {
	w, _ := n.input()
	return !n.more && n.applied == w
}

// advanceAtBarrier lets one step do the work that is due, while a barrier waits for it. It runs
// outside the regular pass over all steps.
//
// c.catchingUp lets results that find no capacity wait in the replay queue, with the barrier behind
// them. Without it they would count as pending output, which must pass at once (chain.flushing).
func (w *watermarks) advanceAtBarrier(s *Subtask, c *chain, n *watermarkNode) error {
	c.catchingUp = true
	_, err := w.advanceNode(s, n)
	c.catchingUp = false
	w.chains[c.index].noteMore()
	return err
}

// replayAtBarrier processes results of catchUp that have found no capacity.
func replayAtBarrier(s *Subtask, c *chain) error {
	c.catchingUp = true
	err := s.replayFirst(c)
	c.catchingUp = false
	return err
}
