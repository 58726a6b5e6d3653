package probe

import (
	"context"
	"time"

	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/sidecar/control"
)

// Target is something that the subtasks of an instance depend on.
type Target struct {
	Kind control.TargetKind
	Name string
	// Probe returns an error if the target is unreachable.
	Probe func(context.Context) error
	// Unused is true if this instance does not need the target. It probes it only to show whether a
	// failure on another instance is shared. Failures of such a target are not reported.
	Unused bool
}

// KindOf returns the kind of the topology.Service with the given name.
func KindOf(service string) control.TargetKind {
	if service == DiskName {
		return control.TargetDisk
	}
	return control.TargetService
}

// Each lasting outage extends the next probation by one timeout, up to maxProbation timeouts. The
// count starts again if there has been no lasting outage for the time forgetOutages.
const (
	maxProbation  = 6
	forgetOutages = 10 * time.Minute
)

// target is the state of a Target. The lock of the Monitor guards it.
type target struct {
	Target
	// call is true for a service that an operator calls, and false for one that a sink delivers to.
	call bool
	// stop ends the probes. It is nil while none run.
	stop context.CancelFunc

	result control.Probe
	// err is that of the last probe. since is the time of the first probe with that outcome.
	err   error
	since time.Time
	// answered is the time of the last success, or else of the start.
	answered time.Time
	// delayed is true from noteDelay until the next success.
	delayed bool
	// promptSince is the time of the first success after the last failure or delay.
	promptSince time.Time
	// starting is true until a service first answers. A slow start needs no probation.
	starting bool
	// outages counts the recent lasting outages, of which the last one was seen at lastOutage.
	outages    int
	lastOutage time.Time
}

// reset prepares for the first probe.
func (t *target) reset() {
	t.result = control.Probe{Kind: t.Kind, Name: t.Name, Error: "it has not answered yet"}
	t.err = nil
	t.answered = time.Now()
	t.starting = !t.Kind.OnDemand()
}

// noteSuccess records a successful probe. The result becomes steady once the target has answered
// without a failure or a delay for timeout. A probation ends once it has answered for one timeout
// for each recent lasting outage.
func (t *target) noteSuccess(timeout time.Duration) {
	if t.result.Error != "" {
		t.since = time.Now()
	}
	if t.result.Error != "" || t.delayed {
		t.promptSince = time.Now()
	}
	t.err = nil
	t.answered = time.Now()
	t.starting = false
	t.delayed = false

	t.result.Error = ""
	t.result.Steady = time.Since(t.promptSince) >= timeout
	t.result.Probation = t.result.Probation && time.Since(t.since) < time.Duration(t.outages)*timeout
}

// noteDelay records that a probe hangs. Earlier successes no longer show that the target is up.
func (t *target) noteDelay() {
	if t.result.Error == "" {
		t.delayed = true
		t.result.Steady = false
	}
}

// noteFailure records a failed probe, and reports whether the outage has just become lasting. That
// takes two failures in a row, and no success for timeout. One failure is never enough: a probe
// can hang until its own timeout, and fail when the target is already back.
func (t *target) noteFailure(err error, timeout time.Duration) bool {
	repeated := t.err != nil
	if !repeated {
		t.since = time.Now()
	}
	lasting := repeated && time.Since(t.answered) >= timeout
	became := lasting && !t.result.Steady

	t.err = err
	t.result.Error = redact.Error(err)
	t.result.Steady = lasting
	if became && !t.starting {
		t.beginProbation()
	}
	return became
}

// beginProbation counts a lasting outage, and puts the target on probation.
func (t *target) beginProbation() {
	if time.Since(t.lastOutage) > forgetOutages {
		t.outages = 0
	}
	t.outages = min(t.outages+1, maxProbation)
	t.lastOutage = time.Now()
	t.result.Probation = true
}

// troubled reports whether the probes must go on, even if nobody asks for them.
func (t *target) troubled() bool { return !t.Unused && (t.err != nil || t.result.Probation) }
