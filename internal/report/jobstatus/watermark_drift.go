package jobstatus

import (
	"fmt"
	"slices"
	"time"
)

// A watermark can keep moving and still fall behind, for example by advancing 40 seconds in each
// minute. Results then come ever later, although nothing is stalled. This file divides time into
// periods, and reports a drift if the watermark has lost ground in several periods in a row. A
// period is as long as a healthy watermark can stay unchanged.

const (
	// driftPeriods is the number of successive periods in which a watermark must lose ground. A single
	// pause or burst affects at most two.
	driftPeriods = 3
	// driftOffsets is the least growth of the lag in one period that counts as a growing backlog.
	driftOffsets = 100
)

// Drift is an operator whose watermark falls ever further behind its input.
type Drift struct {
	Operator string `json:"operator"`
	// LostSeconds is how much less than the wall clock the watermark has advanced within Seconds.
	LostSeconds float64 `json:"lost_seconds"`
	Seconds     float64 `json:"seconds"`
}

// DriftDetector finds drifts in successive statuses of a whole job. A watermark advances in jumps,
// so a single sample of how far it is behind says little. The detector therefore takes the smallest
// such distance of each period, and compares those.
//
// The zero value is ready for one attempt. It is not safe for concurrent use.
type DriftDetector struct {
	trails map[string]*trail
}

// Observe takes a completed status, and returns the drifts at s.Time.
func (d *DriftDetector) Observe(s *Status) (drifts []Drift) {
	before := d.trails
	d.trails = map[string]*trail{}

	for _, o := range s.Operators {
		in, waits := inputOf(s, o)
		// A distance can be measured only if the operator waits for a partition (in.holder), that
		// partition has a watermark, and some event time was read. While a table is loading, the
		// streams are not read, so falling behind is expected.
		if !waits || in.holder.Loading || in.holder.Watermark.Time == nil || in.greatest.Time == nil {
			continue
		}

		now := distanceOf(s, o, in)
		t := before[o.Operator]
		if t == nil {
			t = &trail{current: now, previous: now, first: now}
		}
		t.add(now, in.patience())
		d.trails[o.Operator] = t

		lost := now.delay - t.first.delay
		// A drift must have lasted for several periods, and the watermark must have lost more than
		// stallGrace (30 seconds) in total.
		if t.losses >= driftPeriods && t.current.delay-t.first.delay > stallGrace {
			within := now.at.Sub(t.first.at)
			drifts = append(drifts, Drift{Operator: o.Operator, LostSeconds: lost.Seconds(), Seconds: within.Seconds()})
		}
	}
	return drifts
}

// distance tells how far a watermark is behind. It is either one sample, or has the smallest values
// of the samples in the period that begins at the time in the field at.
type distance struct {
	at time.Time
	// delay is the distance from the wall clock, and skew that from the greatest event time read.
	delay, skew time.Duration
	// lag counts the unread offsets of the operator's sources.
	lag int64
	// starved is true if the watermark has waited for a producer, and not for the job.
	starved bool
}

// distanceOf measures how far the watermark of o is behind at s.Time. The watermark is starved if
// its partition is read to the end while other input is ahead, and backpressure does not explain
// that.
func distanceOf(s *Status, o Operator, in timedInput) distance {
	watermark := *in.holder.Watermark.Time
	d := distance{
		at: s.Time, delay: s.Time.Sub(watermark), skew: in.greatest.Time.Sub(watermark),
		starved: in.holder.CaughtUp && in.isAhead(0) && !heldByBackpressure(s, o),
	}
	for _, p := range s.Sources {
		if slices.Contains(o.Sources, p.Source) {
			d.lag += p.Lag
		}
	}
	return d
}

// exceeds reports whether the watermark has lost ground since the earlier period. It must be
// further behind the wall clock, but that also happens if the input is quiet. So one of two causes
// must show too: the backlog grows, or the watermark waits for a producer that falls behind the
// others. A growing skew alone proves nothing, because it also occurs while the job works off a
// backlog.
func (d distance) exceeds(earlier distance) bool {
	backlogGrows := d.lag-earlier.lag >= driftOffsets
	producerTrails := d.starved && d.skew > earlier.skew
	return d.delay > earlier.delay && (backlogGrows || producerTrails)
}

// trail follows the distance of one watermark from period to period.
type trail struct {
	// current has the least distances of the running period, and previous those of the one before.
	current, previous distance
	// first is the last period in which the watermark lost no ground. losses counts the periods
	// since then.
	first  distance
	losses int
}

// add takes a new sample. Within the running period, it keeps the least value of each distance. A
// later sample closes that period, compares it with the previous one, and begins the next.
func (t *trail) add(now distance, period time.Duration) {
	if c := &t.current; now.at.Sub(c.at) < period {
		c.delay = min(c.delay, now.delay)
		c.skew = min(c.skew, now.skew)
		c.lag = min(c.lag, now.lag)
		c.starved = c.starved || now.starved
		return
	}

	if t.current.exceeds(t.previous) {
		t.losses++
	} else {
		t.first, t.losses = t.current, 0
	}
	t.previous, t.current = t.current, now
}

// driftingWatermark reports the first drift for which a single partition is to blame. It reports
// none while a watermark is stalled, which is the more serious finding.
func driftingWatermark(s *Status) *Diagnosis {
	if stalledWatermark(s) != nil {
		return nil
	}

	for _, drift := range recentOf(s).Drifts {
		if w := s.operator(drift.Operator).Wait; w != nil && w.Partition >= 0 {
			return &Diagnosis{Level: Degraded, Advice: w.Text, Text: fmt.Sprintf(
				"The watermark of %s is falling behind the input, by %v in the last %v: it waits for partition %d of %s.",
				s.StepName(drift.Operator), rounded(drift.LostSeconds), rounded(drift.Seconds), w.Partition, w.Source)}
		}
	}
	return nil
}
