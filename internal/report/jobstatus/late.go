package jobstatus

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/notice"
)

// This file words the advice about late records. A record is delayed if it arrives behind the
// watermark of its partition, which the source counts by cause. It is late only if an operator can
// no longer use it, as when its window has closed. The disorder of a source is the setting that
// tells how far its watermark stays behind the greatest event time.

// A suggested disorder covers all but one in lateShare of the records.
const lateShare = 1000

// received returns the number of records that were sent to an operator. If a combiner
// pre-aggregates them, o.RecordsIn counts each partial result as one record, so the combiner's
// count is used.
func (s *Status) received(o Operator) int64 {
	return max(o.RecordsIn, s.operator(o.Operator+stepname.Combine).RecordsIn)
}

// lateShareText tells how many of the records of an operator were late.
func (s *Status) lateShareText(o Operator, late int64) string {
	verb := "were"
	if late == 1 {
		verb = "was"
	}
	return fmt.Sprintf("%d of %s %s late for %s",
		late, counted(max(s.received(o), late), "record"), verb, s.StepName(o.Operator))
}

func (s *Status) explainLate(n Notice) string {
	o := s.operator(n.Node)
	o.Operator = n.Node
	return s.lateShareText(o, n.Count) + cmp.Or(s.lateDroppedText(o), " and went to "+s.onLate()) + "."
}

func (s *Status) onLate() string { return s.worded("on_late", "'weir.on_late'") }

// lateDroppedText continues lateShareText. It is empty if on_late has dropped nothing.
func (s *Status) lateDroppedText(o Operator) string {
	if dropped := s.notice(o.Operator, notice.LateDropped).Count; dropped > 0 {
		return fmt.Sprintf(", and %s dropped %d", s.onLate(), dropped)
	}
	return ""
}

// explainDelay returns the text of a notice about delayed records. It returns "" if the delays have
// done no harm, as when the records arrived while their window was still open.
func (s *Status) explainDelay(n Notice, cause notice.Cause) string {
	c := s.clock(n.Node)
	// A delayed change of a table that is read by event time (ReadAsOf) always gets a text. It is
	// never counted as late, but stream records that should have joined the new row may already
	// have joined the old one.
	if c == nil || c.Time == nil || !c.ReadAsOf && s.LateBehind(c.Source) == 0 {
		return ""
	}
	return s.delayText(c, n, cause)
}

// LateBehind returns the number of late records in the operators that a stream source feeds. It
// includes the records that were too far behind for deduplicate.
func (s *Status) LateBehind(source string) (late int64) {
	if c := s.clock(source); c != nil && c.Table {
		return 0
	}
	for _, o := range s.Operators {
		if slices.Contains(o.Sources, source) {
			late += o.Late + s.notice(o.Operator, notice.DelayedDropped).Count + s.notice(o.Operator, notice.DelayedPassed).Count
			late += s.notice(o.Operator, notice.DelayedJoined).Count
		}
	}
	return late
}

// timeKey returns the path of the source's section "time" in the pipeline file.
func (c *SourceClock) timeKey() string { return "sources." + subscription.SourceOf(c.Source) + ".time" }

// delayText tells why records of a source were behind the watermark, and what helps against that cause.
func (s *Status) delayText(c *SourceClock, n Notice, cause notice.Cause) string {
	keys, most := s.timeSettings(c), exactly(n.MaxSeconds)
	subject, effect := counted(n.Count, "record")+" of "+c.Source, ""
	if c.Table {
		subject = counted(n.Count, "change") + " of the table " + c.Source
		effect = " Such a change takes effect after its event time, so records in between get the old row."
	}
	var reason, remedy string
	switch cause {
	case notice.Disorder:
		reason, remedy = fmt.Sprintf("out of order, by up to %v", duration.Format(most)), s.disorderRemedy(c, n.MaxSeconds)
	case notice.FastClock:
		reason = fmt.Sprintf("behind a record from a fast clock, whose event time was up to %v in the future",
			duration.Format(most))
		remedy = fmt.Sprintf("Correct that clock, or set %s to %v, which sends such a record to %s before it "+
			"moves the watermark.",
			keys.ahead, duration.Format(exactly(max(c.Time.DisorderSeconds, 1))), s.worded("on_error", "'weir.on_error'"))
	case notice.Idleness:
		reason = "after idleness had raised the watermark"
		if most > 0 {
			reason += fmt.Sprintf(", up to %v behind it", duration.Format(most))
		}
		remedy = fmt.Sprintf("To wait longer for a quiet partition, raise %s from %v, or set it to %s.",
			keys.idle, duration.Format(exactly(c.Time.IdleSeconds)), keys.never)
		if c.Time.FollowClock {
			remedy += " With " + s.worded("follow: data", "'weir.time.follow' = 'data'") +
				", an outage of all producers makes no record late."
		} else if c.Time.FollowTable && !c.Time.StatesFollow {
			remedy += " With a longer timeout, also set " + s.worded("follow: table", "'weir.time.follow' = 'table'") +
				", so that results still wait while all partitions are quiet."
		}
	case notice.Added:
		reason = "behind the watermark at which an added partition or source started"
		remedy = "No setting reopens windows that have closed. To count that history, " + runRebuild
	default:
		reason = "behind the watermark of the restored checkpoint"
		remedy = "Idleness, an added partition or a smaller " + keys.disorder + " had raised it before this start. " +
			"This ends once the partition has passed it."
	}
	return fmt.Sprintf("%s came %s.%s %s%s", subject, reason, effect, remedy, countLateText(c, cause, most))
}

// countLateText names the rebuild that counts the records which have come late so far, or is "".
// most is their greatest delay. After idleness, that is measured from the watermark.
func countLateText(c *SourceClock, cause notice.Cause, most time.Duration) string {
	if cause != notice.Disorder && cause != notice.Idleness || most > wrongTime {
		return ""
	}
	if cause == notice.Idleness {
		most += exactly(c.Time.DisorderSeconds)
	}
	condition := "they are the backlog of a producer"
	if c.Table { // a replay needs all versions of the rows
		condition += ", and the topic is not compacted"
	}
	return fmt.Sprintf(" If %s, weir rebuild FILE --count-late=%s counts them.",
		condition, duration.Format(duration.RoundUp(most)))
}

// wrongTime is a disorder that no job can wait for.
const wrongTime = 365 * 24 * time.Hour

// disorderRemedy suggests a value for the disorder of a source. It takes the value from the
// histogram of the delays. It uses mostSeconds, the longest delay, if the histogram suggests no
// increase, or if a producer with a fast clock has distorted it. For a value above wrongTime, it
// advises to check the event times instead.
func (s *Status) disorderRemedy(c *SourceClock, mostSeconds float64) string {
	enough, share := c.Behind.covering(), "99.9% of"
	if enough <= c.Time.DisorderSeconds || s.notice(c.Source, notice.FastClock).Count > 0 {
		enough, share = mostSeconds, "all"
	}
	if enough > wrongTime.Seconds() {
		return fmt.Sprintf("An event time that far back is probably wrong: check the producer and %s.",
			s.timeSettings(c).unit)
	}
	if s.isSQL() {
		return watermarkRemedy(c, enough, share)
	}
	return fmt.Sprintf("Set %s.disorder to %v instead of %v to cover %s the records of %s; results then wait that long.",
		c.timeKey(), duration.Format(exactly(enough)), duration.Format(exactly(c.Time.DisorderSeconds)), share, c.Source)
}

// lateAdvice returns the advice that the status shows for a source, or "". A stream gets advice
// only if it feeds an operator with late records.
func (s *Status) lateAdvice(c *SourceClock) string {
	if c.Time == nil {
		return ""
	}
	causes := strings.Join(s.delayTexts(c), " ")
	if c.ReadAsOf || causes == "" {
		return causes
	}
	if s.LateBehind(c.Source) == 0 {
		return ""
	}
	i := slices.IndexFunc(s.Operators, func(o Operator) bool { return o.Late > 0 && slices.Contains(o.Sources, c.Source) })
	if i < 0 {
		return causes
	}
	o := s.Operators[i]
	return s.lateShareText(o, o.Late) + s.lateDroppedText(o) + ". " + causes
}

// delayTexts explains the delays of a source, the most frequent cause first.
func (s *Status) delayTexts(c *SourceClock) (texts []string) {
	byCount := func(a, b Notice) int { return cmp.Compare(b.Count, a.Count) }
	for _, n := range slices.SortedStableFunc(slices.Values(s.Notices), byCount) {
		if cause, known := notice.Parse(n.Cause); known && cause.IsDelay() && n.Node == c.Source {
			texts = append(texts, s.delayText(c, n, cause))
		}
	}
	return texts
}

// covering returns a duration, in seconds, that at most one in lateShare of the counted durations
// exceeds. It is the lowest bucket bound for which that holds, or the greatest duration if that is
// less.
func (h Histogram) covering() float64 {
	beyond := h.total()
	allowed := beyond / lateShare
	for i := range min(len(h.BoundsSeconds), len(h.Counts)) {
		beyond -= h.Counts[i]
		if beyond <= allowed {
			return min(h.BoundsSeconds[i], h.MaxSeconds)
		}
	}
	return h.MaxSeconds
}
