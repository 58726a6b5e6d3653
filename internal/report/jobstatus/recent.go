package jobstatus

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
)

// Recently is how long an event, such as a dropped record, affects the verdict.
const Recently = 5 * time.Minute

// Recent is what instances know from watching the job over time. It has durations and no times, so
// the clocks of the instances need not agree.
type Recent struct {
	// RunningSeconds is how long the attempt has been running, without its restore.
	RunningSeconds float64 `json:"running_seconds"`
	// Records counts the records that were late, dropped, rejected or otherwise noted (see Notice)
	// in the last five minutes, over all attempts. Late records count only in their own attempt.
	Records []RecordCount `json:"records,omitempty"`
	// Stalls lists the operators whose watermarks have stopped following the input.
	Stalls []Stall `json:"stalls,omitempty"`
	// Drifts lists the operators whose watermarks fall ever further behind the input.
	Drifts []Drift `json:"drifts,omitempty"`
	// NoProgressSeconds is how long the job has had input without processing any of it.
	NoProgressSeconds float64 `json:"no_progress_seconds,omitempty"`
	// SinceOutageSeconds is the time since logins or fetches last failed, after they had done so for
	// long enough to affect the verdict. It is absent if that was not within the last five minutes.
	SinceOutageSeconds *float64 `json:"since_outage_seconds,omitempty"`
}

// RecordCount counts the records of one node that had the same fate.
type RecordCount struct {
	Node string `json:"node"`
	// Cause is a value of Notice.Cause, "rejected" or "removed". Rejected rows are those that a
	// destination has set aside. With "removed", Count is a number of partitions: those from which
	// Kafka has removed records before the sink delivered them.
	Cause string `json:"cause"`
	Count int64  `json:"count"`
	// AgeSeconds is the time since the last of the records. It is absent if that is not known.
	AgeSeconds float64 `json:"age_seconds,omitempty"`
}

const causeRejected, causeRemoved = "rejected", "removed"

func (c RecordCount) sameCounter(other RecordCount) bool {
	return c.Node == other.Node && c.Cause == other.Cause
}

// addCount adds c to a list that the caller owns.
func addCount(list []RecordCount, c RecordCount) []RecordCount {
	i := slices.IndexFunc(list, c.sameCounter)
	if i < 0 {
		return append(list, c)
	}

	list[i].Count += c.Count
	list[i].AgeSeconds = min(list[i].AgeSeconds, c.AgeSeconds)
	return list
}

// RecordTotals returns the counts of the whole attempt.
func (s *Status) RecordTotals() (totals []RecordCount) {
	for _, n := range s.Notices {
		totals = append(totals, RecordCount{Node: n.Node, Cause: n.Cause, Count: n.Count})
	}
	for _, d := range s.Deliveries {
		if d.Rejected > 0 {
			totals = addCount(totals, RecordCount{Node: d.Sink, Cause: causeRejected, Count: d.Rejected})
		}
		if d.Incomplete {
			totals = addCount(totals, RecordCount{Node: d.Sink, Cause: causeRemoved, Count: 1})
		}
	}
	return totals
}

// recentOf returns s.Recent, which is empty for an instance that has not sent a status yet.
func recentOf(s *Status) Recent { return *cmp.Or(s.Recent, new(Recent)) }

// addRecent adds the recent records and outages of another instance. It changes no memory that s
// shares.
func (s *Status) addRecent(of *Status) {
	sum := recentOf(s)
	sum.Records = slices.Clone(sum.Records)
	for _, c := range recentOf(of).Records {
		sum.Records = addCount(sum.Records, c)
	}
	if since := recentOf(of).SinceOutageSeconds; since != nil &&
		(sum.SinceOutageSeconds == nil || *since < *sum.SinceOutageSeconds) {
		sum.SinceOutageSeconds = since
	}
	s.Recent = &sum
}

// isLoss reports whether the records are missing from the results.
func (c RecordCount) isLoss() bool {
	if cause, known := notice.Parse(c.Cause); known {
		return cause.Effect() == notice.Loss
	}
	return c.Cause == causeRejected || c.Cause == causeRemoved
}

// lossText describes a loss in a clause, such as "totals dropped 3 records with an error".
func (c RecordCount) lossText(s *Status) string {
	if c.Cause == causeRemoved {
		return fmt.Sprintf("Kafka has removed records of %s before sink %s read them",
			counted(c.Count, "partition"), c.Node)
	}

	subject := c.Node // a sink, unless the cause is that of a notice
	if cause, known := notice.Parse(c.Cause); known {
		subject = noticeSubject(s, cmp.Or(s.notice(c.Node, cause), Notice{Node: c.Node}))
	}
	return fmt.Sprintf(cmp.Or(dropFormats[c.Cause], "%s dropped %s"), subject, counted(c.Count, "record"))
}

// dropFormats words the losses. Each format takes the node and the number of records.
var dropFormats = map[string]string{
	notice.LateDropped.String():    "%s dropped %s that came late",
	notice.Late.String():           "%s left out %s that came late",
	notice.LateChange.String():     "%s left %s out of windows that had closed",
	notice.DelayedDropped.String(): "%s dropped %s that came too far out of order",
	notice.Dropped.String():        "%s dropped %s with an error",
	notice.DeadLetter.String():     "%s sent %s to the dead-letter topic",
	notice.MatchCut.String():       "%s discarded the partial matches of %s",
	causeRejected:                  "sink %s rejected %s",
}

// droppedRecords names the node that has recently lost the most records.
func droppedRecords(s *Status) *Diagnosis {
	drops := slices.DeleteFunc(slices.Clone(recentOf(s).Records), func(c RecordCount) bool { return !c.isLoss() })
	if len(drops) == 0 {
		return nil
	}

	// The causes late and late_dropped can count the same records. For equal counts, the name that
	// sorts last wins, so the text is that of late_dropped.
	most := slices.MaxFunc(drops, func(a, b RecordCount) int {
		return cmp.Or(cmp.Compare(a.Count, b.Count), cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.Node, b.Node))
	})
	text := most.lossText(s)
	if most.AgeSeconds >= 1 {
		text += fmt.Sprintf(", most recently %v ago", rounded(most.AgeSeconds))
	}
	text += otherLosses(drops, most.Node)
	return &Diagnosis{Level: Degraded, Text: "Results are incomplete: " + text + ".", Advice: dropAdvice(s, most)}
}

// otherLosses returns a further sentence about the nodes besides named that have lost records, or "".
func otherLosses(drops []RecordCount, named string) string {
	nodes := map[string]bool{}
	for _, c := range drops {
		nodes[c.Node] = true
	}
	delete(nodes, named)

	if len(nodes) == 0 {
		return ""
	}
	return ". Records are also missing at " + counted(int64(len(nodes)), "other step")
}

// dropAdvice returns the remedy for late records, or "".
func dropAdvice(s *Status, drop RecordCount) string {
	if drop.Cause != notice.Late.String() && drop.Cause != notice.LateDropped.String() {
		return ""
	}

	for _, source := range s.operator(drop.Node).Sources {
		if c := s.clock(source); c != nil && c.Advice != "" {
			return c.Advice
		}
	}
	return ""
}
