package admin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/clip"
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

// diagnose returns the first finding. Causes come before their symptoms: a service that is down
// also looks slow, and a slow sink also delays checkpoints.
func diagnose(s *Status) *Diagnosis {
	for _, find := range []func(*Status) *Diagnosis{
		notRunning, failingStore, unavailableService, blockedDelivery, expiringInput,
		longestWait, busyProcessor, heldSources, overdueCheckpoint, slowDelivery, slowFetch,
	} {
		if d := find(s); d != nil {
			return d
		}
	}
	if measured := measuredSubtasks(s); measured < len(s.Subtasks) {
		return &Diagnosis{Level: Healthy, Text: fmt.Sprintf("No bottleneck in the %d of %d subtasks that report their load.", measured, len(s.Subtasks))}
	}
	if !slices.ContainsFunc(s.Loads, func(l Load) bool { return l.InPerSecond > 0 }) {
		return &Diagnosis{Level: Healthy, Text: "No bottleneck: the job is waiting for input."}
	}
	return &Diagnosis{Level: Healthy, Text: "No bottleneck: records are flowing."}
}

func measuredSubtasks(s *Status) int {
	if len(s.Loads) == 0 {
		return 0
	}
	return s.Loads[0].Subtasks
}

// quoted returns an error text as the end of a sentence on one line.
func quoted(cause string) string {
	return strings.TrimSuffix(clip.Middle(strings.Join(strings.Fields(cause), " "), maxCauseBytes), ".") + "."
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

func failingStore(s *Status) *Diagnosis {
	if s.Store.FailingSince.IsZero() {
		return nil
	}
	return &Diagnosis{Level: Blocked, Text: "The checkpoint store is failing: " + quoted(s.Store.Error),
		Advice: "No results are committed until it accepts writes."}
}

func unavailableService(s *Status) *Diagnosis {
	for _, service := range s.Services {
		if len(service.Outages) == 0 {
			continue
		}
		o, node := service.Outages[0], service.Operator
		if sink, delivers := strings.CutSuffix(node, ".deliver"); delivers {
			node = sinkID(s, sink)
		}
		return &Diagnosis{Level: Blocked, Node: node, Advice: "Weir keeps trying, and loses nothing.", Text: fmt.Sprintf(
			"The service of %s has been unavailable to %s for %v: %s", service.Operator, o.Instance, rounded(o.Seconds), quoted(o.Error))}
	}
	return nil
}

func blockedDelivery(s *Status) *Diagnosis {
	i := slices.IndexFunc(s.Deliveries, func(d Delivery) bool { return d.Error != "" })
	if i < 0 {
		return nil
	}
	d := s.Deliveries[i]
	return &Diagnosis{Level: Blocked, Node: sinkID(s, d.Sink),
		Text: fmt.Sprintf("Sink %s cannot deliver partition %d: %s", d.Sink, d.Partition, quoted(d.Error))}
}

func expiringInput(s *Status) *Diagnosis {
	r := cmp.Or(s.input(InputGone), s.input(InputUrgent))
	if r == nil {
		return nil
	}
	text := "Partition %d of %s is about to delete records that are not processed."
	if r.Level == InputGone {
		text = "Partition %d of %s has deleted records that a restart would need."
	}
	return &Diagnosis{Level: Blocked, Text: fmt.Sprintf(text, r.Partition, r.Topic), Advice: "Raise the topic's retention.ms or retention.bytes now."}
}

// overdueSeconds is the least time in one phase that makes a checkpoint overdue.
const overdueSeconds = 10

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
		"commit":   "Check the brokers, the transaction coordinator above all.",
	}
	return &Diagnosis{Level: Degraded, Advice: advice[c.Phase],
		Text: fmt.Sprintf("Results are late: checkpoint %d has been in the phase %s for %v.", c.ID, c.Phase, rounded(waited))}
}

// rounded converts seconds to a duration with about two digits.
func rounded(seconds float64) time.Duration {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d >= 10*time.Second:
		return d.Round(time.Second)
	case d >= time.Second:
		return d.Round(100 * time.Millisecond)
	}
	return d.Round(time.Millisecond)
}

func percent(share float64) string { return fmt.Sprintf("%.0f%%", math.Round(100*share)) }
