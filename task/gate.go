package task

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task/internal/sourceclock"
	"github.com/weirstream/weir/topology"
)

// gate is a Source that holds a batch back until the step that reads it is ready, such as one that
// waits for a schema. The subtask has not seen that batch. Barriers therefore pass as usual, and
// their checkpoints store the offset before the batch, so that a restore reads it again.
type gate struct {
	Source
	plan *topology.Plan
	// steps has the operator of each step that is gated, and nil for the others.
	steps []topology.Gated
	held  *record.Batch
}

// newGate returns nil for a plan without gated steps.
func newGate(source Source, plan *topology.Plan) *gate {
	if !slices.ContainsFunc(plan.Steps, func(st topology.Step) bool { return st.Gated }) {
		return nil
	}
	return &gate{Source: source, plan: plan, steps: make([]topology.Gated, len(plan.Steps))}
}

// Poll implements Source.
func (g *gate) Poll() *record.Batch {
	if g.held == nil {
		g.held = g.Source.Poll()
	}
	b := g.held
	if b == nil {
		return nil
	}
	if op := g.behind(b.At.Source); op != nil && !op.Ready(b.Records) {
		return nil
	}
	g.held = nil
	return b
}

// behind returns the gated operator that takes the records of a source, or nil.
func (g *gate) behind(source int32) topology.Gated {
	if out := g.plan.Sources[source].Out; len(out) == 1 && out[0].Kind == topology.ToStep {
		return g.steps[out[0].Index]
	}
	return nil
}

// holds reports whether a batch is waiting. It is false for a nil gate.
func (g *gate) holds() bool { return g != nil && g.held != nil }

// clocked wraps source, so that the source clock treats a held batch as unread. It returns source
// unchanged for a nil gate.
func (g *gate) clocked(source ClockedSource) ClockedSource {
	if g == nil {
		return source
	}
	return gatedClock{source, g}
}

type gatedClock struct {
	ClockedSource
	gate *gate
}

// CaughtUp implements ClockedSource. For the partition of a held batch it returns the zero time,
// which means that the partition is not read to its end. Otherwise the partition could count as
// idle, and the watermark would pass the held records.
func (c gatedClock) CaughtUp(at record.SourcePartition) time.Time {
	if c.gate.holds() && c.gate.held.At == at {
		return time.Time{}
	}
	return c.ClockedSource.CaughtUp(at)
}

// Blocked implements sourceclock.Transactions. A nonzero time means that all records before an open
// transaction have been polled. That is not true for the partition of a held batch, so Blocked
// returns the zero time for it. It also does so if the source does not implement that interface.
func (c gatedClock) Blocked(at record.SourcePartition) time.Time {
	source, ok := c.ClockedSource.(sourceclock.Transactions)
	if !ok || c.gate.holds() && c.gate.held.At == at {
		return time.Time{}
	}
	return source.Blocked(at)
}
