package task

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/internal/report/keyretry"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file builds a Subtask from its plan: the chains, the edges between them, and the steps with
// their operators.

// New builds the operators of a subtask.
//
// The order of its calls matters. The chains come first. The watermarks precede the steps, whose
// operators get the source clock. Restored records and errors are given to the steps once those
// exist. The gate replaces Options.Source last, because it would hide the optional interfaces, such
// as limitedSource, for which the earlier calls test the source.
func New(o Options) (*Subtask, error) {
	s := &Subtask{opts: o, positions: o.Positions, rereads: rereads{left: o.Rereads}}
	if o.Now == nil {
		s.opts.Now = time.Now
	}
	if o.SettleTimeout == 0 {
		s.opts.SettleTimeout = DefaultSettleTimeout
	}
	s.stats.detail = &detail{Steps: make([]StepStats, len(o.Plan.Steps))}
	s.stats.Notices.Exhaustive = o.Bounded
	s.probe.obstacles = make([]atomic.Int32, len(o.Plan.Chains))
	s.reporter = newReporter(&s.opts)
	s.activity.awoke = s.reporter.awoke
	// After a restore of in-flight records, no source is read until all subtasks have processed
	// theirs (Options.Paused). This subtask must therefore report when it has done so, and untold
	// is true until then.
	s.pause.untold, s.pause.replayed = o.Paused, s.reporter.replayed
	s.pause.lasts.Store(o.Paused)
	s.gate = newGate(o.Source, o.Plan)
	s.lookups = newLookups(s)
	buildChains(s)
	var err error
	if s.time, err = buildWatermarks(s); err != nil {
		return nil, err
	}
	if s.time != nil && s.time.clock != nil {
		s.stats.clock = s.time.clock
		s.stats.clock.ReportTo(&s.stats.Notices)
	}
	if err := buildSteps(s); err != nil {
		return nil, err
	}
	if err := restoreFailing(s); err != nil {
		return nil, err
	}
	s.correction = newCorrection(s)
	holdRestored(s)
	s.intake = newIntake(s)
	s.pace = newPace(s)
	if s.gate != nil {
		s.opts.Source = s.gate
	}
	return s, nil
}

// buildChains creates the chains and the edges between them, and puts the restored in-flight
// records into the replay queues. It skips the stored errors of rows, which restoreFailing takes.
func buildChains(s *Subtask) {
	p := s.opts.Plan
	s.chains = make([]*chain, len(p.Chains))
	for i := range p.Chains {
		s.chains[i] = &chain{index: i}
	}
	s.edges = make([]edge, len(p.Edges))
	for e := range p.Edges {
		buildEdge(s, e)
	}
	for _, c := range s.chains {
		if len(c.inputs) > 0 {
			// Each barrier begins aligned. overtake.go makes a single one unaligned.
			c.aligner = barrier.NewAligner(len(c.inputs), barrier.Aligned)
		}
	}
	for i, st := range p.Steps {
		s.chains[st.Chain].steps = append(s.chains[st.Chain].steps, i)
	}
	markSinks(s)
	markSettling(s)
	for _, r := range s.opts.Restored {
		if failing.IsStored(r.Records) {
			continue
		}
		s.chains[r.Chain].ahead = append(s.chains[r.Chain].ahead, r)
		s.chains[r.Chain].aheadRecords.Add(int64(len(r.Records)))
	}
}

// markSinks gives the sink to each chain that writes to an output, and counts those chains. It also
// sets up what the outputs hold until a barrier (held_output.go).
func markSinks(s *Subtask) {
	p, writers := s.opts.Plan, map[int][]int{}
	mark := func(chain int, out []topology.Target) {
		for _, t := range out {
			if t.Kind == topology.ToOutput && !slices.Contains(writers[t.Index], chain) {
				s.chains[chain].sink = s.opts.Sink
				writers[t.Index] = append(writers[t.Index], chain)
				addWhole(s, s.chains[chain], t.Index)
			}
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
	// Chain 0 cannot take in-flight records after a restore. It gets no changes of a table either.
	for i := range p.Outputs {
		if chains := writers[i]; len(chains) == 1 && chains[0] > 0 {
			addHeldOutput(s, s.chains[chains[0]], i, &p.Outputs[i])
		}
	}
	for _, c := range s.chains {
		if c.sink != nil {
			s.sinks++
		}
	}
	if s.sinks == 0 { // the sink must acknowledge each barrier even if the plan writes nothing
		s.chains[0].sink, s.sinks = s.opts.Sink, 1
	}
}

// buildSteps creates all steps, and then finds the sequences of simple steps that can process a
// batch together (fused.go).
func buildSteps(s *Subtask) error {
	s.steps = make([]step, len(s.opts.Plan.Steps))
	for i, st := range s.opts.Plan.Steps {
		if err := buildStep(s, i, st); err != nil {
			return fmt.Errorf("operator %s: %w", st.Name, err)
		}
		s.steps[i].rest = &s.chains[st.Chain].rest
		// An idle chain may skip its watermark pass until a time known in advance (see type rest).
		// A step that calls a service or retries keys names no such time, and only wakes the
		// subtask, so its chain must never skip the pass.
		if st.Async || s.steps[i].keyRetries.Enabled.Load() {
			s.steps[i].rest.forbidden = true
		}
	}
	for i := range s.steps {
		s.steps[i].fused = fuseFrom(s, i)
	}
	markOutputs(s)
	return nil
}

// buildStep opens the state of step i and creates its operator. It then connects the optional
// abilities that the plan declares for the step, such as asynchronous calls and watermarks.
func buildStep(s *Subtask, i int, st topology.Step) (err error) {
	s.steps[i].name, s.steps[i].watermark = st.Name, record.NoTime
	s.steps[i].probe, s.steps[i].index = &s.probe, i
	s.stats.Steps[i].Watermark.Store(record.NoTime)
	countsFor := st.Name
	// A combiner pre-aggregates records before an edge. Its notices belong to its aggregate.
	if st.Role == topology.RoleCombine {
		countsFor = st.Owner.Name
	}
	s.steps[i].notices = s.stats.Notices.Of(countsFor)
	s.steps[i].failing = newFailingRows(s, i)
	var sources []string
	for _, source := range s.opts.Plan.Sources {
		sources = append(sources, source.Name)
	}
	if st.Keyed {
		if s.steps[i].state, err = s.opts.State(i); err != nil {
			return err
		}
		c := s.chains[st.Chain]
		s.keyed, c.states = append(s.keyed, &s.steps[i]), append(c.states, s.steps[i].state)
	}
	s.steps[i].keyRetries = &keyretry.Monitor{Clock: s.opts.Now}
	s.stats.Steps[i].KeyRetries = s.steps[i].keyRetries
	var retrier verb.Retrier
	if st.Retries {
		retrier = attachRetrier(s, i)
	}
	ctx := topology.OperatorContext{
		Groups: s.opts.Plan.Groups, WithoutKafka: !s.opts.Feed.HasKafka(),
		State: func(name string) (verb.Table, error) {
			if s.steps[i].state == nil {
				return nil, errors.New("the plan gives this operator no state")
			}
			return s.steps[i].state.Table(name)
		},
		Owns:       func(g record.KeyGroup) bool { return int(s.opts.Plan.Owners[g]) == s.opts.Index },
		Now:        func() time.Time { return s.operatorNow(&s.steps[i]) },
		Sources:    sources,
		Fronts:     true, // each watermark comes with a record.Front, so operators may sort a backlog
		Aligned:    s.opts.Alignment.never(),
		Remote:     len(s.leaving) > 0,
		Scans:      &s.scans,
		Cutoffs:    s.opts.Cutoffs,
		Verified:   s.opts.Verified,
		Notices:    s.steps[i].notices,
		Late:       func(r *record.Record, cause error) error { return s.reject(i, r, deadletter.LateError{Cause: cause}) },
		Reject:     func(r *record.Record, cause error) error { return holdOrReject(s, i, r, cause) },
		Failing:    s.steps[i].failing,
		SourceName: func(source int32) string { return subscription.SourceOf(sources[source]) },
		TopicName:  func(source int32) string { return s.opts.Plan.Sources[source].Topic },
		Wake:       s.opts.Waker.Wake,
		Retrier:    retrier,
		KeyRetries: s.steps[i].keyRetries,
		NoRetries:  s.opts.NoRetries,
		Replays:    s.opts.Corrector != nil && s.opts.Cut != nil,
		Tracer:     s.opts.Tracer, AllowedDelay: s.opts.AllowedDelay,
	}
	ctx.DeadLetters = func(source int32) bool {
		return st.RejectionFor(source, deadletter.FunctionError{}).Policy == topology.DeadLetter
	}
	ctx.Merges = topology.Merges(s.opts.Plan, i, ctx.Aligned)
	if !ctx.Aligned { // an aligned barrier empties the step anyway
		ctx.Throttle = func(isFull func() bool) { s.chains[st.Chain].isFull = isFull }
	}
	ctx.LookupClock = s.lookups.clock(s)
	connectClock(s, &ctx)
	s.steps[i].operator, err = st.New(ctx)
	s.steps[i].merges, s.steps[i].merger = ctx.Merges, topology.NewMerger(&st, ctx)
	if st.Async && err == nil {
		attachAsync(s, i)
	}
	if st.Backfill != nil && err == nil {
		err = attachScan(s, i)
	}
	if st.Gated {
		s.gate.steps[i], _ = s.steps[i].operator.(topology.Gated)
	}
	s.steps[i].parted, _ = s.steps[i].operator.(topology.Parted)
	_, holds := s.steps[i].operator.(recordHolder)
	s.steps[i].holdsRecords, s.steps[i].isStopped = holds && s.opts.Finite, holds && !s.opts.DelayedUntil.IsZero()
	if st.Timed {
		s.steps[i].timed, _ = s.steps[i].operator.(verb.Timed)
	}
	return err
}

// buildEdge connects both ends of edge e in this subtask. The channels from all subtasks become
// inputs of the receiving chain, and the channels to them become outputs of the sending chain.
func buildEdge(s *Subtask, e int) {
	pe := s.opts.Plan.Edges[e]
	me, to := s.opts.Index, s.chains[pe.To]
	d := edge{
		to: to, local: s.opts.Mesh.Channel(e, me, me), targets: pe.Out, route: pe.Route,
		mesh: s.opts.Mesh, groups: s.opts.Plan.Groups, me: int32(me),
		out: make([]*exchange.Channel, s.opts.Plan.Subtasks),
	}
	for other := range s.opts.Plan.Subtasks {
		if ch := s.opts.Mesh.Channel(e, other, me); ch != nil {
			if other == me {
				d.input = len(to.inputs)
			}
			to.inputs = append(to.inputs, input{channel: ch, edge: e, from: other, targets: pe.Out, throttled: pe.Throttled})
		}
		if ch := s.opts.Mesh.Channel(e, me, other); ch != nil {
			s.chains[pe.From].out = append(s.chains[pe.From].out, ch)
			if other != me {
				d.out[other] = ch
			}
			if ch.Leaves() {
				s.leaving = append(s.leaving, leaving{ch, e, other})
			}
		}
	}
	s.edges[e] = d
}
