package topology

import (
	"slices"
	"time"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// LimitBarrierGap returns the longest time that may pass between two barriers. That is gap, unless
// an operator needs barriers more often, even while no records arrive. An example is a TTL by
// processing time, whose clock advances only at barriers; see verb.Compiled.BarrierGap.
func (g *Graph) LimitBarrierGap(gap time.Duration) time.Duration {
	inner := g.inner()
	for i := range inner.Operators {
		if limit := inner.Operators[i].Compiled.BarrierGap; limit > 0 {
			gap = min(gap, limit)
		}
	}
	return gap
}

// AlignmentTimeout returns how long a barrier may wait before it overtakes the records ahead of it.
// That is normally the configured time. If none is configured and an operator waits for I/O or for
// a retry, it is one second, because a slow service must not keep a transaction open.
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

// retriesKeys reports whether the events of a key can wait in the state of o for a retry. That is
// so for an operator with the option "retry", whose verb.State declares it with RetriesKeys.
func retriesKeys(o dag.OperatorNode) bool {
	state, ok := o.Compiled.State.(interface{ RetriesKeys() bool })
	return ok && state.RetriesKeys()
}
