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

// noteRetry sets Checkpoints.Error from the last retry, unless a commit has followed it. It also
// ignores a retry from before the current attempt.
func (s *Status) noteRetry() {
	r, c := s.LastRetry, s.Checkpoints.Committed
	if r != nil && r.Time.After(s.AttemptStarted) && (c == nil || r.Time.After(c.CurrentAt())) {
		s.Checkpoints.Error = r.Error
	}
}
