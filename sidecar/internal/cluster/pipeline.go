package cluster

import (
	"fmt"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/digest"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/plans"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/topology"
)

// Instances of one job may have different pipelines while it is changed, or by mistake. The job runs that of its coordinator, with the
// instances that have the same.

// pipelineDigest tells pipelines apart whatever the topics are like: as if each had one partition. Without transactions it is another one, for instances
// that take turns at coordinating must agree on what counts as committed. So it is with another ledger.
func pipelineDigest(s *settings.Settings) (string, error) {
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
		return "", &failure.PlanError{Cause: err}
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

// otherPipelineReason explains why an instance whose pipeline differs from the coordinator's gets
// no subtasks, and how to fix that.
func otherPipelineReason(coordinator string) string {
	return fmt.Sprintf("its pipeline differs from that of the coordinator, %s: to change the pipeline or kafka.ledger, restart the other instances with the new "+
		"file too, one after the other; otherwise restart this one with the file and version of the others", coordinator)
}
