package task

import "github.com/weirstream/weir/topology"

// A database applies the records of some outputs only up to the end of a settled checkpoint
// (topology.Output.Whole). Their rows wait in the topic, so the subtask holds nothing for them. It
// only reports each unsettled barrier, and asks for a settled one.

// addWhole notes that c writes an output, if a database takes that in whole checkpoints.
func addWhole(s *Subtask, c *chain, output int) {
	outputs := s.opts.Plan.Outputs
	if output < len(outputs) && outputs[output].Whole {
		c.whole = append(c.whole, output)
	}
}

// passWhole adds the outputs of c to Report.Unsettled if the barrier of cp is unsettled there, or if
// they lack a part of a change for another reason.
func passWhole(s *Subtask, c *chain, cp *checkpoint) {
	for _, output := range c.whole {
		if c.unsettled || lacksPart(s, c, output) {
			cp.unsettledTopics = append(cp.unsettledTopics, s.opts.Plan.Outputs[output].Topic)
		}
		if c.unsettled {
			cp.unfinished.other = append(cp.unfinished.other, topology.Target{Kind: topology.ToOutput, Index: output})
			cp.asksToSettle = true
		}
	}
}

// lacksPart reports whether the barrier has left records in an output, or a part of a change for it
// in a step (split_changes.go). The latter matters only if the query can have transient rows.
func lacksPart(s *Subtask, c *chain, output int) bool {
	if h := c.held.of(output); h != nil && h.stored {
		return true
	}
	o := &s.opts.Plan.Outputs[output]
	return c.waiting.has(output) && (o.AwaitsSettled() || o.MergedByTime)
}
