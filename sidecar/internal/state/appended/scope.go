// Package appended compares an append topic with a replay of its input, for weir verify.
//
// The records are compared as a multiset, or by the last one of each key if they are the updates of a
// running total. The comparison ends at one checkpoint of the job, which has the end offsets of the
// topic. Its beginning is less exact, because each of these can cut it off:
//
//   - An edit. The checkpoint tells where the present query's records begin, and which input it has
//     skipped (checkpoint.QueryStart). A query without state is compared exactly from there. One with
//     windows is compared from the first window that the edit cannot have affected. Any other needs a
//     savepoint.
//   - The retention of the input, after which the same rules apply.
//   - The retention of the topic itself; see retention.go.
//   - --since, which goes by the timestamps of the records.
//
// A Scope has the outcome of these rules. A Comparison reads the topic, takes the results of the
// replay, and gives each record its class in package multiset.
package appended

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// estimateMargin allows for deleted input records that were later than the horizon assumes.
const estimateMargin = time.Minute

// crossingMargin is how far before the period the replay must be complete, if a record can have another
// timestamp than its result. An earlier result cannot prove a record of the period.
const crossingMargin = time.Hour

// Facts are what decides the scope of a topic.
type Facts struct {
	Graph *topology.Graph
	Topic string
	// Last is the checkpoint at which the comparison ends.
	Last *checkpoint.Manifest
	// Savepoint is the one at which the replay starts, or nil.
	Savepoint *checkpoint.Savepoint
	// Since is the value of --since, or zero.
	Since time.Time
	// Horizon is the time before which the replay lacks input, or zero. Loss says why.
	Horizon time.Time
	Loss    string
}

// Scope tells which records of a topic are compared. Times are in milliseconds, or record.NoTime.
type Scope struct {
	Facts
	// Obstacle says why no record can be compared. The other fields are meaningless unless it is empty.
	Obstacle string
	// NeedsSavepoint is true if a replay from a savepoint may overcome the obstacle.
	NeedsSavepoint bool

	use     topology.AppendUse
	written *checkpoint.Appended
	// from has the first compared offset of each partition. before says what lies before them.
	from   []int64
	before string
	// skipped is the input whose results are not in that range.
	skipped []checkpoint.SkippedInput
	// period is when the records that the user asks for begin. No record before since is compared. A
	// record of the job before provable may have no result in the replay.
	period, since, provable int64
	// complete is the time from which the replay has just the results that the job has written.
	complete int64
	// timesVary is true if a record can have another timestamp than its match in the replay. Only then may
	// a record from before the compared time match a later one. It would otherwise hide an extra copy.
	timesVary bool
	// isExact is true if no record outside the range can be the match of one inside.
	isExact bool
	// shortfalls say which records of the period are not compared.
	shortfalls []string
}

// ScopeOf applies the rules of the package comment.
func ScopeOf(f Facts) *Scope {
	s := &Scope{
		Facts: f, use: topology.AppendUseOf(f.Graph, f.Topic), written: f.Last.Written.AppendedTo(f.Topic),
		period: record.NoTime, since: record.NoTime, provable: record.NoTime,
	}
	if s.written == nil {
		s.Obstacle = "the job's last checkpoint lacks the offsets of the topic; verify once the job runs this release"
		return s
	}
	if !f.Since.IsZero() && !s.use.HasOwnTimes {
		s.period = f.Since.UnixMilli()
	}
	s.from, s.timesVary = s.written.Start.From, s.use.JoinsStreams
	s.before = "the records before " + textOf(s.written.Start.Time.UnixMilli()) + " are from an earlier script or job"

	// A record that was redriven can have its result after the original's place.
	hasDeadLetters := slices.ContainsFunc(f.Graph.Outputs(nil), func(t string) bool { return f.Graph.SinkOf(t) == nil })
	s.isExact = !topology.UseOf(f.Graph, f.Topic).Waits && !hasDeadLetters && s.isSettled()

	if f.Savepoint != nil {
		s.startAtSavepoint()
	} else {
		s.startAtQuery()
	}
	if !f.Horizon.IsZero() {
		s.allowForLoss()
	}
	s.complete, s.since = max(s.since, s.provable), max(s.since, s.period)
	return s
}

func (s *Scope) isSettled() bool {
	return s.Last.Written.SettledFor(s.Topic).Checkpoint == s.Last.Checkpoint
}

// startAtSavepoint sets the scope of a replay that has the state which the job had.
func (s *Scope) startAtSavepoint() {
	start, saved := &s.written.Start, checkpoint.FindAppended(s.Savepoint.Appended, s.Topic)
	switch {
	case saved != nil && saved.Start.Time.Equal(start.Time):
		s.from, s.before = saved.Ends, "the replay starts at savepoint "+s.Savepoint.Name+", which is from "+
			textOf(s.Savepoint.Taken.UnixMilli())
	case !start.Continued || start.Checkpoint != s.Savepoint.Checkpoint:
		s.Obstacle = "savepoint " + s.Savepoint.Name + " is older than the query, or lacks the offsets of its topic"
	}
}

// startAtQuery sets the scope of a replay from an empty state, which also reads the skipped input.
func (s *Scope) startAtQuery() {
	start := &s.written.Start
	s.skipped = start.Skipped
	if start.Horizon != 0 {
		s.since = max(s.since, start.Horizon)
	}

	switch reach := topology.ReachOf(s.Graph, s.Topic, s.latestSkipped(), record.NoTime); {
	case start.Edited && s.use.FromTables:
		s.needSavepoint("it follows the changes of a table")
	case reach == nil:
	case !reach.Stateful:
		// Some results of the skipped input may have been on their way.
		if start.Unsettled || topology.UseOf(s.Graph, s.Topic).Waits {
			s.isExact, s.provable = false, reach.Time+1
		}
		if len(s.skipped) == 0 && !s.use.HasOwnTimes { // only the time of the start is known
			s.isExact, s.since = false, max(s.since, reach.Time+1)
		}
	case reach.Obstacle == "" && !s.use.HasOwnTimes:
		s.skipped = nil
		s.cutOff(reach.Time+1, "the state before the query's start at "+textOf(start.Time.UnixMilli())+" is unknown")
	case start.Edited:
		s.needSavepoint(cmp.Or(reach.Obstacle, hasOwnTimes))
	}
}

// latestSkipped returns, by source, the latest time of the input that the replay reads although the
// query has skipped it. If a source has begun at its latest offsets, only that moment is known.
func (s *Scope) latestSkipped() map[string]int64 {
	start, latest := &s.written.Start, map[string]int64{}
	for _, source := range s.Graph.Sources {
		isRelative := source.Start != topology.Start{At: source.Start.At}
		if source.Start.Latest && !source.Shape.Table && !start.Time.IsZero() {
			latest[source.Name] = start.Time.UnixMilli()
		}
		found := record.NoTime
		for _, in := range start.Skipped {
			if subscription.SourceOf(in.Source) == source.Name || in.Topic == source.Topic {
				found = max(found, in.Latest)
			}
		}
		if found != record.NoTime && (start.Edited || isRelative) {
			latest[source.Name] = found
		}
	}
	return latest
}

const hasOwnTimes = "the timestamps of its records are not their event times"

func (s *Scope) needSavepoint(because string) {
	s.NeedsSavepoint = true
	s.Obstacle = "the query has continued the state of an earlier script, and " + because
}

// allowForLoss leaves out the results that need the input before s.Horizon.
func (s *Scope) allowForLoss() {
	const anyTime = 0
	horizon := s.Horizon.UnixMilli()
	switch reach := topology.ReachOf(s.Graph, s.Topic, nil, anyTime); {
	case s.use.HasOwnTimes:
		s.NeedsSavepoint, s.Obstacle = true, s.Loss+", and "+hasOwnTimes
	case reach == nil || reach.Stateful:
		s.cutOff(horizon, s.Loss)
	default: // the results of the remaining input are all right
		s.provable = max(s.provable, horizon+estimateMargin.Milliseconds())
		s.noteShortfall(s.provable, s.Loss)
	}
}

// cutOff leaves out the records before a time.
func (s *Scope) cutOff(at int64, because string) {
	s.since = max(s.since, at)
	s.noteShortfall(at, because)
}

func (s *Scope) noteShortfall(before int64, because string) {
	if before > s.period {
		s.shortfalls = append(s.shortfalls,
			because+", so the records before "+textOf(before)+" cannot be computed"+sinceAdvice)
	}
}

const sinceAdvice = "; a later --since checks only a recent period"

// textOf returns a time, rounded up to a second.
func textOf(millis int64) string { return time.UnixMilli(millis + 999).UTC().Format(time.RFC3339) }

// Floor returns the latest time up to which no input record can affect a compared record. It is
// record.NoTime if the replay needs all input. Call it after Open, which reads the topic's settings.
func (s *Scope) Floor() int64 {
	if s.period == record.NoTime || s.Savepoint != nil || s.use.FromTables {
		return record.NoTime
	}
	first := s.firstNeeded()
	for back := time.Second.Milliseconds(); back < first; back *= 2 {
		unread := map[string]int64{}
		for _, source := range s.Graph.Sources {
			if !source.Shape.Table {
				unread[source.Name] = first - back
			}
		}
		switch reach := topology.ReachOf(s.Graph, s.Topic, unread, record.NoTime); {
		case reach == nil || reach.Obstacle != "":
			return record.NoTime
		case reach.Time < first:
			return first - back
		}
	}
	return record.NoTime
}

// firstNeeded returns the time of the first result that the comparison of a period needs.
func (s *Scope) firstNeeded() int64 {
	if s.timesVary {
		return s.since - crossingMargin.Milliseconds()
	}
	return s.since
}

// skippedIn returns the first offsets of a source in the plan whose results are compared, or nil. A
// renamed source gets those of its topic.
func (s *Scope) skippedIn(source *topology.Source) (ends []int64) {
	for _, in := range s.skipped {
		if in.Topic == source.Topic && !source.Table && (ends == nil || in.Source == source.Name) {
			ends = in.Ends
		}
	}
	return ends
}

// offsetIn returns the offset of a partition in a list, which is 0 if the list is too short.
func offsetIn(offsets []int64, partition int32) int64 {
	if partition < 0 || int(partition) >= len(offsets) {
		return 0
	}
	return offsets[partition]
}
