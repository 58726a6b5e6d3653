package task

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Consecutive simple steps, such as a filter and a projection, can process a batch together without
// building the records between them (package fuse). Such a sequence is called a run. It may also
// include the step that encodes the results for a sink. This file finds the runs of a plan, calls
// them, and keeps the statistics of each step in them.

// maxFused limits the number of steps in a run. Runs overlap: records may enter a chain at any
// step, so the steps a, b and c give the runs abc, bc and c.
const maxFused = 16

// fusedSteps is the result of topology.Fuse. Package fuse describes the methods.
type fusedSteps interface {
	Add(op verb.Operator) bool
	Encode(op verb.Operator, isLocal func(*record.Record) bool) bool
	Begin(b *record.Batch, encode bool)
	Step(n int) (results int, err error)
	Fused() int
	Split(others *record.Batch)
	Finish() error
}

// fusedRun is a run of fused steps with its place in the plan.
type fusedRun struct {
	fusedSteps
	// parted is nil unless the first step has chunked output (topology.Parted). The run then
	// processes a batch a few records at a time.
	parted partedSteps
	steps  []int
	// encoder is the index of the step that follows the run and encodes its results for a sink.
	// edge is the index of the edge that follows the run. Each is -1 if there is none.
	encoder, edge int
	// others holds the records on their way to other subtasks.
	others record.Batch
}

// fuseFrom returns the run that starts at step i, or nil if that step cannot be fused. The run
// grows while its last step feeds exactly one other step that can join it. It may end with an
// encoder, also across an edge. It then encodes only the records that stay in this subtask.
func fuseFrom(s *Subtask, i int) *fusedRun {
	p, started := s.opts.Plan, topology.Fuse(s.steps[i].operator)
	if started == nil {
		return nil
	}
	run := &fusedRun{fusedSteps: started.(fusedSteps), steps: []int{i}, encoder: -1, edge: -1}
	run.parted, _ = started.(partedSteps)
	out := p.Steps[i].Out
	for len(run.steps) < maxFused && leadsOnlyTo(out, topology.ToStep) && run.Add(s.steps[out[0].Index].operator) {
		run.steps, out = append(run.steps, out[0].Index), p.Steps[out[0].Index].Out
	}
	var route []int32
	if leadsOnlyTo(out, topology.ToEdge) {
		run.edge = out[0].Index
		route, out = p.Edges[run.edge].Route, p.Edges[run.edge].Out
	}
	isLocal := func(r *record.Record) bool {
		return route == nil || int(route[topology.EnsureGroup(r, p.Groups)]) == s.opts.Index
	}
	if leadsOnlyTo(out, topology.ToStep) && run.Encode(s.steps[out[0].Index].operator, isLocal) {
		run.encoder = out[0].Index
	}
	return run
}

func leadsOnlyTo(targets []topology.Target, kind topology.TargetKind) bool {
	return len(targets) == 1 && targets[0].Kind == kind
}

// process passes b through the fused run and what follows it.
func (run *fusedRun) process(s *Subtask, b *record.Batch) error {
	s.stats.Steps[run.steps[0]].RecordsIn.Add(int64(len(b.Records)))
	return run.complete(s, b, run.begin(s, b))
}

// partedSteps is a run whose first step is a topology.Parted.
type partedSteps interface {
	Part(bytes int) (rest []record.Record, err error)
}

// processPart passes the first records of b through the fused run, and returns the others.
func (run *fusedRun) processPart(s *Subtask, b *record.Batch) (rest []record.Record, err error) {
	encode := run.begin(s, b)
	err = s.steps[run.steps[0]].call(func(verb.Operator) (err error) {
		rest, err = run.parted.Part(partBytes)
		return err
	})
	if err != nil {
		return nil, err
	}
	return rest, run.complete(s, b, encode)
}

// begin starts a batch, and reports whether the run also encodes it. It does not if the records
// have to wait at the edge before the encoder. A checkpoint may store waiting records as input of
// the encoder, so they must not be encoded yet.
func (run *fusedRun) begin(s *Subtask, b *record.Batch) (encode bool) {
	encode = run.encoder >= 0 && (run.edge < 0 || s.edges[run.edge].direct())
	run.Begin(b, encode)
	return encode
}

// complete runs the steps and passes their results on. The caller has counted the input of the first.
func (run *fusedRun) complete(s *Subtask, b *record.Batch, encode bool) error {
	records := 0
	for n, i := range run.steps {
		stats := &s.stats.Steps[i]
		stats.RecordsIn.Add(int64(records))
		err := s.steps[i].call(func(verb.Operator) (err error) {
			records, err = run.Step(n)
			return err
		})
		if err != nil {
			return err
		}
		stats.RecordsOut.Add(int64(records))
	}
	s.stats.Steps[run.steps[0]].Fused.Add(int64(run.Fused()))
	if encode {
		return run.encode(s, b)
	}
	last := &s.opts.Plan.Steps[run.steps[len(run.steps)-1]]
	return s.deliver(last.Chain, last.Out, b)
}

// encode sends the rows of other subtasks through the edge, if there is one. It then completes the
// encoder's step for the remaining records, and passes them on.
func (run *fusedRun) encode(s *Subtask, b *record.Batch) error {
	if run.edge >= 0 {
		run.Split(&run.others)
		err := s.route(run.edge, &run.others)
		run.others.Reset()
		if err != nil {
			return err
		}
	}
	s.stats.Steps[run.encoder].RecordsIn.Add(int64(len(b.Records)))
	if err := s.steps[run.encoder].call(func(verb.Operator) error { return run.Finish() }); err != nil {
		return err
	}
	return s.emit(run.encoder, b)
}
