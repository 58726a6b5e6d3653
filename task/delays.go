package task

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A complete checkpoint does not always mean that all results of its input are in the output
// topics. Records may be in flight, or may wait in a step for a retry or for a table that is
// loading. They may also "wait for a TTL": a step with a TTL holds a record back while an earlier
// one may still come (see package sourceclock). This file collects such work while a barrier
// passes, and finds the topics whose results it delays (Report.Behind and Report.Delays).

// Delay is unfinished work that a checkpoint stores.
type Delay struct {
	// Topics are those that the results of the work can reach.
	Topics []string
	// Since is 0 unless the work consists of records that wait for a TTL in Plan.Steps[Step]. It is then
	// the first checkpoint that has stored one of these records there.
	Since record.CheckpointID `json:",omitempty"`
	Step  int                 `json:",omitempty"`
	// At has the steps at which any other work waits, as indexes in Plan.Steps. It serves messages, and
	// stays in its process.
	At []int `json:"-"`
}

// unfinished is the work that a barrier has left in the steps of a subtask.
type unfinished struct {
	// forTTL has an entry without Topics for each step in which records wait for a TTL.
	forTTL []Delay
	// other has the steps with any other work.
	other []topology.Target
	// recomputing is true while a step scans its stored rows for a recomputation. Those rows do not
	// take the usual routes of the plan, so all topics count as delayed.
	recomputing bool
}

func (u *unfinished) add(step int) {
	u.other = append(u.other, topology.Target{Kind: topology.ToStep, Index: step})
}

// noteState adds the work in the state of step i at barrier n. Records that only wait for the
// watermark, as in an open window, do not count: their results are not due yet.
func (u *unfinished) noteState(n record.CheckpointID, i int, st *step) {
	var since record.CheckpointID
	if o, ok := st.timed.(ttlSorter); ok {
		since = o.WaitingSince(n)
	}

	switch {
	case st.scan != nil:
		u.recomputing = true
	case st.retrier.Paused(), st.keyRetries.Keys.Load() > 0, st.awaitsLoad:
		u.add(i)
	case st.awaitsTTL:
		u.forTTL = append(u.forTTL, Delay{Since: since, Step: i})
	}
}

// ttlSorter is an operator in which records can wait to be sorted by time for a TTL. WaitingSince
// returns the value for Delay.Since. It must be called at every barrier, because each call also
// notes that the records queued since the previous call were first stored by this checkpoint.
type ttlSorter interface {
	WaitingSince(barrier record.CheckpointID) record.CheckpointID
	// WaitsByKey reports whether only live records wait, each for the expiry of its own key.
	WaitsByKey() bool
}

// delaysOf reports whether input before the barrier may have results in a later checkpoint, and
// tells for which topics. If behind is true and delays is empty, that applies to all topics.
func delaysOf(cp *checkpoint, plan *topology.Plan) (behind bool, delays []Delay) {
	if cp.unfinished.recomputing {
		return true, nil
	}

	for _, d := range cp.unfinished.forTTL {
		d.Topics = topicsBehind(plan, plan.Steps[d.Step].Out)
		delays = append(delays, d)
	}
	targets := slices.Clone(cp.unfinished.other)
	for _, o := range cp.overtaken {
		targets = append(targets, o.Targets...)
	}
	for _, b := range cp.blocks {
		targets = append(targets, b.target)
	}
	if len(targets) > 0 {
		delays = append(delays, Delay{Topics: topicsBehind(plan, targets), At: stepsAmong(targets)})
	}
	// Rows and errors that wait for a settled barrier (asksToSettle) are results to come too.
	return len(delays) > 0 || len(cp.overtaken) > 0 || cp.asksToSettle, delays
}

func stepsAmong(targets []topology.Target) (steps []int) {
	for _, t := range targets {
		if t.Kind == topology.ToStep && !slices.Contains(steps, t.Index) {
			steps = append(steps, t.Index)
		}
	}
	return steps
}

// topicsBehind returns the output topics that records can reach from targets.
func topicsBehind(plan *topology.Plan, targets []topology.Target) (topics []string) {
	for _, output := range outputsBehind(plan, targets) {
		topics = append(topics, plan.Outputs[output].Topic)
	}
	return topics
}

// outputsBehind returns the outputs that records can reach from some targets.
func outputsBehind(plan *topology.Plan, targets []topology.Target) (outputs []int) {
	seen := map[topology.Target]bool{}
	for todo := slices.Clone(targets); len(todo) > 0; todo = todo[1:] {
		t := todo[0]
		switch {
		case seen[t]:
		case t.Kind == topology.ToStep:
			todo = append(todo, plan.Steps[t.Index].Out...)
		case t.Kind == topology.ToEdge:
			todo = append(todo, plan.Edges[t.Index].Out...)
		default:
			outputs = append(outputs, t.Index)
		}
		seen[t] = true
	}
	return outputs
}
