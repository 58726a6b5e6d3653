package reload

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/formats/tablestart"
	"github.com/weirstream/weir/record"
)

// Consent is the value of --accept by which weir verify takes a new snapshot as the whole table.
const Consent = "snapshot"

// Input is one topic of a table source, as the job knows it.
type Input struct {
	// Table is the name of the source.
	Table, Topic string
	// HasEvents is true if the values are change events. Values decodes them, and is nil for JSON.
	HasEvents bool
	Values    *serde.Reader
	// SkipsErrors is true if the source goes on after a record error.
	SkipsErrors bool
	// Lost is true if the source has read a topic that was deleted since.
	Lost bool
	// MissedDeletes is true if the job has passed a gap in which compaction may have removed tombstones.
	// Requested is true if the user asks to reload the table.
	MissedDeletes, Requested bool
	// Reloaded has the starts of earlier reloads.
	Reloaded tablestart.Set
	// Ends, unless it is nil, has the offset in each partition from which records are ignored.
	Ends map[int32]int64
}

// Finding is an incident after which the job may have rows that the table has lost.
type Finding struct {
	Table string `json:"table"`
	Topic string `json:"topic"`
	// Incident is a clause that says what has happened.
	Incident string `json:"incident"`
	// Recreated is true if the job has rows from a deleted topic.
	Recreated bool `json:"recreated,omitempty"`
	// Proven is true if the topic proves that the rows before Start are gone.
	Proven bool `json:"proven,omitempty"`
	// Obstacle, unless it is empty, says why a reload may lose rows that the table still has.
	Obstacle string `json:"obstacle,omitempty"`
	// Start is where a reload begins. It is nil if none is possible, and Obstacle then says why.
	Start *tablestart.Start `json:"-"`
	// needed has the offset that the job must have reached in each partition.
	needed []int64
}

// IsReadAt reports whether a job at some positions has read the snapshot or the truncate. A replay
// ends at the job's offsets, and would otherwise delete rows that are still to come.
func (f *Finding) IsReadAt(positions []record.Position) bool {
	if f.Start == nil {
		return true
	}
	read := map[int]int64{}
	for _, p := range positions {
		if subscription.SourceOf(p.Source) == f.Table && p.Topic == f.Topic && !f.Start.TopicID.Replaces(p.TopicID) {
			read[int(p.Partition)] = p.Offset
		}
	}
	for p, offset := range f.needed {
		if read[p] < offset {
			return false
		}
	}
	return true
}

// Forbid notes that no reload is possible.
func (f *Finding) Forbid(obstacle string) { f.Obstacle, f.Start = obstacle, nil }

// Find returns the latest incident of an input since its last reload, or nil. It reads the whole
// topic from that reload on, and the part before the incident a second time.
func Find(ctx context.Context, client *scan.Client, in Input) (*Finding, error) {
	topic, err := client.Describe(ctx, in.Topic)
	if err != nil {
		return nil, err
	}
	earlier, wasReloaded := in.Reloaded.Of(in.Topic, topic.ID)
	s := search{
		Input: in, events: newEventReader(client, topic, &in), survey: newSurvey(len(topic.Spans)),
		earlier: earlier, recreated: in.Lost && !wasReloaded, start: tablestart.Start{TopicID: topic.ID},
	}
	for p, span := range topic.Spans {
		span.From = max(span.From, earlier.Offset(int32(p))) //nolint:gosec // a partition
		if in.Ends != nil {
			span.To = max(span.From, min(span.To, in.Ends[int32(p)])) //nolint:gosec // a partition
		}
		s.spans = append(s.spans, span)
		s.start.Offsets, s.start.Seen = append(s.start.Offsets, span.From), append(s.start.Seen, span.To)
	}

	if err := s.events.findMarks(ctx); err != nil {
		return nil, err
	}
	if s.events.hasMarks || s.recreated {
		if err := s.findStart(ctx); err != nil {
			return nil, err
		}
	}
	return s.finding(ctx), nil
}

// search is the work of Find.
type search struct {
	Input
	events *eventReader
	// earlier is the start of the last reload, or zero. spans are the offsets from there on.
	earlier   tablestart.Start
	spans     []scan.Span
	recreated bool

	survey *survey
	// beginning is the event at which the table begins again, and start is the point of that event.
	beginning event
	start     tablestart.Start
	// hasEarlier is true if any event precedes start.
	hasEarlier bool
	// tied is true if an event in another partition has the very time of a truncate.
	tied bool
	// unclear is true if the snapshot may have begun before start.
	unclear bool
}

// findStart sets the fields from survey on.
func (s *search) findStart(ctx context.Context) error {
	err := s.events.eachPartition(ctx, s.spans, func(e *event) bool {
		s.survey.add(e)
		return true
	})
	s.beginning = s.survey.beginning(s.events.compacted)
	if err != nil || !s.beginning.exists() {
		return err
	}

	b, offsets := &s.beginning, slices.Clone(s.start.Offsets)
	var earlierRow event
	err = s.events.eachPartition(ctx, s.spans, func(e *event) bool {
		if !precedes(e, b) {
			s.tied = s.tied || b.Role == envelope.Truncate && e.partition != b.partition && e.Read == b.Read
			return false
		}
		if e.Role.InSnapshot() {
			earlierRow.keepLater(e)
		}
		offsets[e.partition], s.hasEarlier = e.offset+1, true
		return true
	})

	s.unclear = s.hasEarlier && (s.survey.mayContinue(b, &earlierRow) || s.events.hasBrokerTimes && len(s.spans) > 1)
	// A recreated topic and an earlier reload give a start that loses no row.
	if s.unclear && b.Role != envelope.Truncate && (s.recreated || !s.isNew(b)) {
		s.unclear, s.hasEarlier = false, false
	} else {
		s.start.Offsets = offsets
	}
	return err
}

// finding returns the result of Find.
func (s *search) finding(ctx context.Context) *Finding {
	f := &Finding{Table: s.Table, Topic: s.Topic, Recreated: s.recreated, Start: &s.start}
	switch b := &s.beginning; {
	case b.Role == envelope.Truncate:
		f.Incident, f.Proven = "table "+s.Table+" was truncated", true
	case s.recreated:
		f.Incident = "topic " + s.Topic + " was recreated"
	// If retention has deleted all earlier events, only the job has the rows from before the snapshot.
	case s.hasEarlier, b.Role == envelope.FirstRow && slices.ContainsFunc(s.partitions(), s.isTrimmed):
		f.Incident = "topic " + s.Topic + " has a new snapshot"
	case s.isNew(&s.survey.incremental) && !s.MissedDeletes:
		f.Incident = "topic " + s.Topic + " has an incremental snapshot"
		f.Forbid("that does not show which rows are gone, as a blocking snapshot would")
		return f
	case s.mayHaveMissedDeletes(ctx):
		return s.afterCompaction(f)
	default:
		return nil
	}

	f.Obstacle = s.obstacle(ctx)
	for _, p := range s.partitions() {
		f.needed = append(f.needed, s.needed(p))
	}
	return f
}

func (s *search) partitions() (all []int32) {
	for p := range s.spans {
		all = append(all, int32(p)) //nolint:gosec // a partition
	}
	return all
}

// isTrimmed reports whether retention has deleted records of a partition since the last reload.
func (s *search) isTrimmed(p int32) bool { return s.spans[p].From > s.earlier.Offset(p) }

// isNew reports whether e exists, and was written since the last reload.
func (s *search) isNew(e *event) bool {
	seen := s.earlier.Seen
	return e.exists() && (int(e.partition) >= len(seen) || e.offset >= seen[e.partition])
}

// needed returns the offset that the job must have reached in a partition.
func (s *search) needed(p int32) int64 {
	if !s.beginning.exists() { // any record may belong to the snapshot
		return s.events.ends[p]
	}
	if last := &s.survey.runs[p].last; last.exists() {
		return max(s.start.Offsets[p], last.offset+1)
	}
	return s.start.Offsets[p]
}

// obstacle returns why the records from s.start on may lack rows of the table, or "".
func (s *search) obstacle(ctx context.Context) string {
	b := &s.beginning
	switch {
	case s.survey.mixed:
		return "the topic has the events of several database tables"
	case s.tied:
		return "another partition has a change of the same time, which may be earlier or later"
	case s.unclear:
		return "the topic does not show where the snapshot begins, or which changes came before it"
	case b.Role.InSnapshot() && !s.survey.isComplete():
		return "the last row of the snapshot has not arrived, or is no longer in the topic"
	case s.events.hasMarks && !b.exists() && !s.survey.incremental.exists():
		return "the new topic has no snapshot"
	case !slices.ContainsFunc(s.spans, func(span scan.Span) bool { return span.To > 0 }):
		return "the new topic is empty"
	case s.mayLackRecords(ctx):
		return "Kafka may have deleted records that came after that"
	case s.mayLackLargeValues():
		return lacksLargeValues
	}
	return ""
}

const lacksLargeValues = "compaction may have removed large values that later updates leave out"

// mayLackLargeValues reports whether a replay may skip an update whose large value is lost. Without
// SkipsErrors, it stops there.
func (s *search) mayLackLargeValues() bool {
	return s.SkipsErrors && s.events.compacted && s.events.hasPlaceholders
}

// mayLackRecords reports whether retention may have deleted records after the beginning. That is
// possible in a partition without any earlier event, unless the beginning is too recent.
func (s *search) mayLackRecords(ctx context.Context) bool {
	b := &s.beginning
	isMarked := b.Role == envelope.FirstRow || b.Role == envelope.Truncate
	isInDoubt := func(p int32) bool {
		return s.isTrimmed(p) && s.start.Offsets[p] == s.spans[p].From && (!isMarked || p != b.partition)
	}
	if !slices.ContainsFunc(s.partitions(), isInDoubt) {
		return false
	}
	return !isMarked || !s.retains(ctx, time.UnixMilli(b.written))
}

// retains reports whether the settings of the topic are known to keep all records since a time.
func (s *search) retains(ctx context.Context, since time.Time) bool {
	const byTime, bySize = "retention.ms", "retention.bytes"
	all, _ := s.events.client.Cluster.TopicSettings(ctx, []string{s.Topic}, byTime, bySize) // unknown means no
	millis, err := strconv.ParseInt(all[s.Topic][byTime], 10, 64)
	return err == nil && all[s.Topic][bySize] == "-1" && (millis < 0 || time.Since(since).Milliseconds() < millis)
}
