package jobstatus

import (
	"math"
	"slices"
)

// While a job cannot read its input, it cannot see what arrives there. So when the outage ends,
// results may still be missing, although no request fails any more. This file keeps the job from
// being healthy until it has committed again.

// InputFailures reports whether some input is unread, because a login or a fetch has not succeeded.
// long is true if they have failed for long enough for a finding.
func (s *Status) InputFailures() (failing, long bool) {
	// The high watermark is 0 until the first fetch of an attempt.
	fails := func(p SourcePartition) bool {
		return p.Error != "" || p.FetchOverdue || p.HighWatermark == 0 && p.Position > 0
	}
	failing = len(s.RefusedLogins) > 0 || slices.ContainsFunc(s.Sources, fails)
	return failing, refusedLogin(s) != nil || unavailableSource(s) != nil
}

// uncommittedSinceOutage finds a job whose committed results date from before the end of an outage.
// The attempt must have a commit.
func uncommittedSinceOutage(s *Status) *Diagnosis {
	since := recentOf(s).SinceOutageSeconds
	if _, long := s.InputFailures(); long || since == nil || resultAgeSeconds(s) < *since {
		return nil
	}
	return &Diagnosis{Level: Degraded, Text: "The input was unreadable, and the job has not committed a checkpoint since."}
}

// resultAgeSeconds returns the time since the barrier of the last committed checkpoint, or since the
// job was last found idle. The time of the commit would not do, because a checkpoint that an outage
// has held up commits only input from before it.
func resultAgeSeconds(s *Status) float64 {
	c := s.Checkpoints.Committed
	age := s.Time.Sub(c.CurrentAt()).Seconds()
	if c.IdleAt.After(c.Time) {
		return age
	}

	history := s.Checkpoints.History
	if i := slices.IndexFunc(history, func(p PastCheckpoint) bool { return p.ID == c.ID }); i >= 0 {
		return age + history[i].TotalSeconds
	}
	return math.Inf(1) // the history gets the checkpoint a moment after its commit
}
