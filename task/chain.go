package task

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// chain is the runtime of one chain: where its records come from and what must have room before it may run.
type chain struct {
	index   int
	inputs  []input
	aligner *barrier.Aligner
	steps   []int
	out     []*exchange.Channel
	sinks   bool
	// first is when the barrier that is being aligned arrived first, zero where none is.
	first time.Time
	// passing is the checkpoint whose barrier the chain is letting through, nil where there is none, and step the next of steps to do that.
	passing *checkpoint
	step    int
	// waiting is set between this chain's barrier and that of the last chain with a sink.
	waiting bool
	// ahead comes before anything that the inputs deliver: what was in flight on the way here when the checkpoint was taken that the attempt goes on
	// from, and records for whose results there was no room. Their memory is never used again: a barrier that overtakes them shares it with its checkpoint.
	ahead []Restored
}

// input is one channel that ends in a chain.
type input struct {
	channel *exchange.Channel
	// edge and from name the channel.
	edge, from int
	targets    []topology.Target
}

// step is the runtime of one operator.
type step struct {
	operator topology.Operator
	// parted is the operator, where its results may be large.
	parted topology.Parted
	state  State
	// owed holds what the operator emits at a barrier, part the results of one that is parted.
	owed, part record.Batch
}

// resultsAhead says that the chain begins with results which were on their way to an output. Other chains may write to that as well, and all that they do is newer.
func (c *chain) resultsAhead() bool {
	return len(c.ahead) > 0 && c.ahead[0].Target.Kind == topology.ToOutput
}

func (s *Subtask) buildChains() {
	p := s.opts.Plan
	s.chains = make([]*chain, len(p.Chains))
	for i := range p.Chains {
		s.chains[i] = &chain{index: i}
	}
	s.edges = make([]edge, len(p.Edges))
	for e := range p.Edges {
		s.buildEdge(e)
	}
	for _, c := range s.chains {
		if len(c.inputs) > 0 {
			c.aligner = barrier.NewAligner(len(c.inputs), barrier.Aligned)
		}
	}
	for i, st := range p.Steps {
		s.chains[st.Chain].steps = append(s.chains[st.Chain].steps, i)
	}
	s.markSinks()
	for _, r := range s.opts.Restored {
		s.chains[r.Chain].ahead = append(s.chains[r.Chain].ahead, r)
	}
}

// markSinks finds the chains that write to outputs.
func (s *Subtask) markSinks() {
	p := s.opts.Plan
	mark := func(chain int, out []topology.Target) {
		for _, t := range out {
			s.chains[chain].sinks = s.chains[chain].sinks || t.Kind == topology.ToOutput
		}
	}
	for _, src := range p.Sources {
		mark(0, src.Out)
	}
	for _, st := range p.Steps {
		mark(st.Chain, st.Out)
	}
	for _, e := range p.Edges {
		mark(e.To, e.Out)
	}
	for _, c := range s.chains {
		if c.sinks {
			s.sinks++
		}
	}
}

func (s *Subtask) buildSteps() error {
	s.steps = make([]step, len(s.opts.Plan.Steps))
	for i, st := range s.opts.Plan.Steps {
		if err := s.buildStep(i, st); err != nil {
			return fmt.Errorf("operator %s: %w", st.Name, err)
		}
	}
	return nil
}

func (s *Subtask) buildStep(i int, st topology.Step) (err error) {
	if st.Keyed {
		if s.steps[i].state, err = s.opts.State(i); err != nil {
			return err
		}
	}
	s.steps[i].operator, err = st.New(topology.OperatorContext{
		Groups: s.opts.Plan.Groups,
		State: func(name string) (topology.Table, error) {
			if s.steps[i].state == nil {
				return nil, errors.New("the plan gives this operator no state")
			}
			return s.steps[i].state.Table(name)
		},
		Owns:       func(g record.KeyGroup) bool { return int(s.opts.Plan.Owners[g]) == s.opts.Index },
		Now:        time.Now,
		Reject:     func(r *record.Record, cause error) error { return s.reject(i, r, cause) },
		SourceName: func(source int32) string { return s.opts.Plan.Sources[source].Name },
		TopicName:  func(source int32) string { return s.opts.Plan.Sources[source].Topic },
	})
	s.steps[i].parted, _ = s.steps[i].operator.(topology.Parted)
	return err
}

// reject deals with a record that step i cannot process, by the policy of the source that it comes from.
func (s *Subtask) reject(i int, r *record.Record, cause error) error {
	st := &s.opts.Plan.Steps[i]
	return s.applyPolicy(st.Chain, st.Name, st.Rejection(r.Source), r, cause)
}

// applyPolicy carries out on_error for a record that the operator or sink called name has rejected.
func (s *Subtask) applyPolicy(chain int, name string, rejection topology.Rejection, r *record.Record, cause error) error {
	switch rejection.Policy {
	case topology.Drop:
		s.stats.Dropped.Add(1)
		return nil
	case topology.DeadLetter:
		s.stats.DeadLetters.Add(1)
		dead := record.Batch{Records: []record.Record{s.opts.Plan.DeadLetter(name, r, cause)}}
		return s.deliver(chain, rejection.To, &dead)
	}
	return s.recordError(name, r, cause)
}

// recordError ends the job at a record, and names the input record that it came from.
func (s *Subtask) recordError(name string, r *record.Record, cause error) error {
	if r.Source < 0 {
		return &RecordError{Operator: name, Cause: cause}
	}
	src := &s.opts.Plan.Sources[r.Source]
	return &RecordError{Operator: name, Source: src.Name, Topic: src.Topic, Partition: r.Partition, Offset: r.Offset, Cause: cause}
}

// process runs one operator and what follows it.
func (s *Subtask) process(i int, b *record.Batch) error {
	if s.steps[i].parted != nil {
		return s.processParts(i, b)
	}
	if err := s.call(i, func(op topology.Operator) error { return op.Process(b) }); err != nil {
		return err
	}
	return s.emit(i, b)
}

// emit passes the results of step i on.
func (s *Subtask) emit(i int, b *record.Batch) error {
	st := &s.opts.Plan.Steps[i]
	return s.deliver(st.Chain, st.Out, b)
}

// call names the operator in its errors, a panic among them.
func (s *Subtask) call(i int, f func(topology.Operator) error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w %s: panic: %v\n%s", ErrOperator, s.opts.Plan.Steps[i].Name, p, debug.Stack())
		}
	}()
	if err = f(s.steps[i].operator); err != nil {
		err = fmt.Errorf("%w %s: %w", ErrOperator, s.opts.Plan.Steps[i].Name, err)
	}
	return err
}

// ready says whether c may process records.
func (s *Subtask) ready(c *chain) bool {
	return c.passing == nil && !c.waiting && s.room(c) && !s.stalls(c)
}

// stalls says whether c has to wait for state of its own. That is made durable without c: all that it needs is behind a barrier which c has passed.
func (s *Subtask) stalls(c *chain) bool {
	return slices.ContainsFunc(c.steps, func(i int) bool { return s.steps[i].state != nil && s.steps[i].state.Stalls() })
}

// room says whether the results of c have somewhere to go.
func (s *Subtask) room(c *chain) bool {
	if c.sinks && s.opts.Sink.Full() {
		return false
	}
	for _, ch := range c.out {
		if ch.Full() {
			return false
		}
	}
	return true
}

// drain takes one message from each input of c that may deliver.
func (s *Subtask) drain(c *chain) (worked bool, err error) {
	if c.passing != nil {
		return s.passOn(c)
	}
	if len(c.ahead) > 0 {
		return s.replay(c)
	}
	for i := range c.inputs {
		if c.aligner.Held(i) {
			continue
		}
		if len(c.ahead) > 0 || !s.ready(c) {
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
	}
	return worked, nil
}

func (s *Subtask) receive(c *chain, input int, m exchange.Message) error {
	if m.Batch != nil {
		if planted.Is(planted.DropBuffered) && planted.Now() {
			m.Batch.Records = m.Batch.Records[1:]
		}
		err := s.deliver(c.index, c.inputs[input].targets, m.Batch)
		s.opts.Mesh.Recycle(m.Batch)
		return err
	}
	if c.first.IsZero() {
		c.first = time.Now()
	}
	aligned, err := c.aligner.Arrive(input, m.Barrier)
	if err != nil || !aligned {
		return err
	}
	return s.pass(c, m.Barrier)
}
