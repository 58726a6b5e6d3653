// Package phasetrace turns the phases of checkpoints into traces.
package phasetrace

import (
	"time"

	"github.com/weirstream/weir/internal/remote/tracing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/coordinator"
)

// Checkpoints traces the checkpoints of one attempt. The coordinator's goroutine owns it.
type Checkpoints struct {
	next    coordinator.Observer
	tracer  *tracing.Tracer
	attempt record.Attempt
	// open has the root spans of the checkpoints in progress.
	open map[record.CheckpointID]*tracing.Span
	// committed is the last checkpoint whose trace has ended with a commit.
	committed record.CheckpointID
}

// NewCheckpoints returns an observer that also passes each phase on to next. tracer may be nil.
func NewCheckpoints(tracer *tracing.Tracer, attempt record.Attempt, next coordinator.Observer) *Checkpoints {
	return &Checkpoints{next: next, tracer: tracer, attempt: attempt, open: map[record.CheckpointID]*tracing.Span{}}
}

// Phase implements coordinator.Observer. The coordinator reports the pseudo-phase "total" once a
// checkpoint is committed, so that ends the trace. Any other phase becomes a span.
func (c *Checkpoints) Phase(n record.CheckpointID, phase string, took time.Duration) {
	c.next.Phase(n, phase, took)
	switch {
	case c.tracer == nil:
	case phase == "total":
		c.committed = n
		c.end(n, "")
	default:
		c.addPhase(n, phase, time.Now().Add(-took), "")
	}
}

// Abandon ends the traces of the checkpoints that were in progress when the attempt ended.
func (c *Checkpoints) Abandon(open []coordinator.Open) {
	const outcome = "attempt_ended"
	if c.tracer == nil {
		return
	}
	for _, o := range open {
		// open can be slightly out of date, and list a checkpoint that has been committed since.
		if o.Checkpoint > c.committed {
			c.addPhase(o.Checkpoint, o.Phase, o.Since, outcome)
			c.end(o.Checkpoint, outcome)
		}
	}
}

// addPhase records a phase that ends now. The first phase of a checkpoint starts its trace.
func (c *Checkpoints) addPhase(n record.CheckpointID, phase string, start time.Time, failure string) {
	root := c.open[n]
	if root == nil {
		root = tracing.NewTrace("checkpoint")
		root.Start = start
		root.Attributes = []tracing.Attribute{
			{Key: "weir.checkpoint", Number: int64(n)}, {Key: "weir.attempt", Number: int64(c.attempt)},
		}
		c.open[n] = root
	}
	span := root.Child(phase)
	span.Start, span.End, span.Error = start, time.Now(), failure
	c.tracer.Record(span)
}

func (c *Checkpoints) end(n record.CheckpointID, failure string) {
	if root := c.open[n]; root != nil {
		delete(c.open, n)
		root.End, root.Error = time.Now(), failure
		c.tracer.Record(root)
	}
}
