package repair

import (
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// DivisionOf returns what the replay r leaves to the former state. r may be nil, or in another
// phase.
func DivisionOf(r *checkpoint.Repair) topology.Division {
	if !r.In(checkpoint.Replaying) || r.Rebuilding == nil {
		return topology.Division{}
	}
	return topology.Division{Topics: r.Kept, Owners: r.KeptSteps}
}

// Keep completes a plan for its kept outputs. It returns a *RefusedError if state that the replay
// cannot compute would be lost.
func (j *Job) Keep(plan *Rebuild, request *checkpoint.Rebuild) error {
	d := topology.Divide(j.Settings.Graph, plan.Kept, plan.Incomplete)
	now := j.Settings.Graph.Blueprint()
	if step := d.Uncovered(now, plan.Incomplete); step != "" && !slices.Contains(request.Accepted, LostHistory) {
		return refuse("%s lacks input, and only the state before a sink can be kept; first give it a sink, "+
			"or let it lose history with --accept=%s", topology.ScriptNames(j.Settings.Graph).Subject(step), LostHistory)
	}
	if len(d.Topics) == 0 {
		return nil
	}

	if err := j.checkKept(d); err != nil {
		return err
	}
	plan.KeptSteps = d.Owners
	return j.requirePause(plan, request, d.SharesState(now))
}

// checkKept fails unless the queries of the kept topics can continue from the last checkpoint.
func (j *Job) checkKept(d topology.Division) error {
	for _, t := range j.sinkTopics() {
		name := t.written.Topic
		if slices.Contains(d.Topics, name) && j.Last.Written.Topic(name).Timing != t.written.Timing {
			return cannotKeep(name, "a window or a watermark has changed")
		}
	}
	for _, c := range j.Last.Repair.Corrected() {
		ended := j.Last.Repair.In(checkpoint.Correcting) && j.Last.Repair.Done
		if slices.Contains(d.Topics, c.Topic) && !ended {
			return refuse("topic %s would keep rows that another repair is still correcting; wait for its end", c.Topic)
		}
	}
	_, err := KeptTransitions(j.Settings, j.Last, d)
	return err
}

// requirePause makes the former pipeline finish its work at the cut. A kept step would otherwise
// lose its in-flight records, and a shared step could be at another point than its readers.
func (j *Job) requirePause(plan *Rebuild, request *checkpoint.Rebuild, sharesState bool) error {
	if !plan.Exact {
		plan.Risks = append(plan.Risks, j.sharedTableRisks()...)
	}
	plan.Exact = true

	ofKept := *plan
	if err := j.checkPause(&ofKept, sharesState); err != nil || !ofKept.Unfinished {
		return err
	}
	if slices.Contains(request.Accepted, Unfinished) {
		return refuse("topic %s keeps its state, which is complete only after a pause; "+
			"run the former pipeline, and rebuild without --accept=%s", plan.Kept[0], Unfinished)
	}
	plan.Unfinished = true
	return nil
}

// KeptTransitions returns how the kept steps continue from the checkpoint before the rebuild, or a
// *RefusedError.
func KeptTransitions(
	s *settings.Settings, former *checkpoint.Manifest, d topology.Division,
) ([]topology.Transition, error) {
	before, err := topology.ParseBlueprint([]byte(former.Plan))
	if err != nil {
		return nil, err
	}

	part := *s
	part.Graph, _ = topology.DividedGraphs(s.Graph, d)
	list, err := stored.Transitions(&part, stored.Checkpoint{Manifest: former})
	if err != nil {
		return nil, err
	}
	if topic, reason := d.Obstacle(before, s.Graph.Blueprint(), list); topic != "" {
		return nil, cannotKeep(topic, reason)
	}
	list, _ = d.Split(list)
	return list, nil
}

func cannotKeep(topic, reason string) error {
	return refuse("topic %[1]s needs its former state in place of missing input, but %[2]s; "+
		"add the changed query with a new topic by weir upgrade, rebuild --from a savepoint, "+
		"or let the topic lose history with --accept=%[3]s:%[1]s", topic, reason, LostHistory)
}
