package sidecar

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/digest"
	"github.com/weirstream/weir/sidecar/internal/plans"
	"github.com/weirstream/weir/topology"
)

// Instances of one job may have different pipelines while it is changed, or by mistake. The job runs that of its coordinator, with the
// instances that have the same.

// pipelineDigest tells pipelines apart whatever the topics are like: as if each had one partition. Without transactions it is another one, for instances
// that take turns at coordinating must agree on what counts as committed. So it is with another ledger.
func pipelineDigest(s *Settings) (string, error) {
	g := s.Graph
	inputs, outputs := g.Topics()
	partitions := topology.Partitions{}
	for _, topics := range [][]string{inputs, outputs} {
		for _, t := range topics {
			partitions[t] = 1
		}
	}
	p, err := topology.NewBasicPlan(g, partitions, 1, 0)
	if err != nil {
		return "", &PlanError{Cause: err}
	}
	sum := plans.Digest(p, g)
	switch {
	case !s.ExactlyOnce():
		sum += "-at-least-once"
	case s.Ledger != config.UsualLedger(s.Job):
		sum = digest.Of([]byte(sum + s.Ledger))
	}
	return sum, nil
}

// leftOut says why an instance gets no work of a coordinator with another pipeline, and what to do.
func leftOut(coordinator string) string {
	return fmt.Sprintf("its pipeline is not that of %s, which coordinates the job: to change the pipeline or kafka.ledger, restart the other instances with the new "+
		"file too, one after the other; else restart this one with the file and version of the others", coordinator)
}

var errYields = errors.New("the job runs with another pipeline than this instance's, and one that has it is there")

// yield fails with errYields where another instance should coordinate, lest one that was left out takes the job to its own pipeline.
func (c *cluster) yield(ctx context.Context) error {
	state, own := c.raft.State(), c.port.Instance()
	if state.Committed+1 != c.yielded {
		c.yields = 0
	}
	if tookPart(own, state) || c.yields >= len(c.raft.Status().Servers) {
		return nil // each of them has had its turn, and none has got anywhere
	}
	expected := c.expected()
	yields := false
	_, err := c.roster.gather(ctx, c.settings.Wait, func(all []*remote) bool {
		here := presences(all, nil)
		yields = yielding(own, state, here)
		return yields || allHere(expected, here)
	})
	if err == nil && yields {
		c.yielded, c.yields = state.Committed+1, c.yields+1
		return errYields
	}
	return err
}
