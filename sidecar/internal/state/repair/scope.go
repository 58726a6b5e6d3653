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

// The scope of a rebuild says, for each output topic, which rows it may change. This file gathers
// the facts about each output, lets decision.go decide, and applies the result to the plan. Input
// that the replay lacks, as when Kafka has deleted it, is called a loss; see missing.go.

// scopeOf decides what the request does to each output. from is the savepoint at which the replay
// starts, or nil for an empty state. scopeOf returns nil if the replay computes all outputs from
// all input.
func (j *Job) scopeOf(
	ctx context.Context, request *checkpoint.Rebuild, from *checkpoint.Savepoint,
) (*checkpoint.Scope, error) {
	// The command weir rebuild may have replayed part of the input already (head_start.go). The
	// request then has the scope of that replay, and the job must continue with the same one.
	if request.Scope != nil {
		return request.Scope, nil
	}

	e := j.edit()
	l, err := j.findLosses(ctx, from, j.tableStarts(request))
	// A replay from a savepoint gets its tables from there. Only one from an empty state may take
	// them from the job's state.
	var tables []string
	if err == nil && from == nil {
		tables, err = e.chooseTables(ctx, request, l)
	}
	if err != nil {
		return nil, err
	}

	scope := &checkpoint.Scope{Missing: maps.Clone(l.latest), Starts: l.starts, Tables: tables}
	for _, t := range j.sinkTopics() {
		own := e.lossesOf(&t, l, from)
		facts := j.evidenceFor(&t, request, own)
		facts.unchanged = e.unchanged[facts.topic]
		d := facts.decide()
		if slices.Contains(request.Compared, facts.topic) && !facts.keep {
			d = facts.decideCompared()
		}
		scope.Decisions = append(scope.Decisions, d)
		if d.Treatment != checkpoint.Kept {
			addMissing(scope, own)
		}
	}
	j.trimStartsAndTables(scope)

	// No input is missing, no table comes from the job's state, --since is not given, and every
	// output is corrected in full.
	isLimited := func(d checkpoint.Decision) bool { return d.Treatment != checkpoint.Complete }
	if len(scope.Missing)+len(scope.Tables) == 0 && request.Since.IsZero() &&
		!slices.ContainsFunc(scope.Decisions, isLimited) {
		return nil, nil
	}
	return scope, nil
}

// addMissing merges the losses of one query into scope.Missing, which has for each source the
// latest event time of a missing record.
func addMissing(scope *checkpoint.Scope, l *losses) {
	for source, latest := range l.latest {
		if known, lacks := scope.Missing[source]; !lacks || latest > known {
			scope.Missing[source] = latest
		}
	}
}

// trimStartsAndTables removes the entries of scope.Starts and scope.Tables that no decision needs.
//
// Starts has the first offsets that the decisions assume the replay can read. If Kafka deletes
// further records meanwhile, CheckStarts makes the rebuild begin again. That is necessary only for
// the sources of an output that is corrected in full or from a horizon, so only those stay.
//
// Tables names the sources whose rows come from the job's state. Only those stay that a replayed
// output reads.
func (j *Job) trimStartsAndTables(scope *checkpoint.Scope) {
	proven, replayed := map[string]bool{}, map[string]bool{}
	for _, d := range scope.Decisions {
		upstream := topology.StreamsBefore(j.Settings.Graph, d.Topic)
		if d.Treatment != checkpoint.Kept {
			maps.Copy(replayed, upstream)
		}
		if d.Treatment == checkpoint.Complete || d.Treatment == checkpoint.FromHorizon {
			maps.Copy(proven, upstream)
		}
	}
	maps.DeleteFunc(scope.Starts, func(source string, _ []int64) bool { return !proven[subscription.SourceOf(source)] })
	scope.Tables = slices.DeleteFunc(scope.Tables, func(source string) bool { return !replayed[source] })
}

// evidenceFor gathers the facts from which the treatment of one output is decided. l is the input
// that its query lacks. The caller sets the field unchanged.
func (j *Job) evidenceFor(t *sinkTopic, request *checkpoint.Rebuild, l *losses) evidence {
	// floor is the last millisecond before --since, or record.NoTime.
	g, topic, floor := j.Settings.Graph, t.written.Topic, record.NoTime
	if !request.Since.IsZero() {
		floor = request.Since.UnixMilli() - 1
	}
	upstream := topology.StreamsBefore(g, topic)
	e := evidence{
		topic: topic, upserts: t.use.Upserts, exists: includes(j.Last.Outputs, t.Topic), cause: l.cause(upstream),
		named:     namesLostHistory(request, topic),
		keep:      slices.Contains(request.Keep, topic),
		also:      slices.Contains(request.Also, topic),
		lost:      topology.ReachOf(g, topic, l.latest, record.NoTime),
		excluded:  topology.ReachOf(g, topic, nil, floor),
		both:      topology.ReachOf(g, topic, l.latest, floor),
		watermark: record.EndOfTime,
		stateless: j.Last.Lost != nil,
	}

	times := j.eventTimes()
	for _, s := range j.Sources {
		name := subscription.SourceOf(s.Name)
		// Find the lowest watermark of this query's sources, and whether one has a start time. A
		// table is skipped, because the query needs only its current rows and not its history, unless
		// a temporal join reads it (FOR SYSTEM_TIME AS OF an event time).
		if !upstream[name] || s.Table && !s.ReadAsOf {
			continue
		}
		e.hasStart = e.hasStart || !s.Start.At.IsZero()
		e.watermark = min(e.watermark, j.watermarkOf(&s, times[name]))
	}
	return e
}

// watermarkOf returns a lower bound for the watermark of a source at the end of the replay, or
// record.NoTime. The last argument describes the source's event time in the new pipeline.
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

	dropKeptCorrections(plan.Repair)
	// A correction normally deletes a key for which the replay has no result. But that key may lack
	// a result only because its input is gone, so a Partial correction leaves its row alone. Partial
	// is set if the topic loses history. It is also set if input is missing and the keys contain no
	// time (Horizon.Last is empty), so that a key does not show whether it is before the horizon.
	for i, c := range plan.Outputs {
		d, lacksInput := plan.Scope.Of(c.Topic), j.readsAny(c.Topic, plan.Incomplete)
		hasUndatedKeys := d.Treatment == checkpoint.FromHorizon && d.Horizon.Last == ""
		plan.Outputs[i].Partial = d.Treatment == checkpoint.Lossy || lacksInput && hasUndatedKeys
	}
}

// readsAny reports whether the query of a topic reads one of the sources.
func (j *Job) readsAny(topic string, sources []string) bool {
	upstream := topology.StreamsBefore(j.Settings.Graph, topic)
	return slices.ContainsFunc(sources, func(source string) bool { return upstream[source] })
}

// dropKeptCorrections removes the kept topics from the outputs that r corrects.
func dropKeptCorrections(r *checkpoint.Repair) {
	r.Outputs = slices.DeleteFunc(r.Outputs, func(c checkpoint.Correction) bool {
		return slices.Contains(r.Kept, c.Topic)
	})
}

// HidesPartialRows reports whether a source lacks records, and the scope s ensures that no window
// that is incomplete for that reason is written to any output. The caller then need not report
// incomplete windows. s may be nil.
func HidesPartialRows(s *checkpoint.Scope, source string) bool {
	if s == nil {
		return false
	}
	_, lacks := s.Missing[source]
	isLossy := func(d checkpoint.Decision) bool { return d.Treatment == checkpoint.Lossy }
	return lacks && !slices.ContainsFunc(s.Decisions, isLossy)
}
