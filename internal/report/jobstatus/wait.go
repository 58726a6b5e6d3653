package jobstatus

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
)

// Wait tells what holds the watermark of an operator back, and so why its windows stay open.
type Wait struct {
	Reason WaitReason `json:"reason"`
	// Source and Partition hold the operator back. Partition is -1 if no single partition does.
	Source    string `json:"source"`
	Partition int32  `json:"partition"`
	// Text explains the reason and names the fix.
	Text string `json:"text"`
}

// WaitReason classifies a Wait.
type WaitReason string

// The reasons.
const (
	// WaitUnreported means that the status of some partitions is missing.
	WaitUnreported WaitReason = "unreported"
	// WaitLoading means that the job is still reading the rows that a table had at the start; see
	// PartitionClock.Loading.
	WaitLoading WaitReason = "loading"
	// WaitPaused means that the job has paused reading the partition, because its event time is too
	// far ahead of other partitions.
	WaitPaused WaitReason = "paused"
	// WaitTransaction means that the partition has an open transaction.
	WaitTransaction WaitReason = "open_transaction"
	// WaitLag means that the partition is not read to its end.
	WaitLag WaitReason = "lag"
	// WaitNoRecord means that the partition has had no record with an event time.
	WaitNoRecord WaitReason = "no_record"
	// WaitQuiet means that all partitions of the source are idle, and that it has nothing else to
	// follow. Only a new record can then move the watermark.
	WaitQuiet WaitReason = "quiet"
	// WaitIdle means that the partition is idle, so its watermark advances with other partitions or
	// with the wall clock.
	WaitIdle WaitReason = "idle"
	// WaitData means that the watermark follows the event times of the partition.
	WaitData WaitReason = "data"
)

// Ordinary reports whether a healthy job with steady input can have this reason all the time.
func (r WaitReason) Ordinary() bool { return r == WaitData || r == WaitIdle }

// sourcedPartition is a partition with its source.
type sourcedPartition struct {
	PartitionClock
	of *SourceClock
}

func (p sourcedPartition) String() string {
	return fmt.Sprintf("partition %d of %s", p.Partition, p.of.Source)
}

func (p sourcedPartition) wait(reason WaitReason, format string, args ...any) *Wait {
	return &Wait{Reason: reason, Source: p.of.Source, Partition: p.Partition, Text: fmt.Sprintf(format, args...)}
}

func partitionsOf(clocks ...*SourceClock) (all []sourcedPartition) {
	for _, c := range clocks {
		for _, p := range c.Partitions {
			all = append(all, sourcedPartition{p, c})
		}
	}
	return all
}

// lowest returns the partition with the lowest watermark. Among equals it prefers one that is not
// idle, because idle partitions follow the others, and then one that is not read to its end.
func lowest(all []sourcedPartition) (p sourcedPartition, found bool) {
	if len(all) == 0 {
		return p, false
	}
	return slices.MinFunc(all, func(a, b sourcedPartition) int {
		return cmp.Or(a.Watermark.compare(b.Watermark), cmp.Compare(OneIf(a.Idle), OneIf(b.Idle)),
			cmp.Compare(OneIf(a.CaughtUp), OneIf(b.CaughtUp)))
	}), true
}

// firstPartition returns a partition of any source that matches, the one with the lowest watermark.
func (s *Status) firstPartition(matches func(sourcedPartition) bool) (sourcedPartition, bool) {
	var all []sourcedPartition
	for i := range s.Clocks {
		all = append(all, partitionsOf(&s.Clocks[i])...)
	}
	return lowest(slices.DeleteFunc(all, func(p sourcedPartition) bool { return !matches(p) }))
}

// meet reports whether the source of b has event time, and a and b feed the same operator that uses
// watermarks. Only such operators list their Sources.
func (s *Status) meet(a, b sourcedPartition) bool {
	return b.of.Time != nil && slices.ContainsFunc(s.Operators, func(o Operator) bool {
		return slices.Contains(o.Sources, a.of.Source) && slices.Contains(o.Sources, b.of.Source)
	})
}

// waitOf returns nil if no partition holds the operator back. Otherwise it returns the first reason
// that applies: a recomputation (backfill), partitions that have not reported, a table that is
// loading, records that wait for a retry or a service, or the partition with the lowest watermark.
func (s *Status) waitOf(o *Operator) *Wait {
	if w := s.backfillWait(o); w != nil {
		return w
	}
	var clocks []*SourceClock
	for _, name := range o.Sources {
		c := s.clock(name)
		if c == nil || len(c.Partitions) < c.PartitionCount {
			return &Wait{Reason: WaitUnreported, Source: name, Partition: -1, Text: fmt.Sprintf(
				"Not all partitions of %s have reported yet. If that lasts, check that all instances are running.", name)}
		}
		clocks = append(clocks, c)
	}
	all := partitionsOf(clocks...)
	if i := slices.IndexFunc(all, func(p sourcedPartition) bool { return p.Loading }); i >= 0 {
		return all[i].wait(WaitLoading, "%s", loadingText(all[i]))
	}
	p, found := lowest(all)
	if !found {
		return nil
	}
	// If even the lowest watermark is WatermarkEnd, no partition holds the operator back.
	if w := heldWithin(s, o, p.Watermark); w != nil || p.Watermark.State == WatermarkEnd {
		return w
	}
	w := s.explain(p)
	// The operator is behind even its slowest partition, and a full channel may be the reason.
	if i := slices.IndexFunc(s.Channels, func(c Channel) bool { return c.Full }); i >= 0 &&
		o.Watermark.compare(p.Watermark) < 0 {
		w.Text += fmt.Sprintf(" The operator has not got that far, and the buffer %q is full: "+
			"the job is under backpressure.", s.Channels[i].Edge)
	}
	return w
}

func loadingText(p sourcedPartition) string {
	text := fmt.Sprintf("Table %s is still loading, and streams wait for it: partition %d ", p.of.Source, p.Partition)
	if p.OpenTransaction {
		return text + "has an open transaction. Let its producer commit or abort."
	}
	return text + fmt.Sprintf("has a lag of %d offsets. Wait until it is read.", p.Lag)
}

// explain tells what holds the watermark of a partition back.
func (s *Status) explain(p sourcedPartition) *Wait {
	holds := "P" + strings.TrimPrefix(p.String(), "p") + " holds the watermark at " + p.Watermark.String()
	if p.Watermark.Time == nil {
		holds = "P" + strings.TrimPrefix(p.String(), "p") + " has no watermark yet"
	}
	switch {
	case p.Paused:
		return s.explainPause(p, holds)
	case p.CaughtUp:
		return s.explainCaughtUp(p, holds)
	case p.OpenTransaction:
		return p.wait(WaitTransaction,
			"%s: an open transaction hides its next %d offsets, and the partition cannot become idle. "+
				"Let the producer commit or abort.", holds, p.Lag)
	case p.Lag > 0:
		return p.wait(WaitLag, "%s: it lags by %d offsets. Wait for the job to catch up; if the lag grows, "+
			"raise the parallelism.", holds, p.Lag)
	}
	return p.wait(WaitLag, "%s: its fetched records are not processed yet, or its broker does not respond. "+
		"If that lasts, look for full buffers and retries in weir status --verbose.", holds)
}

// explainPause names what a paused partition waits for: a table that is loading, or else the
// slowest active partition that feeds the same operator. holds is the start of the text.
func (s *Status) explainPause(p sourcedPartition, holds string) *Wait {
	if table, found := s.firstPartition(func(other sourcedPartition) bool { return other.Loading }); found && !p.of.Table {
		return table.wait(WaitLoading, "%s: it is paused. %s", holds, loadingText(table))
	}
	behind, found := s.firstPartition(func(other sourcedPartition) bool {
		return s.meet(p, other) && !other.Idle && !other.Paused
	})
	if !found {
		return p.wait(WaitPaused, "%s: it is paused until the other partitions catch up.", holds)
	}
	return p.wait(WaitPaused, "%s: it is paused until %s catches up, whose watermark is %s.",
		holds, behind, behind.Watermark)
}

// explainCaughtUp tells what holds back the watermark of a partition that is read to its end. holds
// is the start of the text. An idle timeout of 0 means that the partition never becomes idle.
func (s *Status) explainCaughtUp(p sourcedPartition, holds string) *Wait {
	t, keys := p.of.Time, s.timeSettings(p.of)
	if t == nil {
		return p.wait(WaitData, "%s, which is estimated from Kafka timestamps. Give the %s to control it.",
			holds, s.worded("source a time section", "table a WATERMARK"))
	}
	empty, disorder, idle := p.Greatest.Time == nil, exactly(t.DisorderSeconds), exactly(t.IdleSeconds)
	switch {
	// Seconds since the epoch that are read as milliseconds give a time in 1970.
	case !empty && p.Greatest.Time.Year() == 1970:
		return p.wait(WaitData, "%s: its greatest event time is %s. If the records have seconds since the epoch, %s.",
			holds, p.Greatest, keys.seconds)
	case empty && idle == 0:
		return p.wait(WaitNoRecord, "%s: it has had no record, and no idle timeout is set. Write a record to it, "+
			"or set %s to a duration such as 10s.", holds, keys.idle)
	case empty && !p.Idle:
		return p.wait(WaitNoRecord,
			"%s: it has had no record. It stops holding the watermark back once it has been idle for %v.",
			holds, duration.Format(idle))
	case idle == 0:
		return p.wait(WaitData,
			"%s, its greatest event time minus the %s of %v. Only a newer record in this partition moves it, because "+
				"no idle timeout is set; if the partition can be quiet, set %s to a duration such as 10s.",
			holds, keys.disorder, duration.Format(disorder), keys.idle)
	// The watermark is higher than the partition's own records could have made it.
	case !p.Idle && p.Watermark.Time != nil && p.Watermark.Time.After(p.Greatest.Time.Add(-disorder)):
		return p.wait(WaitData, "%s: idleness or its start has raised it, and its greatest event time is only %s. "+
			"It moves on with a newer record, or once the partition is idle.", holds, p.Greatest)
	case !p.Idle:
		return p.wait(WaitData, "%s: its greatest event time is %s, and the %s is %v. "+
			"A window closes once the watermark reaches its end.",
			holds, p.Greatest, keys.disorder, duration.Format(disorder))
	case t.FollowClock:
		return p.wait(WaitIdle, "%s: it is idle, so it follows the wall clock at a distance of %v (the idle "+
			"timeout plus the %s).", holds, duration.Format(idle+disorder), keys.disorder)
	}
	if w := s.explainQuietTable(p, holds); w != nil {
		return w
	}
	if slowest, active := s.firstPartition(func(other sourcedPartition) bool {
		return s.meet(p, other) && !other.Idle
	}); active {
		return p.wait(WaitIdle, "%s: it is idle, so it follows the slowest active partition, which is %s. "+
			"A record there counts once it has "+
			"been in Kafka for %v (the idle timeout). With %s, it follows the wall clock instead.",
			holds, slowest, duration.Format(idle), keys.followClock)
	}
	return p.wait(WaitQuiet, "%s: the whole topic is quiet, and only new records move the watermark. "+
		"Write a newer record, or set %s to clock; records that lag the wall clock are then late after a quiet period.",
		holds, keys.follow)
}

// exactly converts seconds to a duration of whole milliseconds.
func exactly(seconds float64) time.Duration {
	return time.Duration(seconds * float64(time.Second)).Round(time.Millisecond)
}
