package topology

import (
	"slices"
	"time"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// LimitBarrierGap returns gap, or less if an operator needs barriers more often than that while no
// records arrive; see verb.Compiled.BarrierGap.
func (g *Graph) LimitBarrierGap(gap time.Duration) time.Duration {
	inner := g.inner()
	for i := range inner.Operators {
		if limit := inner.Operators[i].Compiled.BarrierGap; limit > 0 {
			gap = min(gap, limit)
		}
	}
	return gap
}

// AlignmentTimeout returns the configured timeout of aligned barriers, or a second if that is 0 and an
// operator can make barriers wait for I/O or for a retry. Neither may keep a transaction open.
func (g *Graph) AlignmentTimeout(configured time.Duration) time.Duration {
	if configured <= 0 && (g.HasAsync() || slices.ContainsFunc(g.inner().Operators, retriesKeys)) {
		return time.Second
	}
	return configured
}

// HasAsync reports whether an operator makes barriers wait for I/O.
func (g *Graph) HasAsync() bool {
	return slices.ContainsFunc(g.inner().Operators, func(o dag.OperatorNode) bool { return o.Compiled.Async })
}

func retriesKeys(o dag.OperatorNode) bool {
	state, ok := o.Compiled.State.(interface{ RetriesKeys() bool })
	return ok && state.RetriesKeys()
}
