package duplicate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/txsink"
)

const (
	// pollInterval is the interval at which the states of the transactions are polled.
	pollInterval = 100 * time.Millisecond
	// An active instance begins a transaction at each checkpoint, so watching for two intervals
	// detects it. watchMax limits the downtime of a job with long intervals that moves to another
	// machine.
	watchMin = 2 * time.Second
	watchMax = 30 * time.Second
	// fencedWaitMax bounds the wait after repeated fencing. The wait doubles each time, at most
	// watchDoublings times.
	fencedWaitMax  = time.Minute
	watchDoublings = 8
)

// WatchPeriod returns how long to watch for the activity of another instance.
func WatchPeriod(s *settings.Settings) time.Duration {
	return min(max(2*s.Checkpoint.Interval, watchMin), watchMax)
}

// restartSilence returns how long a live instance begins no transaction after one of its
// transactional IDs was fenced. It spends this time in awaitTakeover and in the pause before its
// next attempt.
func restartSilence(s *settings.Settings) time.Duration { return watchMin + s.Restart.Min }

// Activity watches the transactions of a job for WatchPeriod and describes the first sign of an
// active instance. It returns "" if there is none, and does so at once if no transaction is open,
// because an active instance always has one. An instance that hangs, or whose checkpoint interval
// is longer than that, looks like one that is gone. Closing stop, which may be nil, ends the
// watch.
func Activity(
	ctx context.Context, s *settings.Settings, txns *txsink.Transactions, stop <-chan struct{},
) (string, error) {
	before, err := ask(ctx, s, txns.States)
	if err != nil || !slices.ContainsFunc(before, txsink.TransactionState.Open) {
		return "", err
	}
	return watchFrom(ctx, s, txns, before, WatchPeriod(s), stop)
}

// watchFrom polls for as long as the parameter during says, and describes the first sign of an
// active instance, or returns "". before has the states of the transactions when the watch began. A
// sign is a transaction that has begun since, or a pulse. Closing stop ends the watch without a
// sign.
func watchFrom(
	ctx context.Context, s *settings.Settings, txns *txsink.Transactions, before []txsink.TransactionState,
	during time.Duration, stop <-chan struct{},
) (string, error) {
	pulse := watchPulse(ctx, txns.Pulse())
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for end := time.Now().Add(during); time.Now().Before(end); {
		select {
		case <-tick.C:
		case <-stop:
			return "", nil
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
		now, err := ask(ctx, s, txns.States)
		if err != nil {
			return "", err
		}
		if what := cmp.Or(moved(before, now), pulse.moved(ctx)); what != "" {
			return what, nil
		}
	}
	return "", nil
}

// moved describes the first transaction that began between two polls, or returns "". Only that
// change proves an active producer. A new epoch does not, because a broker also bumps the epoch
// when it aborts a timed-out transaction.
func moved(before, now []txsink.TransactionState) string {
	for _, n := range now {
		i := slices.IndexFunc(before, func(b txsink.TransactionState) bool { return b.TransactionalID == n.TransactionalID })
		// The open transaction is new if its ID was unknown, or if its producer or its start time
		// has changed.
		began := n.State == "Ongoing" && (i < 0 || before[i].Identity != n.Identity || !before[i].Started.Equal(n.Started))
		if began {
			return fmt.Sprintf("a transaction of %s, epoch %d, has just begun", n.TransactionalID, n.Identity.Epoch)
		}
	}
	return ""
}

// pulseWatch detects an idle instance of the job. Such an instance skips checkpoints, so it begins
// no transactions. It sends a pulse instead, by raising the epoch of a transactional ID; see
// txsink.Pulse.
type pulseWatch struct {
	pulse *txsink.Pulse
	// first is the identity that the first successful look found; known is false before that look.
	first record.Identity
	known bool
}

// moved describes a pulse that was sent since the first look, or returns "". Errors count as no
// pulse: an instance that cannot use the pulse does not skip checkpoints either.
func (w *pulseWatch) moved(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	now, err := w.pulse.Observe(ctx)
	switch {
	case err != nil:
	case !w.known:
		w.first, w.known = now, true
	case now != w.first && !now.IsZero():
		return fmt.Sprintf("it is idle, and has just raised the epoch of the transactional ID %s to %d",
			w.pulse.ID(), now.Epoch)
	}
	return ""
}

// observeTimeout bounds one look at the pulse. A cluster without transactions never answers.
const observeTimeout = time.Second

// watchPulse takes a first look at the pulse.
func watchPulse(ctx context.Context, pulse *txsink.Pulse) *pulseWatch {
	w := &pulseWatch{pulse: pulse}
	w.moved(ctx)
	return w
}
