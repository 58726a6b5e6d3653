package jobstatus

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/report/scriptnames"
)

// Operator is one step of the plan, over all its subtasks. Steps that belong to an operator or a
// source have names such as totals.order.
type Operator struct {
	Operator   string `json:"operator"`
	RecordsIn  int64  `json:"records_in"`
	RecordsOut int64  `json:"records_out"`
	// Place is where a SQL script defines the operator, as in job.sql:12.
	Place string `json:"place,omitempty"`
	// Location has the SQL view and the line that define the operator, if it comes from a script.
	Location scriptnames.Location `json:"location,omitzero"`
	// Late counts the records that went to on_late.
	Late int64 `json:"late,omitempty"`
	// BufferedBytes is the size of the records and timers that wait in the operator.
	BufferedBytes int64 `json:"buffered_bytes,omitempty"`
	// WaitingForTTL counts the records that wait in the state, because a TTL needs them in the order of time.
	WaitingForTTL int64 `json:"waiting_for_ttl,omitempty"`
	// Watermark is the lowest watermark among the subtasks. It is absent unless the operator uses
	// watermarks and Sources is not empty.
	Watermark Watermark `json:"watermark,omitzero"`
	// Sources names the sources with event time and the tables that feed the operator. It is set only
	// for an operator that uses watermarks.
	Sources []string `json:"sources,omitempty"`
	// WaitsFor names those of the sources for which the operator waits while they are quiet and its
	// other sources go on.
	WaitsFor []string `json:"waits_for,omitempty"`
	// Backfill is absent unless the step is a table with an unfinished backfill.
	Backfill *Backfill `json:"backfill,omitempty"`
	// Retries is absent unless the operator has the option retry.
	Retries *KeyRetries `json:"retries,omitempty"`
	// Wait tells what the operator waits for. The server fills it in.
	Wait *Wait `json:"wait,omitempty"`
}

// SourceClock describes a source with event time, or a table.
type SourceClock struct {
	Source string `json:"source"`
	Table  bool   `json:"table,omitempty"`
	// ReadAsOf is true for a table that an operator reads at the event times of a stream.
	ReadAsOf bool `json:"read_as_of,omitempty"`
	// Time is absent for a table without event time.
	Time *SourceTime `json:"time,omitempty"`
	// PartitionCount is the number of partitions in the plan. Partitions has those that have reported.
	PartitionCount int              `json:"partition_count"`
	Partitions     []PartitionClock `json:"partitions"`
	// DelayedByIdleness counts the records that were behind a watermark that idleness had raised.
	DelayedByIdleness int64 `json:"delayed_by_idleness"`
	// Behind tells how far records were behind the greatest event time of their partition.
	Behind Histogram `json:"behind,omitzero"`

	// Watermark is the lowest watermark among the partitions, and HeldBy is the partition that has it.
	// Advice is a setting that would make fewer records late. The server fills in these three.
	Watermark Watermark `json:"watermark,omitzero"`
	HeldBy    *int32    `json:"held_by,omitempty"`
	Advice    string    `json:"advice,omitempty"`
}

// SourceTime holds the settings in the section "time:" of a source.
type SourceTime struct {
	DisorderSeconds float64 `json:"disorder_seconds"`
	// IdleSeconds is 0 for idle: never.
	IdleSeconds float64 `json:"idle_seconds"`
	// FollowClock is true for follow: clock. The watermark of an idle partition then follows the wall
	// clock.
	FollowClock bool `json:"follow_clock,omitempty"`
	// FollowTable is true for follow: table. That watermark then follows no other source.
	// StatesFollow is false if the source has the default for both idle and follow.
	FollowTable  bool `json:"follow_table,omitempty"`
	StatesFollow bool `json:"states_follow,omitempty"`
}

// PartitionClock describes the event time of one partition.
type PartitionClock struct {
	Partition int32     `json:"partition"`
	Watermark Watermark `json:"watermark"`
	// Greatest is the greatest event time that was read.
	Greatest Watermark `json:"greatest"`
	// CaughtUp is true if a recent fetch has found the end of the partition, and all is processed.
	CaughtUp bool `json:"caught_up"`
	// Idle is true if the partition is read to its end and has delivered nothing for time.idle.
	Idle bool `json:"idle"`
	// Paused is true while the partition waits for others that are further behind, or for a table.
	Paused bool `json:"paused"`
	// Loading is true until a table is read to the end that it had at the first start. For the table of
	// a join with at: latest, the end at the start of each attempt counts.
	Loading bool `json:"loading"`
	// OpenTransaction is true if reading has reached a Kafka transaction that a producer has not ended
	// yet. Later records cannot be read until that transaction commits or aborts.
	OpenTransaction bool `json:"open_transaction"`
	// Lag is the number of offsets that are not fetched yet.
	Lag int64 `json:"lag"`
}

// Histogram counts durations.
type Histogram struct {
	// BoundsSeconds are the upper bounds of the buckets. Counts has one more element, for the rest,
	// and is not cumulative.
	BoundsSeconds []float64 `json:"bounds_seconds"`
	Counts        []int64   `json:"counts"`
	SumSeconds    float64   `json:"sum_seconds"`
	MaxSeconds    float64   `json:"max_seconds"`
}

// plus returns the sum of two histograms. It ignores one with other bounds.
func (h Histogram) plus(other Histogram) Histogram {
	if len(h.Counts) == 0 {
		return other
	}
	if len(h.Counts) != len(other.Counts) || !slices.Equal(h.BoundsSeconds, other.BoundsSeconds) {
		return h
	}
	h.Counts = slices.Clone(h.Counts)
	for i, n := range other.Counts {
		h.Counts[i] += n
	}
	h.SumSeconds, h.MaxSeconds = h.SumSeconds+other.SumSeconds, max(h.MaxSeconds, other.MaxSeconds)
	return h
}

func (h Histogram) total() (n int64) {
	for _, count := range h.Counts {
		n += count
	}
	return n
}

// AddOperator adds the part of an operator that one subtask or instance runs.
func (s *Status) AddOperator(part Operator) {
	i := slices.IndexFunc(s.Operators, func(o Operator) bool { return o.Operator == part.Operator })
	if i < 0 {
		s.Operators = append(s.Operators, part)
		return
	}
	o := &s.Operators[i]
	o.RecordsIn, o.RecordsOut = o.RecordsIn+part.RecordsIn, o.RecordsOut+part.RecordsOut
	o.Late, o.BufferedBytes = o.Late+part.Late, o.BufferedBytes+part.BufferedBytes
	o.WaitingForTTL += part.WaitingForTTL
	o.Retries = o.Retries.plus(part.Retries)
	o.Backfill = o.Backfill.plus(part.Backfill)
	if part.Watermark.State != "" && part.Watermark.compare(o.Watermark) < 0 {
		o.Watermark = part.Watermark
	}
}

// AddClock adds the partitions of a source that one subtask or instance reads.
func (s *Status) AddClock(part SourceClock) {
	c := s.clock(part.Source)
	if c == nil {
		s.Clocks = append(s.Clocks, part)
		return
	}
	c.Partitions = slices.Concat(c.Partitions, part.Partitions)
	c.DelayedByIdleness += part.DelayedByIdleness
	c.Behind = c.Behind.plus(part.Behind)
}

// clock returns nil for an unknown source.
func (s *Status) clock(source string) *SourceClock {
	if i := slices.IndexFunc(s.Clocks, func(c SourceClock) bool { return c.Source == source }); i >= 0 {
		return &s.Clocks[i]
	}
	return nil
}

// deriveTime fills in the Watermark, HeldBy and Advice of each clock, and the Wait of each operator.
// It clones the slices first, because copies of s share them.
func (s *Status) deriveTime() {
	s.Clocks, s.Operators = slices.Clone(s.Clocks), slices.Clone(s.Operators)
	for i := range s.Clocks {
		c := &s.Clocks[i]
		c.Partitions = OrEmpty(slices.SortedFunc(slices.Values(c.Partitions), func(a, b PartitionClock) int {
			return cmp.Compare(a.Partition, b.Partition)
		}))
		c.Watermark, c.HeldBy, c.Advice = Watermark{State: WatermarkNone}, nil, s.lateAdvice(c)
		if p, found := lowest(partitionsOf(c)); found {
			c.Watermark = p.Watermark
			if p.Watermark.State != WatermarkEnd {
				c.HeldBy = &p.Partition
			}
		}
	}
	for i := range s.Operators {
		s.Operators[i].Wait = s.waitOf(&s.Operators[i])
	}
}

// ConditionNames lists the conditions that a partition can be in.
func ConditionNames() []string {
	return []string{"idle", "paused", "loading", "lagging", "open_transaction", "no_watermark"}
}

// Conditions returns those of ConditionNames that apply to the partition. Metrics use them as values
// of the label "condition".
func (p PartitionClock) Conditions() (list []string) {
	names, lagging := ConditionNames(), !p.CaughtUp && !p.OpenTransaction && p.Lag > 0
	for i, applies := range []bool{
		p.Idle, p.Paused, p.Loading, lagging, p.OpenTransaction, p.Watermark.State == WatermarkNone,
	} {
		if applies {
			list = append(list, names[i])
		}
	}
	return list
}
