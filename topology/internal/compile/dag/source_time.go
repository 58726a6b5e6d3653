package dag

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/verb"
)

// This file handles the "time" section of a source in a pipeline file, such as time: {from:
// placed_at, disorder: 5s}. It declares the keys, holds their compiled form, and builds the step
// that gives each record its event time. check/source_time.go validates the section.

// TimeProperty describes the "time" section of a source. SourceSpec.Time holds its value.
func TimeProperty() verb.Property {
	return verb.Property{
		Name: "time", Form: verb.Section,
		Doc: "Gives the source event time and watermarks, which windows and most joins need.",
		Keys: []verb.Property{
			{
				Name: "from", Doc: "Expression of the event time: a number since the Unix epoch, also in a string, " +
					"or a time such as 2026-01-31T08:00:00Z or 2026-01-31 08:00:00. " +
					"A time without an offset is in UTC. The default is the Kafka timestamp.",
			},
			{Name: "unit", Enum: eventtime.Units(), Doc: "Unit of a numeric time.from; ms by default."},
			{
				Name: "disorder", Required: true, Doc: "How far a record may lie behind the greatest event time of " +
					"its partition without being late, such as 5s. Results wait that long.",
			},
			{
				Name: "ahead", Doc: "A record goes to on_error if its event time is more than this after its Kafka " +
					"timestamp, or, without time.from, after the wall clock; 1h by default.",
			},
			{
				Name: "invalid", Enum: []string{"error", "keep"},
				Doc: "What happens to a record whose time is missing, invalid or beyond time.ahead: error (the default) " +
					"sends it to on_error, and keep passes it on. Without a valid time, it takes the greatest one " +
					"of its partition. SQL sets keep if only TTLs need the time.",
			},
			{
				Name: "timestamp", Enum: []string{"replace", "keep"},
				Doc: "The timestamp that sinks and expressions see: replace (the default) gives them the event time, " +
					"and keep the Kafka timestamp. The row of a closed window has its own time either way. " +
					"SQL sets keep if only TTLs need the time.",
			},
			{
				Name: "idle", Doc: "A partition that is read to its end and has delivered no event time for this " +
					"long is idle, and follows what time.follow says; 10s by default, or never. " +
					"Outages and open transactions do not count.",
			},
			{
				Name: "follow", Enum: []string{"table", "data", "clock"},
				Doc: "What the watermark of an idle partition follows. table is the other partitions of its source, " +
					"so results wait while the whole source is quiet. data is all partitions with which it shares " +
					"an operator with state, and clock is the wall clock; both make records late after an upstream " +
					"outage. The default is data if time.idle is set or no result needs the event time, " +
					"and table otherwise.",
			},
			{
				Name: "order", Enum: []string{"always", "on_demand"},
				Doc: "When the tables downstream, their readers and top wait for the watermark: always (the default), " +
					"or on_demand, which is only if an operator after them needs the order of time. SQL sets on_demand.",
			},
			{
				Name: "versions", Enum: []string{"offset", "event_time"},
				Doc: "Which of two rows of a table a join with at: as_of keeps if they arrive out of order: " +
					"that with the higher offset (the default), or that with the later event_time.",
			},
			{
				Name: "partial_windows", Enum: []string{"skip", "write"},
				Doc: "What happens to a window that may have records before start: skip (the default) writes no row " +
					"for it, and write gives the result of the records from start on.",
			},
			{
				Name: "deletes", Enum: []string{"timestamp", "partition"},
				Doc: "From when a delete counts in the table of window_rows or of a join with at: as_of: " +
					"from its own timestamp (the default), or from the greatest event time of its partition.",
			},
		},
	}
}

// Timing tells how the watermark of a source's partitions advances.
type Timing struct {
	// Disorder is subtracted from the greatest event time of a partition.
	Disorder time.Duration
	// Ahead is how far an event time may lie in the future.
	Ahead time.Duration
	// Idle is the time without records after which a partition is idle, and 0 for never.
	Idle time.Duration
	// FollowClock makes the watermark of an idle partition follow the wall clock.
	FollowClock bool
	// FollowTable keeps that watermark from rising beyond the event times of its own source.
	// HoldsFront does the same for record.Front.Settled. quiet_tables.go sets both by default.
	FollowTable, HoldsFront bool
	// StatesFollow is true if the pipeline has time.idle or time.follow, so that no default applies.
	StatesFollow bool
	// Preload makes the initial rows of a table valid since the beginning of time
	// (record.Beginning), so that a join finds them for a record of any time.
	Preload bool
	// Estimated marks a source without event time. Its watermark is made from Kafka timestamps, and
	// serves only to remove state.
	Estimated bool
	// FiresTimers is true if the estimated watermark fires timers. Every estimate does, so the
	// compiler always sets it together with Estimated.
	FiresTimers bool
	// KeepsInvalid is true for time.invalid: keep.
	KeepsInvalid bool
}

// IsEventTime reports whether the source has event time. It is false for a nil or an estimated
// Timing.
func (t *Timing) IsEventTime() bool { return t != nil && !t.Estimated }

// ClockTolerance is how far an event time may lie in the future before Weir assumes that the
// producer's clock runs fast. It is at least Disorder: a time that is ahead by less does not push
// the watermark past the present, so records with correct times do not become late. It is also at
// least a second, because clocks commonly differ by that much.
func (t *Timing) ClockTolerance() time.Duration { return max(t.Disorder, time.Second) }

// The defaults of time.ahead and time.idle.
const (
	DefaultAhead = time.Hour
	DefaultIdle  = 10 * time.Second
)

// EstimatedTiming returns the watermark settings for a source without event time that feeds an
// operator with expiry. That watermark comes from Kafka timestamps.
func EstimatedTiming() *Timing {
	return &Timing{Ahead: DefaultAhead, Idle: time.Minute, FollowClock: true, Estimated: true, FiresTimers: true}
}

// TimeExtraction is time.from and time.unit. Program is nil for the Kafka timestamp.
type TimeExtraction struct {
	Scope   *expression.Scope
	Program *expression.Program
	Unit    string
}

// LateFor returns the first operator for which a record of a source can be late, or nil.
//
// Only records of a stream count, because the changes of a table are never late.
func (g *Graph) LateFor(source string) *OperatorNode {
	for i := range g.Operators {
		if o := &g.Operators[i]; o.Compiled.ReportsLate && slices.Contains(g.Merged(o.Inputs()).Streams, source) {
			return o
		}
	}
	return nil
}

// ReadsAsOf reports whether the table of a source, or a table made of it, reaches an operator for
// which records can be late. Such an operator reads rows by event time, as a join with at: as_of
// does.
func (g *Graph) ReadsAsOf(source string) bool {
	return slices.ContainsFunc(g.Operators, func(o OperatorNode) bool {
		return o.Compiled.ReportsLate && slices.Contains(g.Merged(o.Inputs()).Tables, source)
	})
}

// DescribeTime returns the description of the step that assigns event times. The instances of a
// cluster compare this text to check that they run the same plan, so its wording must not change
// between releases.
func (s *SourceNode) DescribeTime() string {
	from, t := "the Kafka timestamp", s.Time
	if p := s.Extraction.Program; p != nil {
		from = fmt.Sprintf("%s (%s)", p.Source(), s.Extraction.Unit)
	}
	idle := "never idle"
	if t.Idle > 0 {
		idle = fmt.Sprintf("idle after %v, following the %s",
			t.Idle, map[bool]string{false: "data", true: "clock"}[t.FollowClock])
	}
	if t.Preload {
		idle += ", preloaded"
	}
	if s.UndatedDeletes {
		idle += ", deletes at the time of their partition"
	}
	if s.Versions {
		idle += ", versions by event time"
	}
	if s.OrderOnDemand {
		idle += ", order on demand"
	}
	if t.KeepsInvalid {
		idle += ", invalid times replaced"
	}
	if s.PartialWindows {
		idle += ", partial windows"
	}
	return fmt.Sprintf("event time from %s, disorder %v, at most %v ahead, %s", from, t.Disorder, t.Ahead, idle)
}

// BuildTime builds the step that assigns event times.
func (s *SourceNode) BuildTime(ctx OperatorContext) (verb.Operator, error) {
	f := NewFrame(s.Extraction.Scope, ctx)
	// The record keeps its Kafka timestamp beside the event time if it is needed downstream: by a
	// TTL (Sorted, Expiry), by a lookup or an expression (kafkaTime), by a table to order its
	// tombstones (Rows), or because the source has time.timestamp: keep (KeepsTimestamps).
	return ctx.each(&eventtime.Assigner{
		From: s.Extraction.Program, Frame: f, Unit: s.Extraction.Unit, Ahead: s.Time.Ahead, Now: ctx.Now, Stamp: ctx.Stamp,
		Tolerance: s.Time.ClockTolerance(), Early: ctx.Early, Notices: ctx.Notices, DatesDeletes: s.DatesDeletes(),
		KeepsInvalid:   s.Time.KeepsInvalid,
		KeepsKafkaTime: s.KeepsTimestamps || s.Demand.Sorted || s.Demand.Expiry || s.Demand.kafkaTime || s.Rows != nil,
		ShowsKafkaTime: s.KeepsTimestamps,
		NeverLate:      s.NeverLate,
	}, f), nil
}

// ShowsEventTime reports whether sinks and expressions see the event time as the timestamp of a record.
func (s *SourceNode) ShowsEventTime() bool { return s.Time.IsEventTime() && !s.KeepsTimestamps }
