package duplicate

import (
	"context"
	"errors"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/txsink"
)

// Yields reports whether an ephemeral cluster must wait for another cluster after its attempt has
// failed with err, and must not end. txns may be nil.
//
// That includes any error that needs an administrator, if the attempt has been fenced: the other
// cluster may have deleted the checkpoint that the attempt was restoring. A real error recurs in
// the next attempt.
func (d *Detector) Yields(ctx context.Context, txns *txsink.Transactions, err error) bool {
	if c := d.opts.Settings.Cluster; c == nil || !c.Ephemeral || txns == nil || !failure.NeedsIntervention(err) {
		return false
	}
	if _, ok := errors.AsType[*failure.AnotherInstanceError](err); ok {
		return true
	}
	taken, _, err := d.takenOver(ctx, txns)
	return err == nil && complete(taken)
}

// errStandbyStopped is returned by AwaitAlone if a shutdown ends its wait.
var errStandbyStopped = errors.New("shutdown was requested while another cluster ran the job")

const standbyReason = "another cluster or instance runs the job; " +
	"waiting until the clusters merge or the other one stops"

// AwaitAlone returns nil when no other instance is active any more. It fences nothing meanwhile, so
// the other cluster keeps working. It also returns nil if a request to the brokers fails, and the
// next attempt then repeats the check.
func (d *Detector) AwaitAlone(ctx context.Context, txns *txsink.Transactions) error {
	s := d.opts.Settings
	s.Logger.Warn(standbyReason)
	d.opts.Status.SetState(jobstatus.Recovering, standbyReason)
	d.alone = false
	// The last request of this cluster may have fenced the other one, which then restarts.
	period := restartSilence(s) + WatchPeriod(s)
	for {
		// This does not use Activity, which returns at once if no transaction is open. That is also
		// the case between two attempts of the other cluster.
		before, err := ask(ctx, s, txns.States)
		what := ""
		if err == nil {
			what, err = watchFrom(ctx, s, txns, before, period, d.opts.Shutdown)
		}
		switch {
		case d.opts.Shutdown.Requested():
			return errStandbyStopped
		case err != nil:
			return ctx.Err() // otherwise the next attempt reports the error and checks again
		case what == "":
			d.alone = true
			return nil
		}
		if err := sleep.For(ctx, standbyPause); err != nil {
			return err
		}
	}
}

// standbyPause limits the requests of a cluster that waits for a long time.
const standbyPause = 5 * pollInterval
