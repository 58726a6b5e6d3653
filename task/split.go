package task

import (
	"slices"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/topology"
)

// An output that waits for settled barriers should show all results of an input record together.
// But a step with a TTL must process the records of a backlog in the order of their times, so it
// buffers them until the watermark passes. One result of an input record may then wait in that
// buffer while another is committed. This file counts such cases as a notice.

// noteWaitingForTTL counts the records that a barrier leaves in step i because of a TTL, for each
// output downstream that waits for settled barriers. Those records may need further input, so no
// output can wait for them. If c.settles is false, chain c leads to no such output.
func noteWaitingForTTL(s *Subtask, c *chain, i int) {
	waiting := s.stats.Steps[i].WaitingForTTL.Load()
	if waiting == 0 || !c.settles {
		return
	}

	plan := s.opts.Plan
	for _, output := range outputsBehind(plan, plan.Steps[i].Out) {
		if plan.Outputs[output].AwaitsSettled() {
			countAtOutput(s, output, notice.SplitByTTL, waiting)
		}
	}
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
