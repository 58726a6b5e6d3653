package sourceclock

import "github.com/weirstream/weir/topology"

// meetsAll reports whether a source shares a timed step with each source that has event time.
func meetsAll(plan *topology.Plan, source int) bool {
	own := timedSteps(plan, plan.Sources[source].Out, map[int]bool{})
	for _, other := range plan.Sources {
		meets := other.Time == nil || other.Time.Estimated
		for step := range timedSteps(plan, other.Out, map[int]bool{}) {
			meets = meets || own[step]
		}
		if !meets {
			return false
		}
	}
	return true
}

// timedSteps adds the timed steps downstream of targets to found, and returns it.
func timedSteps(plan *topology.Plan, targets []topology.Target, found map[int]bool) map[int]bool {
	for _, t := range targets {
		switch {
		case t.Kind == topology.ToEdge:
			timedSteps(plan, plan.Edges[t.Index].Out, found)
		case t.Kind == topology.ToStep && !found[t.Index]:
			if plan.Steps[t.Index].Timed {
				found[t.Index] = true
			}
			timedSteps(plan, plan.Steps[t.Index].Out, found)
		}
	}
	return found
}
