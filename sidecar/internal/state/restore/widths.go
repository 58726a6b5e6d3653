package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
	"github.com/weirstream/weir/topology"
)

// firstPlan gives l the plan that serves until recovery has found the checkpoint. Grown outputs may
// permit no plan for a new job, so the widths of the newest checkpoint are the fallback.
func (r *Resolver) firstPlan(ctx context.Context, l *Layout) (err error) {
	s := r.Settings
	r.chooseSubtasks(l.Partitions)
	graph := topology.GraphFor(s.Graph, nil)
	l.Plan, err = topology.NewPlan(graph, l.Partitions, r.subtasks)
	if err == nil {
		return nil
	}

	m, _, readErr := (&attempt{Resolver: r}).newest(ctx, 0, func(*checkpoint.Manifest) bool { return true })
	if m == nil {
		return cmp.Or(readErr, err)
	}
	l.Widths = outputs.Widths(s.Graph, m, l.Outputs)
	l.Plan, err = topology.NewPlanWithWidths(graph, l.Partitions, l.Widths, r.subtasks, 0)
	return err
}

// chooseSubtasks decides once, so that an added partition does not rescale a running job.
func (r *Resolver) chooseSubtasks(partitions topology.Partitions) {
	if r.subtasks > 0 {
		return
	}

	s := r.Settings
	r.subtasks = s.Subtasks
	if s.FitsTopics && s.Cluster == nil {
		r.subtasks = min(s.Subtasks, config.UsefulSubtasks(partitions))
	}
}

// graph returns the graph of the plan.
func (a *attempt) graph() *topology.Graph {
	return topology.GraphWith(a.Settings.Graph, a.plan.Features())
}

// replan gives the plan the widths of the outputs, and the order of joins and the number of key groups
// of stored data. groups is 0 if no data depends on it.
func (a *attempt) replan(from stored.State, widths topology.Partitions, groups int) error {
	a.continuing = stored.Continuing(a.Settings, from)
	if err := topology.CheckDigits(a.continuing.Graph, from.Blueprint()); err != nil {
		return &failure.PlanError{Cause: err}
	}
	plan, err := topology.NewPlanWithWidths(a.continuing.Graph, a.partitions, widths, a.plan.Subtasks, groups)
	if err != nil {
		return &failure.PlanError{Cause: err}
	}
	a.plan, a.widths = plan, widths
	return nil
}

// widthsAfter returns the widths for a start from a savepoint. The job's last checkpoint, which may be
// nil, decides for its outputs, because the keys may have been spread since the savepoint.
func (a *attempt) widthsAfter(s *checkpoint.Savepoint, last *checkpoint.Manifest) topology.Partitions {
	if a.Settings.Restore.SpreadKeys {
		return nil
	}

	widths := outputs.Widths(a.Settings.Graph, &checkpoint.Manifest{Groups: s.Groups, Outputs: s.Outputs}, a.outputs)
	if last != nil {
		for _, t := range last.Outputs {
			delete(widths, t.Topic)
		}
		maps.Copy(widths, outputs.Widths(a.Settings.Graph, last, a.outputs))
	}
	return widths
}

func (a *attempt) warnOfUnusedPartitions() {
	for _, topic := range slices.Sorted(maps.Keys(a.widths)) {
		a.Status.Warn(fmt.Sprintf("output topic %s has %d partitions, and the job writes to the first %d so that each key "+
			"stays in its partition; to use all, stop the job, create a savepoint, "+
			"and start with --from-savepoint and --spread-keys",
			topic, a.partitions[topic], a.widths[topic]))
	}
}

// warnOfCutTimestamps also withdraws the warning once a rebuild has given the job all digits.
func (a *attempt) warnOfCutTimestamps() {
	report := a.Status.Warn
	if a.plan.Features()[topology.FeatureMillis] == nil {
		report = a.Status.Withdraw
	}

	inMillis := topology.GraphWith(a.Settings.Graph, map[topology.StateFeature][]string{topology.FeatureMillis: {}})
	for _, note := range topology.MillisNotes(inMillis) {
		report("job " + note.Operator + ": " + note.Reason)
	}
}

// Written returns Outputs with the number of partitions that the job writes, as checkpoints store them.
func (l *Layout) Written() []checkpoint.Topic {
	written := slices.Clone(l.Outputs)
	for i, t := range written {
		written[i].Partitions = cmp.Or(l.Widths[t.Topic], t.Partitions)
	}
	return written
}
