package jobstatus

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Verdict tells whether a job is healthy, and why not. The status command, the web page and the
// metrics all show this value. A Diagnosis answers another question: a job that works off a backlog
// has a bottleneck, and is healthy.
type Verdict struct {
	// Kind and Level are those of the first finding.
	Kind  VerdictKind `json:"kind"`
	Level Level       `json:"level"`
	// Summary completes a sentence that begins with the job's name, such as "is healthy".
	Summary string `json:"summary"`
	// Findings has the most serious finding first. It is empty for a healthy job.
	Findings []Finding `json:"findings"`
}

// Finding is one reason why a job is not healthy.
type Finding struct {
	Kind VerdictKind `json:"kind"`
	Diagnosis
}

// VerdictKind classifies a Verdict or a Finding. It is the value of a metric's label.
type VerdictKind string

// The kinds. docs/operate/monitoring.md gives the condition of each.
const (
	VerdictHealthy            VerdictKind = "healthy"
	VerdictNotRunning         VerdictKind = "not_running"
	VerdictRetriesFull        VerdictKind = "retries_full"
	VerdictServiceUnavailable VerdictKind = "service_unavailable"
	VerdictSinkBlocked        VerdictKind = "sink_blocked"
	VerdictInputExpiring      VerdictKind = "input_expiring"
	VerdictLoginRefused       VerdictKind = "login_refused"
	VerdictSourceUnavailable  VerdictKind = "source_unavailable"
	VerdictNotCommitting      VerdictKind = "not_committing"
	VerdictWatermarkStalled   VerdictKind = "watermark_stalled"
	VerdictInputWaiting       VerdictKind = "input_waiting"
	VerdictTableQuiet         VerdictKind = "table_quiet"
	VerdictDropping           VerdictKind = "dropping_records"
	VerdictSinkBehind         VerdictKind = "sink_behind"
	VerdictWatermarkBehind    VerdictKind = "watermark_behind"
	VerdictDiskLow            VerdictKind = "disk_low"
	VerdictViewStale          VerdictKind = "view_stale"
	VerdictRetrying           VerdictKind = "retrying"
	VerdictAwaitingCommit     VerdictKind = "awaiting_commit"
	VerdictDamaged            VerdictKind = "damaged"
	VerdictWarning            VerdictKind = "warning"
)

// healthCheck finds one kind of problem in a running job. find returns nil if there is none.
type healthCheck struct {
	kind VerdictKind
	find func(*Status) *Diagnosis
}

// healthChecks lists the checks of level Blocked first, and causes before their symptoms.
func healthChecks() []healthCheck {
	return []healthCheck{
		{VerdictLoginRefused, refusedLogin},
		{VerdictRetriesFull, fullOfRetries},
		{VerdictServiceUnavailable, unavailableService},
		{VerdictSinkBlocked, blockedSink},
		{VerdictInputExpiring, expiringInput},
		{VerdictSourceUnavailable, unavailableSource},
		{VerdictNotCommitting, notCommitting},
		{VerdictWatermarkStalled, stalledWatermark},
		{VerdictInputWaiting, waitingInput},
		{VerdictDropping, droppedRecords},
		{VerdictTableQuiet, quietTables},
		{VerdictSinkBehind, laggingSink},
		{VerdictWatermarkBehind, driftingWatermark},
		{VerdictDiskLow, lowDisk},
		{VerdictViewStale, staleView},
		{VerdictAwaitingCommit, awaitedCommit},
	}
}

// VerdictKinds lists all kinds.
func VerdictKinds() []VerdictKind {
	kinds := []VerdictKind{VerdictHealthy, VerdictNotRunning}
	for _, check := range healthChecks() {
		kinds = append(kinds, check.kind)
	}
	return append(kinds, VerdictDamaged, VerdictWarning, VerdictRetrying)
}

// VerdictOf returns the verdict of a status, and computes it if the status has none.
func VerdictOf(s *Status) *Verdict {
	if s.Verdict != nil {
		return s.Verdict
	}
	return judge(s)
}

// judge computes the verdict. The first finding decides its kind and its level.
func judge(s *Status) *Verdict {
	all := findings(s)
	if len(all) == 0 {
		return &Verdict{Kind: VerdictHealthy, Level: Healthy, Summary: "is healthy", Findings: []Finding{}}
	}

	v := &Verdict{Kind: all[0].Kind, Level: all[0].Level, Findings: all}
	switch {
	case s.State == Failed:
		v.Summary = "has failed"
	case v.Level == Blocked:
		v.Summary = "needs attention"
	case v.Kind == VerdictNotRunning, v.Kind == VerdictAwaitingCommit:
		v.Summary = "is " + string(s.State)
	default:
		v.Summary = "is running with warnings"
	}
	return v
}

// findings returns all reasons why a job is not healthy, the most serious first. For a job that is not
// running, it checks only the free disk space, and the problems that can keep a start from
// finishing.
func findings(s *Status) (all []Finding) {
	add := func(kind VerdictKind, d *Diagnosis) {
		if d != nil {
			all = append(all, Finding{kind, *d})
		}
	}

	if s.State != Running {
		if s.State == Starting || s.State == Recovering {
			add(VerdictLoginRefused, refusedLogin(s))
		}
		if s.State == Recovering {
			add(VerdictNotCommitting, failingAttempts(s))
		}
		add(VerdictNotRunning, notRunning(s))
		add(VerdictDiskLow, lowDisk(s))
		return all
	}

	for _, check := range healthChecks() {
		add(check.kind, check.find(s))
	}
	passesChecks := len(all) == 0
	add(VerdictDamaged, damagedResults(s))
	if passesChecks { // a warning often repeats the finding of a check
		add(VerdictWarning, firstWarning(s))
	}
	// waitingInput has already reported a transaction that hangs.
	if !hasHangingTransaction(s) {
		add(VerdictWarning, openTransaction(s))
	}
	add(VerdictWarning, missingMembers(s))
	add(VerdictWarning, impairedMembers(s))
	add(VerdictRetrying, waitingRetries(s)) // it is routine, so it must hide no other finding
	return all
}

// hangingSinkSeconds is how long a record may wait for its destination before the sink counts as
// blocked. The default timeouts of the destinations are shorter, so their errors are reported first.
const hangingSinkSeconds = 120

// blockedSink finds a sink whose delivery fails, or whose destination hangs without an error.
func blockedSink(s *Status) *Diagnosis {
	if failing := blockedDelivery(s); failing != nil {
		return failing
	}

	for _, d := range s.Deliveries {
		// A database sink is exempt. Each of its requests has a timeout, so it cannot hang without an
		// error. It may also wait on purpose: after a partition is added to the topic, the new
		// partition waits until the backlog of the older ones is written.
		if d.WaitSeconds >= hangingSinkSeconds && destinationNouns[d.Destination] != "database" {
			text := fmt.Sprintf("Sink %s has delivered nothing of partition %d for %v, and is %d offsets behind.",
				d.Sink, d.Partition, rounded(d.WaitSeconds), d.Lag)
			return &Diagnosis{Level: Blocked, Node: sinkID(s, d.Sink), Text: text, Advice: "Check its destination."}
		}
	}
	return nil
}

const (
	// A commit is overdue after commitIntervals checkpoint intervals plus commitGraceSeconds.
	commitIntervals, commitGraceSeconds = 3, 30
	// failureLoop is the smallest number of recently failed attempts that is reported.
	failureLoop = 3
	// failureWindow is the period over which operationWarnings counts failed attempts, even if the job
	// has committed between them. The alert WeirAttemptsFailing uses the same period.
	failureWindow = 15 * time.Minute
)

// hasCommitted reports whether the current attempt has committed a checkpoint. A checkpoint that it
// has only restored, or that an earlier attempt committed, does not count.
func hasCommitted(s *Status) bool {
	c := s.Checkpoints.Committed
	return c != nil && !c.Restored && !c.Time.Before(s.AttemptStarted)
}

func notCommitting(s *Status) *Diagnosis {
	return cmp.Or(failingStore(s), failingOutput(s), failingAttempts(s), overdueCommit(s))
}

// overdueCommit finds an attempt that has committed nothing for too long. It does not count the
// time in which the job was stopped, restoring or idle.
func overdueCommit(s *Status) *Diagnosis {
	waited := recentOf(s).RunningSeconds
	if hasCommitted(s) {
		waited = s.Time.Sub(s.Checkpoints.Committed.CurrentAt()).Seconds()
	}
	if waited <= commitIntervals*s.Checkpoints.IntervalSeconds+commitGraceSeconds {
		return nil
	}

	d := &Diagnosis{Level: Blocked}
	d.Text = fmt.Sprintf("Attempt %d has committed nothing for %v.", s.Attempt, rounded(waited))
	addOverdueCheckpoint(s, d)
	return d
}

// awaitedCommit finds an attempt before its first commit, or before the first one after an outage,
// unless notCommitting has a finding that is more serious.
func awaitedCommit(s *Status) *Diagnosis {
	if notCommitting(s) != nil {
		return nil
	}
	if hasCommitted(s) {
		return uncommittedSinceOutage(s)
	}

	d := &Diagnosis{Level: Degraded, Text: fmt.Sprintf("Attempt %d has not committed a checkpoint yet.", s.Attempt)}
	addOverdueCheckpoint(s, d)
	return d
}

// addOverdueCheckpoint names the checkpoint that hangs and the request that fails, where they exist.
func addOverdueCheckpoint(s *Status, d *Diagnosis) {
	if overdue := overdueCheckpoint(s); overdue != nil {
		d.Text += " " + overdue.Text
		d.Advice = overdue.Advice
	}
	if s.Checkpoints.Error != "" {
		d.Text += " The last request to Kafka that failed: " + quoted(s.Checkpoints.Error)
	}
}

// failingAttempts finds a job with at least failureLoop recent failures since its last commit.
// overdueCommit misses such a job if each attempt ends before its commit is overdue.
func failingAttempts(s *Status) *Diagnosis {
	var committed time.Time
	if c := s.Checkpoints.Committed; c != nil {
		committed = c.Time
	}

	failures := slices.DeleteFunc(failuresWithin(s, Recently), func(f Failure) bool { return f.Time.Before(committed) })
	if len(failures) < failureLoop {
		return nil
	}
	return &Diagnosis{Level: Blocked, Text: "Attempts keep failing: " + quoted(failures[len(failures)-1].Error)}
}

func failuresWithin(s *Status, window time.Duration) []Failure {
	return slices.DeleteFunc(slices.Clone(s.Failures), func(f Failure) bool { return s.Time.Sub(f.Time) > window })
}
