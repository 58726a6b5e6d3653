package explain

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/setup"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that hourly windows have closed up to 10:00, and an edit adds a second source to them.
// That source must start at the same watermark, or it would open those windows again. If it reads
// its topic from the beginning, its whole history is late. This file warns of that before the job
// starts.
//
// ../../doc.go defines "transition".

// LateHistory returns a change for each source whose earlier records will be late, because the
// source or one of its topics is new and starts with a watermark. before and positions are those of
// the checkpoint, and transitions is the result of migrate.Compare. No state is lost by these
// changes.
func LateHistory(
	g *dag.Graph, before *blueprint.Blueprint, transitions decision.List, positions []record.Position,
) (changes []decision.Change) {
	// The comparison may have replaced or added steps in the stored plan, as for a plan of an earlier
	// version. The transitions name the steps of that adapted plan, so use it here too.
	before = transitions.AsCompared(before)
	starting := setup.StartingWatermarks(blueprint.Of(g), transitions, positions)
	stored := setup.StoredWatermarks(positions)
	for i := range g.Sources {
		s := &g.Sources[i]
		// added is true if the edit gives s a starting watermark, as it does for a new source.
		// timed is true if the checkpoint has a watermark for s.
		watermark, added := starting[s.Name]
		reached, timed := stored[s.Name]
		subject, skip := "it starts at the watermark of the operators that it feeds", ""
		switch was := before.Source(s.Name); {
		case !s.Time.IsEventTime() || s.Rows != nil: // the changes of a table are never late
			continue
		// AfterKafkaTime is a marker, and not a real watermark. The source gains event time, and
		// its clock continues from the Kafka timestamps that it has read so far.
		case watermark == setup.AfterKafkaTime:
			continue
		case added && slices.ContainsFunc(positions, func(p record.Position) bool { return continuesFrom(s, p) }):
			// The source continues from stored offsets, so the option start cannot skip anything.

		// The event time comes from an expression, but the option start goes by Kafka timestamps.
		// No start time is therefore sure to skip the late records.
		case added && !s.Start.Latest && s.Extraction.Program != nil:
			skip = "; to skip all that the topic has now, set start: latest"
		// The event time is the Kafka timestamp, and the source starts before the watermark.
		case added && !s.Start.Latest && s.Start.At.UnixMilli() < watermark:
			skip = "; to skip them, set start: " + eventtime.Format(watermark)
		// An existing source gets other topics.
		case timed && reached != record.NoTime && was != nil && (s.Topic != was.Topic || s.TopicPattern != was.TopicPattern):
			watermark, subject = reached, "each topic that is new to it starts at its watermark"
		default:
			continue
		}
		changes = append(changes, decision.Change{Operator: s.Name, Fate: verb.New, Warning: true, Reason: fmt.Sprintf(
			"%s, so records before %s will be late %s; to process them in order, read them with a source and operators "+
				"of their own, or reprocess the input with weir rebuild%s",
			subject, eventtime.Format(watermark), lateFate(g, s), skip)})
	}
	return changes
}

// continuesFrom reports whether p is a stored offset of s, in a topic that s still reads.
func continuesFrom(s *dag.SourceNode, p record.Position) bool {
	return subscription.SourceOf(p.Source) == s.Name && s.Reads(p.Topic)
}

// lateFate completes the sentence "records will be late ...". It names an operator for which
// records of s can be late, and the policy on_late, if there are both.
func lateFate(g *dag.Graph, s *dag.SourceNode) string {
	if o := g.LateFor(s.Name); o != nil && s.OnLate != nil {
		return fmt.Sprintf("for %s (on_late: %s)", g.Names.Step(o.Name), s.OnLate.Policy)
	}
	return "and be processed as they arrive"
}
