package duplicate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/txsink"
)

// Options are the dependencies of a Detector.
type Options struct {
	Settings *settings.Settings
	Catalog  *checkpoint.Catalog
	Status   *status.Tracker
	Shutdown osprocess.Shutdown
	// Owner returns the ID that this instance, or its cluster, puts into the names of runs.
	Owner func() string
}

// Detector looks for another active instance of the job. The coordinating goroutine owns it.
type Detector struct {
	opts Options
	// alone is true while no other instance can have become active since the last check.
	alone bool
}

// NewDetector returns a Detector that has not checked yet.
func NewDetector(o Options) *Detector { return &Detector{opts: o} }

// SetAlone with true makes CheckTransactions and CheckStore skip their watch for another instance. That
// is safe if this instance has just ended its attempt on purpose, as for a rebalance.
// SetAlone(false) turns the watch on again.
func (d *Detector) SetAlone(alone bool) { d.alone = alone }

// CheckTransactions returns a *failure.AnotherInstanceError if another instance is active. hint is
// the last commit record. If it is nil the newest checkpoint in the store is used, because another
// instance's first commit may not be visible yet.
//
// The check passes at once with --take-over, if the job has no checkpoint, or if this instance or
// its cluster has written the last one.
func (d *Detector) CheckTransactions(ctx context.Context, txns *txsink.Transactions, hint *txsink.Witness) error {
	s := d.opts.Settings
	if d.alone || s.TakeOver {
		return nil
	}
	var last string
	if hint != nil {
		last = hint.Manifest.Name
	} else if refs, err := ask(ctx, s, d.opts.Catalog.List); err != nil || len(refs) == 0 {
		return err
	} else {
		last = refs[0].Location
	}
	m, err := d.manifest(ctx, last)
	if err == nil && checkpoint.RunInstance(m.Run) == d.opts.Owner() {
		// The last checkpoint is from this instance or its cluster. An earlier process of this
		// instance cannot still run, because this one holds the lock on the state directory.
		return nil
	}
	d.opts.Status.SetState(jobstatus.Recovering, "checking whether another instance is active")
	what, err := Activity(ctx, s, txns, d.opts.Shutdown)
	d.opts.Status.SetState(jobstatus.Recovering, "")
	if err != nil || what == "" {
		d.alone = err == nil
		return err
	}
	return d.anotherInstance(m, what, false)
}

// CheckStore fails if another instance runs the job. It is for a job without transactions, whose
// instances are visible only through their checkpoints. Settings.TakeOver does not skip it, because
// nothing would fence the other instance.
func (d *Detector) CheckStore(ctx context.Context, txns *txsink.Transactions) error {
	s := d.opts.Settings
	before, err := ask(ctx, s, d.opts.Catalog.List)
	// A job without any checkpoint counts as not running.
	if err != nil || len(before) == 0 || d.alone {
		return err
	}
	last := slices.MaxFunc(before, func(a, b checkpoint.Ref) int { return checkpoint.CompareRuns(a.Run, b.Run) })
	// The newest run is that of this instance or its cluster, so no other instance has taken the
	// job since.
	if checkpoint.RunInstance(last.Run) == d.opts.Owner() {
		return nil
	}
	d.opts.Status.SetState(jobstatus.Recovering, "checking whether another instance is active")
	defer d.opts.Status.SetState(jobstatus.Recovering, "")
	pulse := watchPulse(ctx, txns.Pulse())
	for end := time.Now().Add(WatchPeriod(s)); time.Now().Before(end); {
		if err := sleep.For(ctx, WatchPeriod(s)/storePolls); err != nil {
			return err
		}
		now, err := ask(ctx, s, d.opts.Catalog.List)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(now, func(r checkpoint.Ref) bool { return !slices.Contains(before, r) }); i >= 0 {
			return &failure.AnotherInstanceError{
				Job: s.Job, Evidence: fmt.Sprintf("checkpoint %d has just been stored", now[i].Checkpoint), Stays: true,
			}
		}
		if what := pulse.moved(ctx); what != "" {
			return &failure.AnotherInstanceError{Job: s.Job, Evidence: what, Stays: true}
		}
	}
	d.alone = true
	return nil
}

// storePolls is how often CheckStore lists the store during its watch. It is low, because requests
// to a store such as S3 cost money.
const storePolls = 10

// CheckFenced is called after an attempt has failed in a way that suggests fencing. times counts
// such failures in a row. It returns a *failure.AnotherInstanceError if another process has taken
// the transactional IDs and is active. That process may still be restoring its state, so
// CheckFenced waits for a sign of it.
func (d *Detector) CheckFenced(ctx context.Context, txns *txsink.Transactions, times int) error {
	taken, states, err := d.awaitTakeover(ctx, txns)
	if err != nil || !complete(taken) {
		return err
	}
	s := d.opts.Settings
	// The wait doubles with each fencing. Its random part lets one of two instances that keep
	// fencing each other get ahead.
	wait := min(WatchPeriod(s)<<min(times-1, watchDoublings), fencedWaitMax)
	wait += rand.N(wait)
	// TookBack means that a delayed request of this attempt may have fenced the other instance
	// after its takeover. That instance then needs time to restart before it shows any activity.
	if taken == txsink.TookBack {
		wait += restartSilence(s)
	}
	const reason = "another process has taken over the transactional IDs; checking whether it is active"
	s.Logger.Warn(reason, "for", wait.Round(time.Second))
	d.opts.Status.SetState(jobstatus.Recovering, reason)
	what, err := watchFrom(ctx, s, txns, states, wait, d.opts.Shutdown)
	if err != nil || what == "" {
		return err
	}
	var m *checkpoint.Manifest
	if hint, err := ask(ctx, s, txns.Hint); err == nil && hint != nil {
		m, _ = d.manifest(ctx, hint.Manifest.Name) // needed only for the instance's name
	}
	return d.anotherInstance(m, what, true)
}

// awaitTakeover polls until another process has taken all transactional IDs, for watchMin at most,
// and returns the last result. It waits even if no ID is taken yet, because a takeover that has
// just begun does not show in the IDs; see txsink.TookNone. A shutdown ends the wait.
func (d *Detector) awaitTakeover(ctx context.Context, txns *txsink.Transactions) (
	txsink.Takeover, []txsink.TransactionState, error,
) {
	taken, states, err := d.takenOver(ctx, txns)
	for end := time.Now().Add(watchMin); err == nil && !complete(taken) && !d.opts.Shutdown.Requested() &&
		time.Now().Before(end); {
		if err = sleep.For(ctx, pollInterval); err == nil {
			taken, states, err = d.takenOver(ctx, txns)
		}
	}
	return taken, states, err
}

// complete reports whether a takeover has reached all transactional IDs.
func complete(t txsink.Takeover) bool { return t == txsink.TookAll || t == txsink.TookBack }

// anotherInstance returns the error for a duplicate instance. It takes the name from m, the last
// committed manifest, if another instance wrote that.
func (d *Detector) anotherInstance(m *checkpoint.Manifest, evidence string, fenced bool) error {
	e := &failure.AnotherInstanceError{Job: d.opts.Settings.Job, Evidence: evidence, Fenced: fenced}
	if m != nil && m.Instance != "" && checkpoint.RunInstance(m.Run) != d.opts.Owner() {
		e.Name = "instance " + m.Instance
	}
	return e
}
