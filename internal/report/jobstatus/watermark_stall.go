package jobstatus

import (
	"fmt"
	"slices"
	"time"
)

// stallGrace has two uses. A watermark is stalled only if it has not advanced for at least this
// long, and is at least this far behind the input in event time.
const stallGrace = 30 * time.Second

// Stall is an operator whose watermark does not advance although its input does.
type Stall struct {
	Operator string  `json:"operator"`
	Seconds  float64 `json:"seconds"`
}

// StallDetector finds stalls in successive statuses of a whole job. It only checks whether a
// watermark moves, so it needs no list of the reasons for which a partition can hold one back. It
// looks at the watermarks of the sources, because an operator such as a join delays its own on
// purpose.
//
// The zero value is ready for one attempt. It is not safe for concurrent use.
type StallDetector struct {
	holds map[string]hold
}

// hold is a period in which an operator's watermark is behind the input and does not move.
type hold struct {
	since     time.Time
	watermark Watermark
	// read grows with each record of the partition that has this watermark.
	read int64
}

// Observe takes a completed status, and returns the stalls at s.Time.
func (d *StallDetector) Observe(s *Status) (stalls []Stall) {
	before := d.holds
	d.holds = map[string]hold{}

	for _, o := range s.Operators {
		in, waits := inputOf(s, o)
		// A watermark may stand still if the job is only busy, or if no input is ahead of it.
		if !waits || heldByBackpressure(s, o) || !in.isAhead(0) {
			continue
		}

		now := hold{since: s.Time, watermark: in.holder.Watermark, read: readFrom(s, in.holder)}
		last, known := before[o.Operator]
		// The hold goes on only while the watermark is unchanged. It starts again while the job
		// reads a backlog of the partition, whose later records may still move the watermark.
		catchesUp := !in.holder.CaughtUp && now.read != last.read
		if known && !catchesUp && now.watermark.compare(last.watermark) == 0 {
			now.since = last.since
		}
		d.holds[o.Operator] = now

		if held := s.Time.Sub(now.since); held >= in.patience() && in.isAhead(stallGrace) {
			stalls = append(stalls, Stall{Operator: o.Operator, Seconds: held.Seconds()})
		}
	}
	return stalls
}

// timedInput sums up the partitions that feed an operator.
type timedInput struct {
	// holder is the partition that the operator waits for.
	holder sourcedPartition
	// greatest is the greatest event time of a record that can wait for the watermark.
	greatest Watermark
	// disorder and idle are the greatest settings of the sources.
	disorder, idle time.Duration
}

// inputOf sums up the input of o. waits is false if the operator waits for no single partition, or
// if its whole input is quiet.
func inputOf(s *Status, o Operator) (in timedInput, waits bool) {
	if o.Wait == nil || o.Wait.Reason == WaitQuiet {
		return in, false
	}

	for i := range s.Clocks {
		c := &s.Clocks[i]
		if slices.Contains(o.Sources, c.Source) {
			in.add(c)
		}
		for _, p := range c.Partitions {
			if c.Source == o.Wait.Source && p.Partition == o.Wait.Partition {
				in.holder, waits = sourcedPartition{p, c}, true
			}
		}
	}
	return in, waits
}

// heldByBackpressure reports whether the watermark of o stands still only because the job is busy.
// Under backpressure, a partition that lags is not read, so its watermark cannot move. The same
// goes for idle and paused partitions, because they wait for the partitions that lag.
func heldByBackpressure(s *Status, o Operator) bool {
	waitsForReads := slices.Contains([]WaitReason{WaitLag, WaitIdle, WaitPaused}, o.Wait.Reason)
	return waitsForReads && sourceBackpressure(s) >= waitShare
}

// patience returns how long a healthy watermark can stay unchanged. A quiet partition needs one
// idle period to become idle, and a second one before its watermark follows the other partitions.
func (in *timedInput) patience() time.Duration { return stallGrace + 2*in.idle }

// add includes one source of the operator. A table that is read at the event times of a stream
// (ReadAsOf) does not count for in.greatest. Only the stream's records have results that wait for
// the watermark, so a recent change of the table is no sign of a stall.
func (in *timedInput) add(c *SourceClock) {
	if c.Time == nil {
		return
	}

	in.disorder = max(in.disorder, exactly(c.Time.DisorderSeconds))
	in.idle = max(in.idle, exactly(c.Time.IdleSeconds))
	for _, p := range c.Partitions {
		if !c.ReadAsOf && p.Greatest.compare(in.greatest) > 0 {
			in.greatest = p.Greatest
		}
	}
}

// isAhead reports whether the greatest event time of the input leads the watermark by more than the
// disorder plus margin.
//
// If the operator waits for a table to load, there is no such time to compare. Loading is normal,
// so the result is then true only if an open transaction blocks the table.
func (in *timedInput) isAhead(margin time.Duration) bool {
	switch watermark := in.holder.Watermark.Time; {
	case in.holder.Loading: // streams are not read meanwhile, so their event times are unknown
		return in.holder.OpenTransaction
	case in.greatest.Time == nil:
		return false
	default:
		return watermark == nil || in.greatest.Time.Sub(*watermark) > in.disorder+margin
	}
}

// readFrom returns a number that grows whenever the job fetches or processes records of p.
func readFrom(s *Status, p sourcedPartition) int64 {
	for _, source := range s.Sources {
		if source.Source == p.of.Source && source.Partition == p.Partition {
			return source.Position + source.Records
		}
	}
	return 0
}

// stalledWatermark reports the first stall for which a single partition is to blame.
func stalledWatermark(s *Status) *Diagnosis {
	for _, stall := range recentOf(s).Stalls {
		if w := s.operator(stall.Operator).Wait; w != nil && w.Partition >= 0 {
			return &Diagnosis{Level: Blocked, Advice: w.Text, Text: fmt.Sprintf(
				"The watermark of %s has not followed the input for %v: it waits for partition %d of %s.",
				s.StepName(stall.Operator), rounded(stall.Seconds), w.Partition, w.Source)}
		}
	}
	return nil
}
