package jobstatus

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
)

// Alive returns an error if the process should be replaced. A job that is restarting is alive.
func (s *Status) Alive() error {
	if s.State == Failed {
		return fmt.Errorf("the job has failed permanently: %s", s.reason())
	}
	return nil
}

// Ready returns nil if the instance is ready, and otherwise the reason. The job must be running,
// and the current attempt must have committed a checkpoint. The parameter within is the greatest
// allowed age of the last commit. An instance of a cluster must also have fully joined the job
// before that commit; until then, Peers.Lacks tells what is missing.
func (s *Status) Ready(within time.Duration) error {
	switch {
	case s.State != Running:
		return fmt.Errorf("the job is %s%s", s.State, s.because())
	case s.Checkpoints.Committed == nil:
		return fmt.Errorf("no checkpoint is committed yet%s", s.because())
	case s.Peers != nil && s.Peers.Lacks != "":
		return fmt.Errorf("the job is running, and this instance is not ready yet: %s", s.Peers.Lacks)
	case s.Checkpoints.Committed.Restored:
		return fmt.Errorf("attempt %d resumed from checkpoint %d and has not committed one yet%s",
			s.Attempt, s.Checkpoints.Committed.ID, s.because())
	}
	c := s.Checkpoints.Committed
	if age := seconds(c.AgeSeconds); age > within {
		return fmt.Errorf("the last commit, of checkpoint %d, is %v old, more than %v%s",
			c.ID, duration.Format(age), duration.Format(within), s.because())
	}
	return nil
}

// Exclusion returns a clause that says why the job excludes this instance, or "" if it does not.
func (s *Status) Exclusion() string {
	for _, m := range s.Members {
		if m.Instance == s.Instance && m.LeftOut != "" {
			return ", but this instance is excluded: " + m.LeftOut
		}
	}
	return ""
}

// retriedSince returns a clause with the error that caused the last retry, or "" if there was no
// retry since t.
func (s *Status) retriedSince(t time.Time) string {
	if s.LastRetry == nil || s.LastRetry.Time.Before(t) {
		return ""
	}
	return "; tried again because of: " + s.LastRetry.Error
}

func (s *Status) reason() string {
	switch {
	case s.Reason != "":
		return s.Reason
	case len(s.Failures) > 0:
		return s.Failures[len(s.Failures)-1].Error
	}
	return "no cause is known"
}

// because returns the end of a sentence with what is known of the cause, or "". It prefers
// s.Reason. A running job without a Reason is explained by a failing checkpoint store, or else by
// its oldest checkpoint in progress. The last resort is the error of the latest failed attempt.
func (s *Status) because() string {
	if s.Reason == "" && s.State == Running && s.Store.Error != "" {
		return "; " + s.Store.Error
	}
	if p := s.Checkpoints.InProgress; s.Reason == "" && s.State == Running && len(p) > 0 {
		return fmt.Sprintf("; checkpoint %d has been in phase %s for %v, acknowledged by %d of %d subtasks%s",
			p[0].ID, p[0].Phase,
			duration.Format(s.Time.Sub(p[0].Since).Round(time.Millisecond)), len(p[0].Acknowledged),
			len(s.Subtasks), s.retriedSince(p[0].Since))
	}
	if s.Reason == "" && len(s.Failures) == 0 {
		return ""
	}
	return ": " + s.reason()
}

func seconds(s float64) time.Duration {
	return time.Duration(s * float64(time.Second)).Round(time.Millisecond)
}
