package jobstatus

import (
	"cmp"
	"fmt"
	"slices"
)

// failingOutput finds a topic that does not take the job's results.
func failingOutput(s *Status) *Diagnosis {
	if len(s.Outputs) == 0 {
		return nil
	}
	o := slices.MaxFunc(s.Outputs, func(a, b Output) int { return cmp.Compare(a.FailingSeconds, b.FailingSeconds) })
	if o.FailingSeconds < stallSeconds {
		return nil
	}
	return &Diagnosis{
		Level: Blocked, Node: sinkID(s, o.Output), Advice: "Weir keeps the results and keeps trying.",
		Text: fmt.Sprintf("Topic %s has taken no results for %v: %s",
			o.Topic, rounded(float64(o.FailingSeconds)), quotedUpTo(o.Error, maxRefusalBytes)),
	}
}

// add adds the part of another instance, and keeps the longest failure.
func (o *Output) add(part Output) {
	o.Records += part.Records
	o.Bytes += part.Bytes
	if part.FailingSeconds > o.FailingSeconds {
		o.FailingSeconds, o.Error = part.FailingSeconds, part.Error
	}
}

// noteRetry copies the error of s.LastRetry, the latest retried Kafka request of a commit or a
// recovery, to Checkpoints.Error, which shows why no checkpoint commits. It skips an error that is
// out of date: one from before the current attempt, or one after which the job has committed or
// has had nothing to commit; see Committed.CurrentAt.
func (s *Status) noteRetry() {
	r, c := s.LastRetry, s.Checkpoints.Committed
	if r != nil && r.Time.After(s.AttemptStarted) && (c == nil || r.Time.After(c.CurrentAt())) {
		s.Checkpoints.Error = r.Error
	}
}
