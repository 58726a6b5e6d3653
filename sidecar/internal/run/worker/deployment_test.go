package worker

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

func TestAWorkerMergesOnlyIfTheCoordinatorAsks(t *testing.T) {
	c, err := config.ParseWith("job.yaml", []byte(`{version: 1, job: j, sources: {s: {topic: s, format: json}},
		operators: {sums: {from: s, key: k, table: true, aggregate: {n: sum(n)}}},
		sinks: {o: {from: sums, topic: o, emit: on_checkpoint}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	partitions := topology.Partitions{"s": 1, "o": 1}
	plan, err := topology.NewPlan(c.Graph, partitions, 1)
	if err != nil {
		t.Fatal(err)
	}

	dep := &Deployment{env: Env{Settings: &settings.Settings{Graph: c.Graph}}, deploy: control.Deploy{
		Partitions: partitions, Subtasks: 1, Groups: plan.Groups, Plan: plans.Digest(plan, c.Graph),
		CanonicalKeys: plan.CanonicalKeys(), Features: plan.Features(),
	}}
	if err := dep.makePlan(); err != nil || !dep.plan.Unmerged {
		t.Errorf("the worker has the error %v, and Unmerged is %v", err, dep.plan.Unmerged)
	}

	// Instances with different plan versions share no attempt.
	dep.deploy.Plan = plans.DigestInVersion(3)(plan, c.Graph)
	if err := dep.makePlan(); !errors.As(err, new(*failure.OtherPipelineError)) {
		t.Errorf("got %v for the digest of plan version 3", err)
	}
}
