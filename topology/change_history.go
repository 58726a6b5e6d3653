package topology

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/eventtime"
)

// LateHistory returns a change for each source whose earlier records will be late, because the source
// or one of its topics is new and starts at the watermark of the sources that it meets. before and
// positions are those of the checkpoint. No state is lost by these changes.
func (g *Graph) LateHistory(before *Blueprint, positions []record.Position) (changes []Change) {
	for i := range g.Sources {
		s := &g.Sources[i]
		if !s.Time.IsEventTime() || s.rows != nil { // the changes of a table are never late
			continue
		}
		watermark, of := g.startingWatermark(s, positions)
		if watermark == record.NoTime {
			continue
		}
		// The start of a source applies only as long as the source has no offsets.
		resumes := slices.ContainsFunc(positions, s.continuesFrom)
		var subject, skip string
		switch was := before.source(s.Name); {
		case !resumes && (s.Start.Latest || !s.Start.At.IsZero() && s.Start.At.UnixMilli() >= watermark):
			continue
		case !resumes:
			subject, skip = "the source", "; to skip them, set start: "+eventtime.Format(watermark)
		case was == nil:
			subject = "the source continues from its earlier offsets, and"
		case s.TopicPattern != "" && s.TopicPattern != was.TopicPattern:
			subject = "each topic that the new topic_pattern adds"
		default:
			continue
		}
		changes = append(changes, Change{Operator: s.Name, Fate: New, Reason: fmt.Sprintf(
			"%s starts at the watermark of %s, so its records before %s will be late %s; to process them in order, read them with "+
				"a source and operators of their own, or reprocess the input in a new job%s",
			subject, of, eventtime.Format(watermark), g.lateFate(s), skip)})
	}
	return changes
}

func (s *SourceNode) continuesFrom(p record.Position) bool {
	return subscription.SourceOf(p.Source) == s.Name && s.Reads(p.Topic)
}

// startingWatermark returns the highest stored watermark of the sources that s meets, and the source
// that has it. The watermark is record.NoTime if there is none.
func (g *Graph) startingWatermark(s *SourceNode, positions []record.Position) (watermark int64, of string) {
	watermark, b := record.NoTime, g.Blueprint()
	for i := range g.Sources {
		other := &g.Sources[i]
		meets := slices.ContainsFunc(g.Operators, func(o OperatorNode) bool {
			timed := o.order != nil || o.rows != nil || o.usesWatermarks()
			return timed && b.reaches(s.Name, o.inputs()) && b.reaches(other.Name, o.inputs())
		})
		if !meets || !other.Time.IsEventTime() {
			continue
		}
		for _, p := range positions {
			if p.Clock.Timed && p.Clock.Watermark > watermark && other.continuesFrom(p) {
				watermark, of = p.Clock.Watermark, other.Name
			}
		}
	}
	return watermark, of
}

// lateFate says what becomes of a late record of s.
func (g *Graph) lateFate(s *SourceNode) string {
	for i := range g.Operators {
		if o := &g.Operators[i]; o.compiled.ReportsLate && s.OnLate != nil && g.streamsFrom(s.Name, o) {
			return fmt.Sprintf("for %s (on_late: %s)", o.Name, s.OnLate.Policy)
		}
	}
	return "and be processed as they arrive"
}
