package dag

import (
	"slices"
	"time"
)

// LimitBarrierGap returns gap, or less if an operator needs barriers more often than that while no
// records arrive; see verb.Compiled.BarrierGap.
func (g *Graph) LimitBarrierGap(gap time.Duration) time.Duration {
	for i := range g.Operators {
		if limit := g.Operators[i].Compiled.BarrierGap; limit > 0 {
			gap = min(gap, limit)
		}
	}
	return gap
}

// AlignmentTimeout returns the configured timeout of aligned barriers, or a second if that is 0 and an
// operator makes barriers wait for I/O; see verb.Async. A slow service must not keep a transaction open.
func (g *Graph) AlignmentTimeout(configured time.Duration) time.Duration {
	if configured <= 0 && g.HasAsync() {
		return time.Second
	}
	return configured
}

// HasAsync reports whether an operator makes barriers wait for I/O.
func (g *Graph) HasAsync() bool {
	return slices.ContainsFunc(g.Operators, func(o OperatorNode) bool { return o.Compiled.Async })
}
