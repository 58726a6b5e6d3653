package task

import (
	"slices"

	"github.com/weirstream/weir/topology"
)

// A database applies the records of some outputs only up to the end of a settled checkpoint
// (topology.Output.Whole). Their rows wait in the topic, so the subtask holds nothing for them. It
// only reports each unsettled barrier, and asks for a settled one.

// addWhole notes that c writes an output, if a database takes that in whole checkpoints.
func addWhole(s *Subtask, c *chain, output int) {
	outputs := s.opts.Plan.Outputs
	if output < len(outputs) && outputs[output].Whole && !slices.Contains(c.whole, output) {
		c.whole = append(c.whole, output)
	}
}

// passWhole adds the outputs of c to Report.Unsettled if the barrier of cp is unsettled there.
func passWhole(s *Subtask, c *chain, cp *checkpoint) {
	if !c.unsettled {
		return
	}
	for _, output := range c.whole {
		cp.unsettledTopics = append(cp.unsettledTopics, s.opts.Plan.Outputs[output].Topic)
		cp.unfinished.other = append(cp.unfinished.other, topology.Target{Kind: topology.ToOutput, Index: output})
		cp.asksToSettle = true
	}
}
