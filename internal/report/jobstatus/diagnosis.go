package jobstatus

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/clip"
)

// Diagnosis names the one thing that most holds a job back.
type Diagnosis struct {
	Level Level `json:"level"`
	// Text is one line. Advice says what to do, and may be empty.
	Text   string `json:"text"`
	Advice string `json:"advice,omitempty"`
	// Node is the ID of the node that is the bottleneck, if there is one.
	Node string `json:"node,omitempty"`
}

// Level tells how serious a Diagnosis is.
type Level string

// The levels. A Degraded job is slow or not running yet. A Blocked job needs attention to go on.
const (
	Healthy  Level = "ok"
	Degraded Level = "warning"
	Blocked  Level = "error"
)

// maxCauseBytes bounds an error that a diagnosis quotes.
const maxCauseBytes = 300

// maxRefusalBytes bounds the error of a sink's destination. It is larger, because such an error may
// name the key of the refused row, the violated constraint, and what the user can do about it.
const maxRefusalBytes = 1000

// diagnose returns the first finding. Causes come before their symptoms: a service that is down
// also looks slow, and a slow sink also delays checkpoints.
func diagnose(s *Status) *Diagnosis {
	for _, find := range []func(*Status) *Diagnosis{
		notRunning, failingStore, failingOutput, fullOfRetries, unavailableService, blockedDelivery, expiringInput,
		unavailableSource, longestWait, smallCache, busyProcessor, heldSources, overdueCheckpoint, slowDelivery,
		openTransaction, unservedSource, slowFetch, costlyMisses, serviceOfIdleMember,
	} {
		if d := find(s); d != nil {
			return d
		}
	}
	if measured := measuredSubtasks(s); measured < len(s.Subtasks) {
		return &Diagnosis{
			Level: Healthy, Text: fmt.Sprintf("No bottleneck in the %d of %d subtasks that report their load.",
				measured, len(s.Subtasks)),
		}
	}
	if !slices.ContainsFunc(s.Loads, func(l Load) bool { return l.InPerSecond > 0 }) {
		return &Diagnosis{Level: Healthy, Text: "No bottleneck: the job is waiting for input."}
	}
	return &Diagnosis{Level: Healthy, Text: "No bottleneck: records are flowing."}
}

// measuredSubtasks returns the number of subtasks that report their load. Those of an instance
// whose first status is still due report none. The load of every node has the same number.
func measuredSubtasks(s *Status) int {
	if len(s.Loads) == 0 {
		return 0
	}
	return s.Loads[0].Subtasks
}

// quoted returns an error text as the end of a sentence on one line.
func quoted(cause string) string { return quotedUpTo(cause, maxCauseBytes) }

func quotedUpTo(cause string, limit int) string {
	line := clip.Middle(strings.Join(strings.Fields(cause), " "), limit)
	if strings.HasSuffix(line, "?") { // as in: did you mean "amount"?
		return line
	}
	return strings.TrimSuffix(line, ".") + "."
}

func notRunning(s *Status) *Diagnosis {
	if s.State == Running {
		return nil
	}
	d := &Diagnosis{Level: Degraded, Text: "The job is " + string(s.State)}
	if s.State == Failed {
		d.Level, d.Text = Blocked, "The job has failed"
	}
	if s.Reason != "" {
		d.Text += ": " + s.Reason
	}
	d.Text = quoted(d.Text)
	return d
}

// unavailableService finds a service that an instance with subtasks cannot use. If a sink delivers
// to the service, the finding blames the sink's node. Otherwise it also tells how many records wait
// in the job.
func unavailableService(s *Status) *Diagnosis {
	for _, service := range s.Services {
		if !slices.ContainsFunc(service.Outages, func(o Outage) bool { return !hasNoSubtasks(s, o.Instance) }) {
			continue
		}
		node, advice := service.Operator, "Weir keeps trying, and loses nothing."
		if sink, delivers := stepname.DeliveringSink(node); delivers {
			node = sinkID(s, sink)
		} else if n := s.Waiting(); n > 0 {
			advice += " Records waiting in the job: " + humanize.Comma(n) + "."
		}
		return &Diagnosis{Level: Blocked, Node: node, Advice: advice, Text: describeOutages(s, service)}
	}
	return nil
}

// serviceOfIdleMember reports the outages that unavailableService omits. They block nothing, because
// the affected instances have no subtasks.
func serviceOfIdleMember(s *Status) *Diagnosis {
	i := slices.IndexFunc(s.Services, func(service Service) bool { return len(service.Outages) > 0 })
	if i < 0 {
		return nil
	}
	return &Diagnosis{Level: Degraded, Text: describeOutages(s, s.Services[i]),
		Advice: "The other instances run all subtasks until the service answers."}
}

// hasNoSubtasks reports whether the job has a member of that name that runs nothing.
func hasNoSubtasks(s *Status, instance string) bool {
	return slices.ContainsFunc(s.Members, func(m Member) bool { return m.Instance == instance && len(m.Subtasks) == 0 })
}

func describeOutages(s *Status, service Service) string {
	o := slices.MaxFunc(service.Outages, func(a, b Outage) int { return cmp.Compare(a.Seconds, b.Seconds) })
	return fmt.Sprintf("The service of %s has been unavailable to %s %v: %s",
		s.StepName(service.Operator), affected(s, service.Outages), rounded(o.Seconds), quoted(o.Error))
}

// affected returns the words for the instances with an outage, such as "3 instances for up to". The
// caller appends the duration of the longest outage.
func affected(s *Status, outages []Outage) string {
	switch n := len(outages); {
	case n == 1:
		return outages[0].Instance + " for"
	case n >= len(s.Members):
		return fmt.Sprintf("all %d instances for up to", n)
	default:
		return fmt.Sprintf("%d instances for up to", n)
	}
}

// blockedDelivery finds the first partition whose delivery has an error, and counts the other
// failing partitions of the same sink.
func blockedDelivery(s *Status) *Diagnosis {
	i := slices.IndexFunc(s.Deliveries, func(d Delivery) bool { return d.Error != "" })
	if i < 0 {
		return nil
	}
	d, others := s.Deliveries[i], 0
	for _, other := range s.Deliveries[i+1:] {
		if other.Sink == d.Sink && other.Error != "" {
			others++
		}
	}
	which := fmt.Sprint("partition ", d.Partition)
	if others > 0 {
		which += fmt.Sprintf(" and %d more", others)
	}
	return &Diagnosis{Level: Blocked, Node: sinkID(s, d.Sink),
		Text: fmt.Sprintf("Sink %s cannot deliver %s: %s", d.Sink, which, quotedUpTo(d.Error, maxRefusalBytes))}
}

// expiringInput finds input that a restore of the last checkpoint would need, and that Kafka's
// retention has deleted or is about to delete.
func expiringInput(s *Status) *Diagnosis {
	r := cmp.Or(s.input(InputGone), s.input(InputUrgent))
	if r == nil {
		return nil
	}
	text := "Partition %d of %s is about to delete records that are not processed."
	if r.Level == InputGone {
		text = "Partition %d of %s has deleted records that a restart would need."
	}
	return &Diagnosis{
		Level: Blocked, Text: fmt.Sprintf(text, r.Partition, r.Topic),
		Advice: "Raise the topic's retention.ms or retention.bytes now.",
	}
}

// overdueSeconds is the least time in one phase that makes a checkpoint overdue.
const overdueSeconds = 10

// overdueCheckpoint reports the oldest checkpoint in progress, if it has been in its phase for
// overdueSeconds and for at least one checkpoint interval.
func overdueCheckpoint(s *Status) *Diagnosis {
	if len(s.Checkpoints.InProgress) == 0 {
		return nil
	}
	c := s.Checkpoints.InProgress[0]
	waited := s.Time.Sub(c.Since).Seconds()
	if waited < max(overdueSeconds, s.Checkpoints.IntervalSeconds) {
		return nil
	}
	advice := map[string]string{
		"barrier":  "A subtask is still aligning, storing its state, or waiting for the brokers to acknowledge its writes.",
		"manifest": "Check the checkpoint store and the coordinator of the consumer group.",
		"commit":   "Check the transaction coordinator, and the leaders of the output partitions.",
	}
	return &Diagnosis{Level: Degraded, Advice: advice[c.Phase],
		Text: fmt.Sprintf("Results are late: checkpoint %d has been in the phase %s for %v.", c.ID, c.Phase, rounded(waited))}
}

// rounded converts seconds to a duration with about two digits.
func rounded(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d >= 10*time.Second:
		return duration.Format(d.Round(time.Second))
	case d >= time.Second:
		return duration.Format(d.Round(100 * time.Millisecond))
	}
	return duration.Format(d.Round(time.Millisecond))
}

func percent(share float64) string { return fmt.Sprintf("%.0f%%", math.Round(100*share)) }
