package sidecar

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/sleep"
	"github.com/weirstream/weir/txsink"
)

// Two instances of one job do no harm to results, for Kafka's fencing lets one of them commit at a time. But each takes the
// transactions away from the other at every start, so neither gets far. Two rules let exactly one go on:
//
//   - An instance that starts looks whether another is at work, and refuses then (awaitSilence). What crashed on this disk is not
//     taken for another, so a restart does not wait.
//   - An instance that is fenced does not fence back, but looks who did it, and ends when the other is at work (rival).
//
// Without transactions nothing is fenced, and two would double all results. There they see each other by the checkpoints that they store (awaitStillness). Of two that
// start at the same time one ends when it has seen the other's (checkpoints.replaced).
//
// Of two that start at the same time, each may fence the other while it recovers. Then both wait, each time longer and by
// chance, until one gets as far as to work.

const (
	// lookAgain is the time between two looks at transactions that may move.
	lookAgain = 100 * time.Millisecond
	// An instance at work begins a transaction at each checkpoint, so looking for two intervals shows it. Bounded from above, so
	// that a job with long intervals is not down for longer than that when it moves to another machine.
	watchMin = 2 * time.Second
	watchMax = 30 * time.Second
	// rivalMax bounds the wait after being fenced again and again, which doubles each time, watchDoublings times at most.
	rivalMax       = time.Minute
	watchDoublings = 8
)

func watchPeriod(s *Settings) time.Duration {
	return min(max(2*s.Checkpoint.Interval, watchMin), watchMax)
}

// moves looks at the transactions of a job for a while and returns what it sees of an instance at work: a transaction that
// begins. It returns "" where none does, and at once where none is open, for a working instance always has one open. An
// instance that hangs, or whose checkpoint interval is longer than the while, cannot be told from one that is gone. stop,
// if not nil, ends the looking when it is closed.
func moves(ctx context.Context, txns *txsink.Transactions, during time.Duration, stop <-chan struct{}) (string, error) {
	before, err := txns.States(ctx)
	if err != nil || !slices.ContainsFunc(before, txsink.TransactionState.Open) {
		return "", err
	}
	return watchFrom(ctx, txns, before, during, stop)
}

// watchFrom looks for a transaction that began after the states given, or the pulse of an idle instance.
func watchFrom(ctx context.Context, txns *txsink.Transactions, before []txsink.TransactionState, during time.Duration,
	stop <-chan struct{},
) (string, error) {
	pulse := watchPulse(ctx, txns.Pulse())
	tick := time.NewTicker(lookAgain)
	defer tick.Stop()
	for end := time.Now().Add(during); time.Now().Before(end); {
		select {
		case <-tick.C:
		case <-stop:
			return "", nil
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
		now, err := txns.States(ctx)
		if err != nil {
			return "", err
		}
		if what := cmp.Or(moved(before, now), pulse.moved(ctx)); what != "" {
			return what, nil
		}
	}
	return "", nil
}

// moved names the first transaction that began between two looks. That is the one change that no broker makes by itself: one
// that aborts a transaction for its age gives out a new epoch as well.
func moved(before, now []txsink.TransactionState) string {
	for _, n := range now {
		i := slices.IndexFunc(before, func(b txsink.TransactionState) bool { return b.TransactionalID == n.TransactionalID })
		began := n.State == "Ongoing" && (i < 0 || before[i].Identity != n.Identity || !before[i].Started.Equal(n.Started))
		if began {
			return fmt.Sprintf("a transaction of %s, epoch %d, has just begun", n.TransactionalID, n.Identity.Epoch)
		}
	}
	return ""
}

// awaitSilence fails with *AnotherInstanceError where another instance is at work. hint is the last witness. Without one the newest checkpoint in the store tells of
// others: the first commit of another instance may not be visible yet.
func (a *attempt) awaitSilence(ctx context.Context, hint *txsink.Witness) error {
	s := a.job.settings
	if a.job.alone || s.TakeOver {
		return nil
	}
	var last string
	if hint != nil {
		last = hint.Manifest.Name
	} else if refs, err := a.job.catalog.List(ctx); err != nil || len(refs) == 0 {
		return err
	} else {
		last = refs[0].Location
	}
	m, err := a.job.catalog.Read(ctx, last, "")
	if err == nil && checkpoint.RunInstance(m.Run) == a.job.owner() {
		return nil // the last one at work has held the lease that this process holds now
	}
	a.job.status.SetState(admin.Recovering, "looking whether another instance is at work")
	what, err := moves(ctx, a.txns, watchPeriod(s), a.job.stop)
	a.job.status.SetState(admin.Recovering, "")
	if err != nil || what == "" {
		a.job.alone = err == nil
		return err
	}
	return a.job.anotherInstance(m, what, false)
}

// awaitStillness is awaitSilence for a job without transactions, of whose instances one sees only that they store checkpoints. Nothing would fence another one, so it
// is not taken over.
func (a *attempt) awaitStillness(ctx context.Context) error {
	s := a.job.settings
	before, err := a.job.catalog.List(ctx)
	if err != nil || len(before) == 0 || a.job.alone {
		return err
	}
	last := slices.MaxFunc(before, func(a, b checkpoint.Ref) int { return checkpoint.CompareRuns(a.Run, b.Run) })
	if checkpoint.RunInstance(last.Run) == a.job.owner() {
		return nil
	}
	a.job.status.SetState(admin.Recovering, "looking whether another instance is at work")
	defer a.job.status.SetState(admin.Recovering, "")
	pulse := watchPulse(ctx, a.txns.Pulse())
	for end := time.Now().Add(watchPeriod(s)); time.Now().Before(end); {
		if err := sleep.For(ctx, watchPeriod(s)/looks); err != nil {
			return err
		}
		now, err := a.job.catalog.List(ctx)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(now, func(r checkpoint.Ref) bool { return !slices.Contains(before, r) }); i >= 0 {
			return &AnotherInstanceError{Job: s.Job, Evidence: fmt.Sprintf("checkpoint %d has just been stored", now[i].Checkpoint), Stays: true}
		}
		if what := pulse.moved(ctx); what != "" {
			return &AnotherInstanceError{Job: s.Job, Evidence: what, Stays: true}
		}
	}
	a.job.alone = true
	return nil
}

// looks is how often awaitStillness looks at the store, where that may cost money.
const looks = 10

// rival finds out, after this instance may have been fenced a number of times in a row, whether another one is at work
// (*AnotherInstanceError). It waits while another may be on its way there: it has got new identities and restores state.
func (a *attempt) rival(ctx context.Context, times int) error {
	taken, states, err := a.txns.TakenOver(ctx)
	for end := time.Now().Add(watchMin); err == nil && mayBeTaking(taken, states) && !a.job.stopping() && time.Now().Before(end); {
		if err = sleep.For(ctx, lookAgain); err == nil {
			taken, states, err = a.txns.TakenOver(ctx)
		}
	}
	if err != nil || taken != txsink.TookAll {
		return err
	}
	wait := min(watchPeriod(a.job.settings)<<min(times-1, watchDoublings), rivalMax)
	a.job.status.SetState(admin.Recovering, "another process has taken the transactions over; looking whether it is at work")
	what, err := watchFrom(ctx, a.txns, states, wait+rand.N(wait), a.job.stop)
	if err != nil || what == "" {
		return err
	}
	var m *checkpoint.Manifest
	if hint, err := a.txns.Hint(ctx); err == nil && hint != nil {
		m, _ = a.job.catalog.Read(ctx, hint.Manifest.Name, "") // it only has the name
	}
	return a.job.anotherInstance(m, what, true)
}

// mayBeTaking says that another instance may be about to have all transactional ids. Its first request for one with an open transaction only aborts
// that, and until its second this looks like an abort for age.
func mayBeTaking(taken txsink.Takeover, states []txsink.TransactionState) bool {
	aborted := func(s txsink.TransactionState) bool { return s.State == "CompleteAbort" }
	return taken == txsink.TookSome || taken == txsink.TookNone && slices.ContainsFunc(states, aborted)
}

// anotherInstance names the other instance by the manifest that was committed last, where that is its.
func (j *Job) anotherInstance(m *checkpoint.Manifest, evidence string, fenced bool) error {
	e := &AnotherInstanceError{Job: j.settings.Job, Evidence: evidence, Fenced: fenced}
	if m != nil && m.Instance != "" && checkpoint.RunInstance(m.Run) != j.owner() {
		e.Name = "instance " + m.Instance
	}
	return e
}
