package repair

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// scopeOf decides what the request does to each output. It returns nil if the replay lacks no input
// and has no horizon.
func (j *Job) scopeOf(
	ctx context.Context, request *checkpoint.Rebuild, from *checkpoint.Savepoint,
) (*checkpoint.Scope, error) {
	if request.Scope != nil {
		return request.Scope, nil
	}
	l, err := j.findLosses(ctx, from)
	if err != nil || len(l.latest) == 0 && request.Since.IsZero() {
		return nil, err
	}

	g := j.Settings.Graph
	scope := &checkpoint.Scope{Missing: l.latest, Starts: l.starts}
	unchanged, proven := topology.UnchangedOutputs(g, []byte(j.Last.Plan)), map[string]bool{}
	for _, t := range j.sinkTopics() {
		e := j.evidenceFor(&t, request, l)
		was := j.Last.Written.Topic(e.topic)
		e.unchanged = e.exists && unchanged[e.topic] && was.Timing == t.written.Timing && was.Keys == t.written.Keys

		d := e.decide()
		scope.Decisions = append(scope.Decisions, d)
		if d.Treatment == checkpoint.Complete || d.Treatment == checkpoint.FromHorizon {
			maps.Copy(proven, topology.StreamsBefore(g, e.topic))
		}
	}
	maps.DeleteFunc(scope.Starts, func(source string, _ []int64) bool { return !proven[subscription.SourceOf(source)] })
	return scope, nil
}

// evidenceFor sets all fields but unchanged.
func (j *Job) evidenceFor(t *sinkTopic, request *checkpoint.Rebuild, l *losses) evidence {
	g, topic, floor := j.Settings.Graph, t.written.Topic, record.NoTime
	if !request.Since.IsZero() {
		floor = request.Since.UnixMilli() - 1
	}
	upstream := topology.StreamsBefore(g, topic)
	e := evidence{
		topic: topic, upserts: t.use.Upserts, exists: includes(j.Last.Outputs, t.Topic), cause: l.cause(upstream),
		named:     slices.Contains(request.Accepted, Risk{Kind: LostHistory, Topic: topic}.Consent()),
		lost:      topology.ReachOf(g, topic, l.latest, record.NoTime),
		excluded:  topology.ReachOf(g, topic, nil, floor),
		both:      topology.ReachOf(g, topic, l.latest, floor),
		watermark: record.EndOfTime,
	}

	times := j.eventTimes()
	for _, s := range j.Sources {
		name := subscription.SourceOf(s.Name)
		if !upstream[name] || s.Table && !s.ReadAsOf {
			continue
		}
		e.hasStart = e.hasStart || !s.Start.At.IsZero()
		e.watermark = min(e.watermark, j.watermarkOf(&s, times[name]))
	}
	return e
}

// watermarkOf returns the watermark that a source has at the cut at least, or record.NoTime.
func (j *Job) watermarkOf(s *topology.Source, is checkpoint.EventTime) int64 {
	var all []int64
	for _, p := range positionsOf(s, j.Last.Positions) {
		if clock := j.clockAfter(p, is); clock.Timed {
			all = append(all, clock.Watermark)
		}
	}
	if len(all) == 0 {
		return record.NoTime
	}
	return slices.Min(all)
}

// applyScope limits the plan to plan.Scope, and adds a risk for each output that loses history.
func (j *Job) applyScope(plan *Rebuild) {
	if plan.Scope == nil {
		return
	}

	plan.Incomplete = slices.Sorted(maps.Keys(plan.Scope.Missing))
	plan.Horizons = map[string]checkpoint.Horizon{}
	for _, d := range plan.Scope.Decisions {
		if d.Horizon != (checkpoint.Horizon{}) {
			plan.Horizons[d.Topic] = d.Horizon
		}
		switch d.Treatment {
		case checkpoint.Kept:
			plan.Kept = append(plan.Kept, d.Topic)
		case checkpoint.Lossy:
			text := "the totals and rows of topic " + d.Topic + " will lose history, because " + d.Reason
			plan.Risks = append(plan.Risks, Risk{Kind: LostHistory, Topic: d.Topic, Text: text})
		}
	}

	plan.Outputs = slices.DeleteFunc(plan.Outputs, func(c checkpoint.Correction) bool {
		return slices.Contains(plan.Kept, c.Topic)
	})
	for i, c := range plan.Outputs {
		d, upstream := plan.Scope.Of(c.Topic), topology.StreamsBefore(j.Settings.Graph, c.Topic)
		lacksInput := slices.ContainsFunc(plan.Incomplete, func(source string) bool { return upstream[source] })
		plan.Outputs[i].Partial = d.Treatment == checkpoint.Lossy || lacksInput && d.Horizon.Last == ""
	}
}

// HidesPartialRows reports whether a source lacks records, and no window without them reaches an
// output. s may be nil.
func HidesPartialRows(s *checkpoint.Scope, source string) bool {
	if s == nil {
		return false
	}
	_, lacks := s.Missing[source]
	isLossy := func(d checkpoint.Decision) bool { return d.Treatment == checkpoint.Lossy }
	return lacks && !slices.ContainsFunc(s.Decisions, isLossy)
}
