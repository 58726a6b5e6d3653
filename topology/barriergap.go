package topology

import (
	"time"

	"github.com/weirstream/weir/topology/aggregate"
)

// LimitBarrierGap returns gap, or less if an operator needs barriers more often than that while no
// records arrive. The clock of a processing-time TTL advances only at barriers, so that a record
// finds the same state when it is read again after a restart.
func (g *Graph) LimitBarrierGap(gap time.Duration) time.Duration {
	for i := range g.Operators {
		if s := g.Operators[i].State; s != nil && s.Life != nil && s.Life.By == aggregate.ProcessingTime {
			gap = min(gap, s.Life.TTL/aggregate.ClockSteps)
		}
	}
	return gap
}
