package sourceclock

import (
	"slices"

	"github.com/weirstream/weir/topology"
)

// meetsAll reports whether a source shares a timed step with each source that has event time.
func meetsAll(plan *topology.Plan, source int) bool {
	own := plan.Downstream(plan.Sources[source].Out...)
	shared := func(step int) bool { return plan.Steps[step].Timed && slices.Contains(own, step) }
	for _, other := range plan.Sources {
		if other.Time.IsEventTime() && !slices.ContainsFunc(plan.Downstream(other.Out...), shared) {
			return false
		}
	}
	return true
}
