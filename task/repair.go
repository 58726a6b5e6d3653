package task

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task/internal/sourceclock"
	"github.com/weirstream/weir/topology"
)

// A repair, such as a rebuild or a rollback, replays the input and corrects the output topics where
// they differ from the new results. The replay ends at given offsets, which are called the cut.
// This file runs the Corrector that makes those corrections, and finds out when the watermarks of
// the cut have reached every step.

// Corrector stands between a subtask and its sink during a repair. The subtask's goroutine calls it, and
// it does not block.
type Corrector interface {
	// States returns the state of the corrector, by the names that it has in checkpoints.
	States() map[string]State
	// Admit takes results, and returns those that are written now. It does not change records.
	Admit(output int, records []record.Record) ([]record.Record, error)
	// Step does a small part of the correction, and reports whether there was work to do. It calls
	// write at most once.
	Step(write func(output int, records []record.Record) error) (worked bool, err error)
	// Refused is called during write, with each record that the topic does not take.
	Refused(output int, r *record.Record)
	// Barrier is called just before the stores of States are frozen for checkpoint n. It must write
	// to them everything that this checkpoint needs.
	Barrier(n record.CheckpointID) error
}

// SharedTables returns the tables that several joins read by event time, where a join has a watermark
// of its own for the table (reader.go in package sourceclock). No checkpoint stores that watermark, so
// a replay cannot bring such a join to exactly the point where it was at the cut.
func SharedTables(plan *topology.Plan) []string { return sourceclock.SharedTables(plan) }

// correction runs the Corrector of a subtask.
type correction struct {
	Corrector
	subtask *Subtask
	// stores has the states of the Corrector. Each is wrapped in a step without an operator, so
	// that the subtask maintains it like any keyed state.
	stores []*step
}

// newCorrection returns nil unless the subtask has a Corrector.
func newCorrection(s *Subtask) *correction {
	if s.opts.Corrector == nil {
		return nil
	}

	r := &correction{Corrector: s.opts.Corrector, subtask: s}
	for name, state := range r.States() {
		r.stores = append(r.stores, &step{name: name, state: state})
		// The results of each chain with a sink pass the Corrector and change its state. Such a chain
		// must therefore wait when that state is at its dirty limit, as it does for its own states.
		for _, c := range s.chains {
			if c.sink != nil {
				c.states = append(c.states, state)
			}
		}
	}
	s.keyed = append(s.keyed, r.stores...)
	return r
}

// advance lets the Corrector do one step if the sink and the state have capacity. It does nothing
// while a barrier is passing a chain with a sink, or once the final barrier is triggered. r may be
// nil.
func (r *correction) advance() (worked bool, err error) {
	if r == nil {
		return false, nil
	}

	s := r.subtask
	blocks := func(c *chain) bool { return c.sink != nil && (c.phase != processing || !c.hasCapacity()) }
	if s.final || s.keyed.full() || slices.ContainsFunc(s.chains, blocks) {
		return false, nil
	}
	return r.Step(r.write)
}

// write passes corrections to the sink. If the topic refuses a record, the on_error policy of a
// chain decides what happens to it. A correction comes from no chain, so write uses the first one
// that writes results to this output (Output.Refusals lists them).
func (r *correction) write(output int, records []record.Record) error {
	chain := 0
	if refusals := r.subtask.opts.Plan.Outputs[output].Refusals; len(refusals) > 0 {
		chain = refusals[0].Chain
	}
	return r.subtask.send(chain, output, records, r.Refused)
}

// freeze adds the states to cp, at the moment at which the sink changes its transaction. r may be nil.
func (r *correction) freeze(cp *checkpoint) error {
	if r == nil {
		return nil
	}

	if err := r.Barrier(cp.id); err != nil {
		return err
	}
	for _, st := range r.stores {
		cp.snapshots = append(cp.snapshots, frozen{operator: st.name, snapshot: st.state.Freeze(cp.id)})
	}
	return nil
}

// appliedAtCut reports whether the final watermark of the replay has been applied by every step and
// edge of c. Until then, the chain may still produce results, and the repair is not done. It is
// true in a job without a cut. w may be nil.
func (w *watermarks) appliedAtCut(c *chain) bool {
	if w == nil || !w.hasCut {
		return true
	}
	// Until the sources have reached the cut, further watermarks are to come.
	if c.index == 0 && w.clock != nil && !w.clock.AtCut() {
		return false
	}

	return !slices.ContainsFunc(w.chains[c.index].nodes, func(n *watermarkNode) bool {
		last, _ := n.input()
		// Front.Current is a wall-clock time that keeps changing, so leave it out of the
		// comparison.
		last.Front.Current = n.applied.Front.Current
		return last != n.applied
	})
}
