package jobstatus

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
)

// inputWaitSeconds is how long input may wait before that is a finding. The verdict should
// change within a minute. This is less, because a ProgressDetector sees a status only every few
// seconds, and so notices the start and the end of that time late.
const inputWaitSeconds = 45

// ProgressDetector finds a job that has input and does not process it. It only checks whether
// the job's counters move, so it detects a stall whatever the cause is.
//
// The zero value is ready for one attempt. It is not safe for concurrent use.
type ProgressDetector struct {
	last progress
	// since is when the job was first seen to have input while its counters had the values in last.
	// It is zero while the job has no input.
	since time.Time
}

// progress changes whenever a job fetches, processes or recomputes a record.
type progress struct{ fetched, processed, keysLeft int64 }

func progressOf(s *Status) (p progress) {
	for _, source := range s.Sources {
		p.fetched += source.Position
		p.processed += source.Records
	}
	for _, o := range s.Operators {
		p.processed += o.RecordsIn + o.RecordsOut
		if o.Backfill != nil {
			p.keysLeft += o.Backfill.KeysLeft
		}
	}
	return p
}

// Observe takes a completed status of the whole job, and returns for how many seconds the job has
// had input without processing any. That is the value for Recent.NoProgressSeconds. A lag behind an
// open transaction does not count as input, because the job cannot read it.
func (d *ProgressDetector) Observe(s *Status) float64 {
	isReadable := func(p SourcePartition) bool { return p.Lag > 0 && p.TransactionWaitSeconds == 0 }
	if s.Waiting() == 0 && !slices.ContainsFunc(s.Sources, isReadable) {
		d.since = time.Time{}
		return 0
	}
	if now := progressOf(s); d.since.IsZero() || now != d.last {
		d.last, d.since = now, s.Time
	}
	return s.Time.Sub(d.since).Seconds()
}

// InputWaits returns how long the input of each source has been held up, by the source's name in
// the pipeline. A backlog that the job is working off is not held up. A partition is held up by an
// open transaction, by a broker that fails or returns nothing, or by a job that has input and makes
// no progress.
func (s *Status) InputWaits() map[string]time.Duration {
	waits, ofJob := map[string]time.Duration{}, int64(recentOf(s).NoProgressSeconds)
	for _, p := range s.Sources {
		longest := max(p.TransactionWaitSeconds, p.UnservedSeconds, p.UnavailableSeconds)
		if p.HighWatermark > p.Position || s.Waiting() > 0 {
			longest = max(longest, ofJob)
		}
		if name := subscription.SourceOf(p.Source); longest > 0 {
			waits[name] = max(waits[name], time.Duration(longest)*time.Second)
		}
	}
	return waits
}

// waitingInput finds input that yields no results although checkpoints may complete.
func waitingInput(s *Status) *Diagnosis {
	if hasHangingTransaction(s) {
		return openTransaction(s)
	}
	return cmp.Or(unservedSource(s), noProgress(s))
}

// noProgress finds a job that has processed none of its input for inputWaitSeconds. It adds the
// cause that diagnose finds. If that cause has the level Blocked, the verdict has a separate
// finding for it, and noProgress returns nil.
func noProgress(s *Status) *Diagnosis {
	waited := recentOf(s).NoProgressSeconds
	if waited < inputWaitSeconds {
		return nil
	}

	d := &Diagnosis{Level: Degraded, Advice: "weir status --verbose shows where the records wait.",
		Text: fmt.Sprintf("The job has input, but has processed none of it for %v.", rounded(waited))}
	switch cause := diagnose(s); cause.Level {
	case Blocked:
		return nil
	case Degraded:
		d.Text, d.Advice, d.Node = d.Text+" "+cause.Text, cmp.Or(cause.Advice, d.Advice), cause.Node
	case Healthy:
	}
	if w := waitBehindPause(s); w != nil {
		d.Text += " " + w.Text
	}
	return d
}

// waitBehindPause returns the wait of the first operator that reads a paused partition, or nil.
func waitBehindPause(s *Status) *Wait {
	isPaused := func(source string) bool {
		c := s.clock(source)
		return c != nil && slices.ContainsFunc(c.Partitions, func(p PartitionClock) bool { return p.Paused })
	}
	for _, o := range s.Operators {
		if o.Wait != nil && slices.ContainsFunc(o.Sources, isPaused) {
			return o.Wait
		}
	}
	return nil
}
