package task

import (
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file moves records through a subtask: it takes messages from the inputs of a chain, calls
// the operators, and delivers their results to steps, edges and outputs.

// process passes b through step i and all that follows it. A fused run (fused.go) processes several
// steps at once. A step that waits for a retry only holds the records. A step or run with chunked
// output goes through processParts.
func (s *Subtask) process(i int, b *record.Batch) error {
	if run := s.steps[i].fused; run != nil && run.parted == nil {
		return run.process(s, b)
	}
	if r := s.steps[i].retrier; r.Paused() {
		r.hold(b.Records)
		return nil
	}
	s.stats.Steps[i].RecordsIn.Add(int64(len(b.Records)))
	// New records may give a timed operator more work, so it no longer counts as finished (settled)
	// or as up to date with the watermark (advanced).
	s.steps[i].settled, s.steps[i].advanced = false, false
	if s.steps[i].parted != nil {
		return s.processParts(i, b)
	}
	if err := s.steps[i].call(func(op verb.Operator) error { return op.Process(b) }); err != nil {
		return err
	}
	return s.emit(i, b)
}

// emit passes the results of step i on, unless its merger holds them.
func (s *Subtask) emit(i int, b *record.Batch) error {
	if err := s.steps[i].merge(b); err != nil {
		return err
	}
	return s.passResults(i, b)
}

// passResults gives b to the targets of step i. During a backfill, the rows that the step has just
// scanned go first, because b may have later changes of the same rows.
func (s *Subtask) passResults(i int, b *record.Batch) error {
	if scan := s.steps[i].scan; scan != nil {
		if err := scan.flush(); err != nil {
			return err
		}
	}
	st := &s.opts.Plan.Steps[i]
	s.stats.Steps[i].RecordsOut.Add(int64(len(b.Records)))
	sampleDecoded(&s.opts, st, b)
	return s.deliver(st.Chain, st.Out, b)
}

// drain does one turn's work of a chain other than chain 0. A passing barrier comes first, then the
// replay queue. Without either, it takes one message from each input of c that may deliver. Timed
// operators do a part of their work after each batch, so that they keep pace with the input, and
// once more at the end.
func (s *Subtask) drain(c *chain) (worked bool, err error) {
	if c.final != nil && mustPark(s, c) {
		park(c, s.opts.Index)
	}
	if c.phase == passingBarrier {
		return s.passOn(c)
	}
	if len(c.ahead) > 0 {
		return s.replay(c)
	}
	for i := range c.inputs {
		// This test is cheaper than c.ready below, which looks at every outgoing channel.
		if c.inputs[i].channel.Empty() || c.holdsBack(i) {
			continue
		}
		// The previous message may have left records in the replay queue, which go first. A chain
		// is parked if the final barrier has stopped waiting for its service (park.go). It then
		// only stores its input in the final checkpoint, so it need not be ready.
		if len(c.ahead) > 0 || !c.parked && !c.ready() {
			return worked, nil
		}
		m, ok := c.inputs[i].channel.Receive()
		if !ok {
			continue
		}
		worked = true
		if err := s.receive(c, i, m); err != nil {
			return worked, err
		}
		// The subtask is not idle (false), so only the batches that have been open for long enough
		// are sent; see linger.go.
		flushEdges(s.edges, false, s.opts.Now)
		// behind is true if a timed operator has due work left.
		if m.Batch != nil && s.time.behind() {
			if _, err := s.time.advance(s, c); err != nil {
				return worked, err
			}
		}
	}
	advanced, err := s.time.advance(s, c)
	return worked || advanced, err
}

// receive handles one message from an input of c. A batch goes to the input's targets, or into the
// final checkpoint if the chain is parked (park.go). A barrier starts to pass the chain once all
// inputs have delivered it.
func (s *Subtask) receive(c *chain, input int, m exchange.Message) error {
	c.rest.disturbed = true // the chain must not skip its next pass of the watermarks; see rest.go
	if m.Batch != nil && c.parked {
		parkBatch(c, &c.inputs[input], s.opts.Index, m.Batch)
		s.opts.Mesh.Recycle(m.Batch)
		return nil
	}
	if m.Batch != nil {
		if planted.Is(planted.DropBuffered) && len(m.Batch.Records) > 0 && planted.Now() {
			m.Batch.Records = m.Batch.Records[1:]
		}
		if m.HasWatermark {
			// The watermark follows the records. Noting it first is safe, because the steps get it
			// only after the batch has been delivered.
			c.inputs[input].watermark = m.Watermark
		}
		err := s.deliverReceived(c.index, c.inputs[input].targets, m.Batch)
		s.opts.Mesh.Recycle(m.Batch)
		return err
	}
	if c.first.IsZero() { // the alignment time of the checkpoint counts from the first barrier
		c.first = time.Now()
	}
	c.unsettled = c.unsettled || m.Barrier.Unsettled
	c.waiting = c.waiting.with(outputSet(m.Barrier.Waiting))
	c.raisedUnknown = c.raisedUnknown || m.Barrier.Raised == record.EndOfTime
	c.noteRaised(m.Barrier)
	aligned, err := c.arrive(input, m.Barrier)
	if err != nil || !aligned {
		return err
	}
	return s.pass(c, m.Barrier)
}

// arrive gives a barrier to the aligner. The aligner requires a barrier to be the same on all
// inputs, so arrive clears the fields that each sender sets for itself.
func (c *chain) arrive(input int, b record.Barrier) (aligned bool, err error) {
	b.Unsettled, b.Waiting, b.Raised = false, "", 0
	return c.aligner.Arrive(input, b)
}

// deliverReceived is deliver for a batch from a channel. It first copies the records into a slice
// that the subtask owns, because an operator may keep the slice of its input and return another.
// The short slice of a received batch could otherwise end up in a batch of the source, which would
// have to allocate a long one again.
func (s *Subtask) deliverReceived(chain int, targets []topology.Target, b *record.Batch) error {
	s.received.Records = append(s.received.Records, b.Records...)
	s.received.Bytes = b.Bytes
	defer s.received.Reset()

	return s.deliver(chain, targets, &s.received)
}

// deliver passes b on to each target in a chain. Targets may change the records, so all but the
// last get a copy. It skips a target that is muted (Options.Muted), or that has had these records
// before they were reread (reread.go). If older records wait for a target in the replay queue, the
// records of b are queued behind them. The caller still owns b afterwards.
func (s *Subtask) deliver(chain int, targets []topology.Target, b *record.Batch) error {
	for i, t := range targets {
		if len(b.Records) == 0 {
			return nil
		}
		if s.opts.Muted[t] || s.rereads.skips(t) || s.queueBehind(s.chains[chain], t, b.Records) {
			continue
		}
		each := b
		if i < len(targets)-1 {
			each = s.clones.lend(b)
		}
		if err := s.deliverTo(chain, t, each); err != nil {
			return err
		}
		if each != b {
			s.clones.giveBack(each)
		}
	}
	return nil
}

// deliverTo passes b to one target. An output may hold records back until a barrier
// (held_output.go). Otherwise they go to the sink.
func (s *Subtask) deliverTo(chain int, t topology.Target, b *record.Batch) error {
	switch t.Kind {
	case topology.ToStep:
		return s.process(t.Index, b)
	case topology.ToEdge:
		return s.route(t.Index, b)
	}

	// A tombstone may have inherited a header from the input that marks it as provisional. Consumers
	// might then skip a real deletion, so makePlain removes that header.
	makePlain(s, t.Index, b.Records)
	if h := s.chains[chain].held.of(t.Index); h != nil {
		return h.add(s, b.Records)
	}
	return s.write(chain, t.Index, b.Records)
}
