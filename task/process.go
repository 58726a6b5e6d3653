package task

import (
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// process runs one operator and what follows it.
func (s *Subtask) process(i int, b *record.Batch) error {
	if run := s.steps[i].fused; run != nil && run.parted == nil {
		return run.process(s, b)
	}
	if r := s.steps[i].retrier; r.Paused() {
		r.hold(b.Records)
		return nil
	}
	s.stats.Steps[i].RecordsIn.Add(int64(len(b.Records)))
	s.steps[i].settled, s.steps[i].advanced = false, false
	if s.steps[i].parted != nil {
		return s.processParts(i, b)
	}
	if err := s.steps[i].call(func(op topology.Operator) error { return op.Process(b) }); err != nil {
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

// passResults gives b to the targets of step i.
func (s *Subtask) passResults(i int, b *record.Batch) error {
	if scan := s.steps[i].scan; scan != nil {
		if err := scan.flush(); err != nil {
			return err
		}
	}
	st := &s.opts.Plan.Steps[i]
	s.stats.Steps[i].RecordsOut.Add(int64(len(b.Records)))
	return s.deliver(st.Chain, st.Out, b)
}

// drain takes one message from each input of c that may deliver. Timed operators do a part of their
// work after each batch, so that they keep pace with the input, and once more at the end.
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
		if c.inputs[i].channel.Empty() || c.aligner.Held(i) { // first, because ready looks at every outgoing channel
			continue
		}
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
		flushEdges(s.edges, false, s.opts.Now)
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
	c.rest.disturbed = true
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
			c.inputs[input].watermark = m.Watermark // no step sees it before the records are through
		}
		err := s.deliverReceived(c.index, c.inputs[input].targets, m.Batch)
		s.opts.Mesh.Recycle(m.Batch)
		return err
	}
	if c.first.IsZero() {
		c.first = time.Now()
	}
	c.unsettled = c.unsettled || m.Barrier.Unsettled
	aligned, err := c.arrive(input, m.Barrier)
	if err != nil || !aligned {
		return err
	}
	return s.pass(c, m.Barrier)
}

// arrive gives a barrier to the aligner, which requires it to be the same on all inputs.
func (c *chain) arrive(input int, b record.Barrier) (aligned bool, err error) {
	b.Unsettled = false
	return c.aligner.Arrive(input, b)
}

// deliverReceived is deliver for a batch from a channel. The targets get its records in a slice of
// the subtask, because an operator may keep the slice of its input and return another. The short
// slice of a frame would then reach the source, which would have to allocate a long one again.
func (s *Subtask) deliverReceived(chain int, targets []topology.Target, b *record.Batch) error {
	s.received.Records = append(s.received.Records, b.Records...)
	s.received.Bytes = b.Bytes
	defer s.received.Reset()

	return s.deliver(chain, targets, &s.received)
}

// deliver passes b on to each target in a chain. Targets may change the records, so all but the
// last get a copy. It skips a target that is muted (Options.Muted) or has had these reread records
// before. If older records wait for a target in the replay queue, these join them there. The caller
// still owns b afterwards.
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
			each = b.Clone()
		}
		if err := s.deliverTo(chain, t, each); err != nil {
			return err
		}
		if each != b {
			each.Reset()
		}
	}
	return nil
}

func (s *Subtask) deliverTo(chain int, t topology.Target, b *record.Batch) error {
	switch t.Kind {
	case topology.ToStep:
		return s.process(t.Index, b)
	case topology.ToEdge:
		return s.route(t.Index, b)
	}

	makePlain(s, t.Index, b.Records)
	if n := s.chains[chain].nettedFor(t.Index); n != nil {
		return n.add(s, b.Records)
	}
	if h := s.chains[chain].tombstones.of(t.Index); h != nil {
		return h.add(s, b.Records)
	}
	return s.write(chain, t.Index, b.Records)
}
