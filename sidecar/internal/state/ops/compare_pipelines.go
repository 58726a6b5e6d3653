package ops

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// ComparePipelines reports what an edit would do to a job's state, from the two versions of its
// pipeline alone. It takes the deployed version, the edited one, and the file name of the deployed
// one. Without a real checkpoint, it derives one from the deployed version, and lists what it has
// assumed in Comparison.Assumptions.
func ComparePipelines(before, now *topology.Graph, name string) (*Comparison, error) {
	// Derive the plan and the input positions that the deployed job would have stored. A script can
	// have several forms, such as join orders. Without a stored plan, GraphFor chooses that of a new
	// job. The plan is made without positions, and for one subtask.
	plan, err := inputs.StoredPlan(&settings.Settings{Graph: topology.GraphFor(before, nil)}, nil, 1)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	// Shortcuts are optimizations that change what an operator stores. Assume that the deployed job
	// started without state, and so has taken them.
	plan.ChooseFeatures(nil, func(f topology.StateFeature) bool { return f == topology.FeatureShortcuts })
	// The edited version runs in the form that fits that plan, as it would after a real restore.
	now = topology.GraphFor(now, []byte(plan.Blueprint().Text()))
	// The edit may remove sorting steps that normally pass each record on as it arrives, and buffer
	// records only in special cases such as a backlog. Assume that they hold none.
	empty := topology.RemovedArrivalSteps(plan.Blueprint(), now.Blueprint())
	from := assumedCheckpoint{name, plan.Blueprint().Text(), inputs.AssumedPositions(before, now), empty}
	var cursors []record.Position
	for _, sink := range before.Delivering() {
		if slices.ContainsFunc(now.Delivering(), func(is *topology.SinkNode) bool { return is.Topic == sink.Topic }) {
			cursors = append(cursors, record.Position{Source: sink.Name, Topic: sink.Topic})
		}
	}
	// Compare the state of each step, as the start of a job does.
	s := &settings.Settings{Graph: now, Logger: slog.New(slog.DiscardHandler)}
	list, err := stored.Transitions(s, from)
	if err != nil {
		return nil, err
	}
	rekeyed := stored.FormerKeys(stored.RekeyedTopics(topology.KeyForms(before), now, list))
	c := compareState(s, from, list, append(stored.CursorTransitions(s, cursors), rekeyed...))
	waiting := stored.CheckAssumedWaiting(s, from, list)
	c.refuse(waiting)
	// Add the effects on inputs and destinations.
	for _, late := range stored.LateHistory(s, from, list) {
		late.Reason = "its added input starts at the job's watermark, so any earlier records will be late; " +
			"--against checkpoint shows the time"
		c.Changes = append(c.Changes, late)
	}
	c.Changes = append(c.Changes, stored.AbandonedTopics(before, now)...)
	c.Changes = append(c.Changes, inputs.StartsOf(before).Ignored(now, from.positions)...)
	c.refuse(inputs.CheckAssumedNames(s, from.positions))
	// Tell the user what only a real checkpoint could confirm.
	c.Assumptions = assumptions(before, now, name)
	if topology.HasMillisForm(before) {
		c.Assumptions = append(c.Assumptions, "The job keeps all digits of its timestamps, unlike one of an earlier release.")
	}
	if waiting != nil {
		c.Assumptions = append(c.Assumptions, "Records wait in each step that waits for the watermark.")
	}
	for _, step := range empty {
		c.Assumptions = append(c.Assumptions, "The step "+step+" is empty, because no record waits in it.")
	}
	if f := plan.Features(); f[topology.FeatureShortcuts] != nil || f[topology.FeatureJoinOrder] != nil {
		c.Assumptions = append(c.Assumptions,
			"The operators started empty with the rules that weir plan lists for "+name+".")
	}
	return c, nil
}

// assumedCheckpoint is a stored.State that is derived from a pipeline file.
type assumedCheckpoint struct {
	file, blueprint string
	positions       []record.Position
	// empty names the steps without entries.
	empty []string
}

func (a assumedCheckpoint) String() string             { return "a checkpoint of " + a.file }
func (a assumedCheckpoint) Blueprint() []byte          { return []byte(a.blueprint) }
func (a assumedCheckpoint) Holds(step string) bool     { return !slices.Contains(a.empty, step) }
func (a assumedCheckpoint) Offsets() []record.Position { return a.positions }

// assumptions lists what a comparison of two pipelines takes for granted, because it sees no stored
// state.
func assumptions(before, now *topology.Graph, name string) []string {
	list := []string{
		"The job runs " + name + " with the variables of this environment, and no rollback is requested.",
		"Every operator with state has entries, and none has state from Weir 0.1.0.",
	}
	added := func(s topology.SourceNode) bool { return inputs.Node(before, s.Name) == nil }
	if slices.ContainsFunc(now.Sources, added) {
		list = append(list, "No source that was removed earlier had the name or a topic of an added source.")
	}
	for i := range before.Sources {
		was := &before.Sources[i]
		switch is := inputs.Node(now, was.Name); {
		// Only a source with a topic pattern needs an assumption, because the pipeline does not tell
		// which topics the pattern has matched.
		case was.TopicPattern == "":
		case is == nil:
			list = append(list, "No other pattern takes over a topic that source "+was.Name+" has read.")
		case is.TopicPattern == "" && was.Reads(is.Topic):
			list = append(list, "Source "+was.Name+" has already read the topic "+is.Topic+".")
		case is.TopicPattern != "" && is.TopicPattern != was.TopicPattern:
			list = append(list, "The new pattern of source "+was.Name+" matches a topic that the source has read, "+
				"and no other pattern takes one over.")
		}
	}
	if before.UsesSchemas() {
		list = append(list, "The schemas of "+name+" have not changed since the job started.")
	}
	return list
}
