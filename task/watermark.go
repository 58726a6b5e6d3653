package task

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task/internal/sourceclock"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file carries watermarks from the sources through the steps and edges of a subtask, and lets
// the timed steps do the work that becomes due. A pass gives each step and edge of one chain its
// current watermark. A chain in which nothing has changed rests, which means that it skips its
// passes (rest.go).
//
// The stream of a lookup waits until the table has been read to its current end. Each such wait is a
// numbered round, and a watermark also carries that number (lookups.go).

// ClockedSource is what a Source must also implement in a plan with event time or tables.
type ClockedSource = sourceclock.Input

// Idleness is how long a partition had been quiet at a checkpoint. It can be sent as JSON.
type Idleness = sourceclock.Idleness

// Unsorted describes the records of a partition that were far behind its greatest event time.
type Unsorted = sourceclock.Unsorted

// DefaultReadAhead is the number of bytes that a partition may read beyond the job's lowest
// watermark, unless the options set a number.
const DefaultReadAhead = 4 << 20

// Feed tells where the records of a subtask come from, which decides what counts as a backlog.
type Feed = sourceclock.Feed

// The feeds other than Kafka, which is the zero value.
const (
	FeedSimulation = sourceclock.Simulation
	FeedFiles      = sourceclock.Files
	FeedScript     = sourceclock.Script
)

// watermarks follows the watermarks through the chains of a subtask. Each stream has its own, so a
// source holds back only the operators that it feeds. Only streams that lead to a timed step count.
type watermarks struct {
	// clock is nil if no source has one. Every source then has an infinite watermark
	// (record.LastWatermark), which holds nothing back.
	clock *sourceclock.Clock
	// sources holds the watermark of each source in this subtask.
	sources []record.Watermark
	// chains holds the steps and edges of each chain that take a watermark, in topological order.
	chains []watermarkChain
	// The subtasks tell each other how far they have read, as watermarks on one edge
	// (Edge.JobWatermark). others points to the last one from each other subtask. tell has the
	// channels to those subtasks, and told is the last watermark sent to them.
	others []*record.Watermark
	tell   []*exchange.Channel
	told   record.Watermark
	// alarm is when the subtask must do another turn. It is zero if nothing waits for the wall clock.
	alarm time.Time
	// now is the start of the turn, and tick is when the clock needs its next update.
	now, tick time.Time
	// flushes finds the barriers that have pushed all earlier results into Kafka (flushes.go).
	flushes flushes
	// hasCut is true in a repair, which replays the input only up to fixed positions, called the
	// cut (Options.Cut).
	hasCut bool
	// started is true once sources has the watermarks of the clock.
	started bool
}

type watermarkChain struct {
	nodes []*watermarkNode
	// next is the node at which an interrupted pass continues.
	next int
	// more is true while an operator has results that are due.
	more bool
}

func (c *watermarkChain) noteMore() {
	c.more = slices.ContainsFunc(c.nodes, func(n *watermarkNode) bool { return n.more })
}

// watermarkNode is a step, or the sending end of an edge.
type watermarkNode struct {
	// in points to the watermarks of the streams that lead here.
	in  []*record.Watermark
	out record.Watermark
	// applied and round are the watermark and the round that the node was last given (see input).
	applied record.Watermark
	round   int64
	// passesRounds is true if the changes of a table may pass the node on their way to a lookup. The
	// node then passes a round on only after those changes. Any other node delays no round
	// (lookups.roundBehind).
	passesRounds bool
	// step is -1 for an edge, which has channels.
	step     int
	channels []*exchange.Channel
	// more is true while the operator of the step has further results that are due.
	more bool
	// A join that reads a shared table by event time has a watermark of its own for that table,
	// which a sourceclock.Reader computes. reader is set if the step is such a join's input for the
	// table. buffersFor has the readers of the table whose changes the step buffers.
	reader     *sourceclock.Reader
	buffersFor []*sourceclock.Reader
}

// input returns the minimum of n.in. It removes the lookup round from that watermark and returns it
// separately, because operators do not see rounds.
func (n *watermarkNode) input() (w record.Watermark, round int64) {
	if len(n.in) == 0 {
		return record.LastWatermark(), allRounds
	}

	w = minimum(n.in)
	round = w.Rounds.Passed
	w.Rounds = record.Rounds{}
	return w, round
}

// usesClock reports whether n exchanges watermarks with the source clock, besides its inputs.
func (n *watermarkNode) usesClock() bool { return n.reader != nil || n.buffersFor != nil }

// buildWatermarks returns nil for a plan without watermarks.
func buildWatermarks(s *Subtask) (*watermarks, error) {
	p := s.opts.Plan
	if !sourceclock.Needed(p) && !slices.ContainsFunc(p.Steps, func(st topology.Step) bool { return st.Timed }) {
		return nil, nil
	}
	w := &watermarks{
		sources: make([]record.Watermark, len(p.Sources)), chains: make([]watermarkChain, len(p.Chains)),
		told: record.NoWatermark(), hasCut: s.opts.Cut != nil, now: s.opts.Now(),
	}
	if sourceclock.Needed(p) {
		input, ok := s.opts.Source.(ClockedSource)
		if !ok {
			return nil, errors.New("the plan has event time or a table, and the source does not implement task.ClockedSource")
		}
		observer, _ := input.(sourceclock.Observer)
		lookahead, _ := input.(sourceclock.Lookahead)
		// gated makes the clock treat a batch that the gate holds as unread. Its wrapper has neither
		// Observer nor Lookahead, so those two come from input itself.
		gated := s.gate.clocked(input)
		transactions, _ := gated.(sourceclock.Transactions)
		w.clock = sourceclock.New(sourceclock.Options{
			Plan: p, Subtask: s.opts.Index, Stored: s.opts.JobPositions, Start: s.positions,
			Input: gated, Transactions: transactions, Now: s.opts.Now,
			Stopwatch: s.opts.Stopwatch, StartingWatermarks: s.opts.StartingWatermarks,
			Budget:   cmp.Or(s.opts.ReadAhead, DefaultReadAhead),
			Observer: observer, Lookahead: lookahead, Feed: s.opts.Feed, Awaits: s.lookups.awaits(s),
		})
		w.clock.Resume(s.opts.Idleness)
		if s.opts.Bounded || s.opts.Finite {
			w.clock.Bound()
		}
		if w.hasCut {
			w.clock.StopAt(s.opts.Cut, s.opts.ActiveAtCut)
		}
		w.clock.ReplayTo(s.opts.ReplayEnds) // uses the cut, so it must follow StopAt
		w.clock.Allow(s.opts.AllowedDelay, s.opts.AllowedUntil)
	}
	w.connect(s)
	// A chain that reads sources or uses the source clock may not rest, because its watermarks can
	// change without a message on its inputs.
	for i, c := range s.chains {
		c.rest.forbidden = i == 0 || slices.ContainsFunc(w.chains[i].nodes, (*watermarkNode).usesClock)
	}
	// With files as input, the operators must learn before the first record that the input is
	// live, not a backlog. Setting more keeps the sources waiting until the first watermark pass.
	w.chains[0].more = s.opts.Feed == FeedFiles
	return w, nil
}

// leadsToTimed reports whether a timed step is downstream of a target.
func leadsToTimed(p *topology.Plan, t topology.Target) bool {
	return slices.ContainsFunc(p.Downstream(t), func(step int) bool { return p.Steps[step].Timed })
}

// connect makes the nodes and links each to the watermarks before it.
func (w *watermarks) connect(s *Subtask) {
	p, nodes := s.opts.Plan, map[topology.Target]*watermarkNode{}
	add := func(t topology.Target, chain int, n *watermarkNode) {
		if leadsToTimed(p, t) {
			n.out, nodes[t], w.chains[chain].nodes = record.NoWatermark(), n, append(w.chains[chain].nodes, n)
		}
	}
	for i, st := range p.Steps {
		add(topology.Target{Kind: topology.ToStep, Index: i}, st.Chain, &watermarkNode{step: i})
	}
	for e, edge := range p.Edges {
		remote := slices.DeleteFunc(slices.Clone(s.edges[e].out), func(ch *exchange.Channel) bool { return ch == nil })
		if edge.JobWatermark {
			w.tell = remote
		}
		add(topology.Target{Kind: topology.ToEdge, Index: e}, edge.From, &watermarkNode{
			step: -1, channels: append(slices.Clip(remote), s.edges[e].local),
		})
	}
	w.connectReaders(nodes)
	if s.lookups != nil {
		s.lookups.connect(p, nodes)
	}
	feed := func(from *record.Watermark, targets []topology.Target) {
		for _, t := range targets {
			if n := nodes[t]; n != nil {
				n.in = append(n.in, from)
			}
		}
	}
	for i, source := range p.Sources {
		w.sources[i] = record.LastWatermark()
		feed(&w.sources[i], source.Out)
	}
	for t, n := range nodes {
		if t.Kind == topology.ToStep {
			feed(&n.out, p.Steps[t.Index].Out)
		}
	}
	for _, c := range s.chains {
		for i := range c.inputs {
			in := &c.inputs[i]
			in.watermark = record.NoWatermark()
			feed(&in.watermark, in.targets)
			if p.Edges[in.edge].JobWatermark && in.from != s.opts.Index {
				w.others = append(w.others, &in.watermark)
			}
		}
	}
}

// connectReaders links the joins that have a watermark of their own for a table.
func (w *watermarks) connectReaders(nodes map[topology.Target]*watermarkNode) {
	if w.clock == nil {
		return
	}

	for _, r := range w.clock.Readers() {
		nodes[topology.Target{Kind: topology.ToStep, Index: r.Step}].reader = r
		rows := nodes[topology.Target{Kind: topology.ToStep, Index: r.Rows}]
		rows.buffersFor = append(rows.buffersFor, r)
	}
}

func minimum(all []*record.Watermark) (w record.Watermark) {
	w = *all[0]
	for _, one := range all[1:] {
		w.Lower(one)
	}
	return w
}

// start makes sure that the restored watermarks precede the first barrier. Work that was due at the restored
// checkpoint would otherwise not count as due. w may be nil.
func (w *watermarks) start(s *Subtask) {
	if w != nil && !w.started {
		w.updateSources(s)
	}
}

// updateSources advances the clock and the rounds of lookups, and tells the other subtasks. It reports
// whether a round has moved.
func (w *watermarks) updateSources(s *Subtask) (moved bool) {
	w.started = true
	job := w.told
	if w.clock != nil {
		w.tick = w.clock.Update(w.others)
		w.wakeAt(w.tick)
		for i := range w.sources {
			w.sources[i] = w.clock.Watermark(i)
		}
		job = w.clock.Job()
	}
	if l := s.lookups; l != nil {
		moved = l.update(s)
		for i := range w.sources {
			w.sources[i].Rounds.Passed = l.roundOf(i)
		}
		job.Rounds = l.member.Status()
	}

	if job != w.told {
		w.told = job
		for _, ch := range w.tell {
			ch.SendWatermark(job)
		}
	}
	return moved
}

func (w *watermarks) wakeAt(t time.Time) {
	if !t.IsZero() && (w.alarm.IsZero() || t.Before(w.alarm)) {
		w.alarm = t
	}
}

// behind reports whether an operator has results that are due. The sources then wait, because more
// input would only add to the buffers.
func (w *watermarks) behind() bool {
	return w != nil && slices.ContainsFunc(w.chains, func(c watermarkChain) bool { return c.more })
}

// advance moves the watermarks through chain c, and lets each timed operator do one part of its
// work. A watermark must not pass the records in the replay queue or those of a paused step, so the
// pass stops while there are any.
func (w *watermarks) advance(s *Subtask, c *chain) (worked bool, err error) {
	if w == nil || c.ended {
		return false, nil
	}
	if c.rest.lasts(w.now) {
		w.wakeAt(c.rest.until)
		return false, nil
	}
	// Due work emits results and changes state, so it waits while the chain could take no records,
	// and while one of its states is at the dirty limit.
	if c.paused > 0 || !c.ready() || slices.ContainsFunc(c.states, State.Full) {
		return false, nil
	}
	pass := &w.chains[c.index]
	// Due work with many results can also fill the state of a later chain, or pile up at a paused
	// step there, so it waits for those as the sources do.
	if pass.more && (s.keyed.full() || holdsBehind(s, c)) {
		return false, nil
	}
	if c.index == 0 {
		// relay raises the watermarks of topics that the job writes itself, and updateSources then
		// publishes them.
		relayed := w.relay(s)
		worked = w.updateSources(s) || relayed
	}
	c.rest.beginPass(w.tick)
	for ; pass.next < len(pass.nodes); pass.next++ {
		if len(c.ahead) > 0 || c.paused > 0 {
			return true, nil
		}
		did, err := w.advanceNode(s, pass.nodes[pass.next])
		worked = worked || did
		if err != nil {
			return false, err
		}
	}
	pass.next = 0
	pass.noteMore()
	worked = worked || pass.more
	c.rest.endPass(worked)
	return worked, nil
}

// advanceNode gives n the lowest watermark of its inputs, and lets a timed operator do one part of
// its due work. The operator returns the watermark for its results, which may be lower. If that has
// risen, advanceNode publishes it, and sends it through the channels of an edge.
func (w *watermarks) advanceNode(s *Subtask, n *watermarkNode) (worked bool, err error) {
	n.applied, n.round = n.input()
	next := n.applied
	if n.step >= 0 && s.steps[n.step].timed != nil {
		p, err := fire(s, n.step, next)
		if err != nil {
			return false, err
		}
		next, n.more, worked = p.Watermark, p.More, p.Fired > 0
		w.wakeAt(p.Alarm)
		s.steps[n.step].rest.endBy(p.Alarm)
		// The joins that read this table learn that none of its changes wait in this step.
		if p.Buffered == 0 {
			for _, r := range n.buffersFor {
				r.Emptied(next.Time)
			}
		}
	}
	if n.reader != nil {
		next = n.reader.Raise(next)
	}
	next.Rounds.Passed = s.lookups.roundBehind(s, n)
	if next == n.out {
		return worked, nil
	}
	// next may differ only by being lower, and Raise does not let a watermark fall. So compare again.
	next = n.out.Raise(next)
	if next == n.out {
		return worked, nil
	}
	n.out = next
	if n.step >= 0 {
		s.steps[n.step].watermark = next.Time
		s.stats.Steps[n.step].Watermark.Store(next.Time)
	}
	for _, ch := range n.channels {
		ch.SendWatermark(next)
	}
	return true, nil
}

// fire lets a timed operator emit one part of what is due, and passes that on.
func fire(s *Subtask, i int, w record.Watermark) (p verb.Progress, err error) {
	st := &s.steps[i]
	err = st.call(func(verb.Operator) (err error) {
		p, err = st.timed.Advance(w, &st.owed)
		return err
	})
	if err != nil {
		return p, err
	}
	s.stats.Steps[i].Buffered.Store(p.Buffered)
	s.stats.Steps[i].WaitingForTTL.Store(p.WaitingForTTL)
	// A step has no work left (st.settled) once it has done all that its last watermark allows.
	// Normally that watermark is the infinite one, with no table still loading. In a repair the
	// watermark stops at the cut, so any watermark is accepted here, and appliedAtCut checks that it
	// is the last one. Records that wait for a TTL then still count as work, unless some partitions
	// are active at the cut (Options.ActiveAtCut): the records may go on waiting for those.
	isLast := w.Time > record.MaxTime && !w.Loading || s.time.hasCut && (p.WaitingForTTL == 0 || s.opts.ActiveAtCut != nil)
	st.settled = isLast && !p.More
	st.advanced = true
	st.firedBytes = payloadBytes(st.owed.Records)
	st.awaitsTTL, st.awaitsLoad = p.WaitingForTTL > 0, w.Loading && p.Buffered > 0
	st.awaitsTable, st.raised, st.firstDue = p.WaitsForTable, p.Raised, p.FirstDue
	p.Alarm = noteAlarm(s, st, p.Alarm)
	if p.Fired > 0 || len(st.owed.Records) > 0 {
		s.activity.read(s.seen) // the results and the changed state need a checkpoint
		err = s.emit(i, &st.owed)
		st.owed.Reset()
	}
	return p, err
}

// delay makes records that an operator emits at a barrier due no earlier than its watermark. The
// steps downstream have been given that watermark already, and expect no earlier due time. The
// infinite watermark at the end of the input is not a valid due time, and delays nothing.
func delay(records []record.Record, watermark int64) {
	for i := range records {
		if r := &records[i]; r.Due() < watermark && watermark <= record.MaxTime {
			r.Stamp = &record.Stamp{Due: watermark}
		}
	}
}

// sleep waits for the waker, the alarm or done.
func (w *watermarks) sleep(waker Waker, done <-chan struct{}, now func() time.Time) {
	var alarm <-chan time.Time
	if w != nil && !w.alarm.IsZero() {
		timer := time.NewTimer(w.alarm.Sub(now()))
		defer timer.Stop()
		alarm = timer.C
	}
	select {
	case <-waker:
	case <-alarm:
	case <-done:
	}
}
