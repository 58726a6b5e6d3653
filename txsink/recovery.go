package txsink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
)

// After a failure, a checkpoint may be durable while its transaction is still open. This file tries
// to commit such transactions, which is called rolling forward, and fences all transactional IDs of
// the job, its slots. It then reads the ledger, the job's commit-log topic. The last commit record
// there, called a witness, tells which checkpoint to restore.

// Hint returns the last witness that a read_committed consumer sees now, or nil. A later commit may
// still be in progress, so the result only shows which checkpoints may be worth rolling forward.
func (t *Transactions) Hint(ctx context.Context) (*Witness, error) {
	v, err := t.hint(ctx)
	return v.last, err
}

func (t *Transactions) hint(ctx context.Context) (ledgerView, error) {
	tp := t.ledgerPartition()
	stable, err := t.cluster.ListOffsets(ctx, []kafka.TopicPartition{tp}, kafka.Latest, sarama.ReadCommitted)
	if err != nil {
		return ledgerView{}, err
	}
	return t.lastWitness(ctx, stable[tp], func() {})
}

func (t *Transactions) ledgerPartition() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: t.opts.Ledger}
}

// recovery carries out what barrier.Recovery asks for.
type recovery struct {
	*Transactions
	prepared []Witness
	// last is the last witness that the method verdict has read from the ledger. committed has the
	// identities whose commit is proved.
	last      *Witness
	committed map[record.Identity]bool
	// intents are the intents without a tombstone that verdict has read, by key.
	intents map[string]intent
}

// Recover resolves the in-doubt transactions of an earlier attempt, and returns the witness of the
// last committed checkpoint, or nil. prepared lists, in order, the checkpoints after the result of
// Hint that have a durable manifest. Each is committed if its transaction still can be.
//
// When Recover returns, the job has no open transaction, all earlier identities are fenced, and
// every slot has a fresh identity. barrier.Recovery determines and explains the order of the steps.
func (t *Transactions) Recover(ctx context.Context, prepared []Witness) (*Witness, error) {
	if err := CheckAPIs(ctx, t.cluster); err != nil {
		return nil, err
	}
	if err := t.findStrays(ctx); err != nil {
		return nil, err
	}
	hint, err := t.hint(ctx)
	if err != nil {
		return nil, err
	}
	var known record.CheckpointID
	if hint.last != nil {
		known = hint.last.Checkpoint
	}
	var candidates []barrier.Candidate
	for _, w := range prepared {
		candidates = append(candidates, barrier.Candidate{Checkpoint: w.Checkpoint, Identity: w.Identity})
	}
	r := &recovery{Transactions: t, prepared: prepared, committed: hint.committed}
	if err := r.finishRepairs(ctx); err != nil {
		return nil, err
	}
	core, action := barrier.NewRecovery(known, candidates)
	for {
		event, err := r.carryOut(ctx, action)
		if err != nil {
			return nil, err
		}
		action = core.Step(event)
		if _, ok := action.(barrier.Restore); ok {
			t.proved = r.committed
			if err := t.settleMarkers(ctx); err != nil {
				return r.last, err
			}
			return r.last, r.settleIntents(ctx)
		}
	}
}

// carryOut performs one action of the state machine barrier.Recovery against Kafka, and returns the
// event with which that machine continues.
func (r *recovery) carryOut(ctx context.Context, action barrier.RecoveryAction) (barrier.RecoveryEvent, error) {
	switch a := action.(type) {
	case barrier.RollForward:
		return r.tryForward(ctx, a.Permit)
	case barrier.FenceAll:
		err := r.fence(ctx)
		failpoint.Pass(failpoint.Fenced)
		return barrier.AllFenced{}, err
	case barrier.ReadLedger:
		return r.verdict(ctx)
	case barrier.Refuse:
		return nil, &LedgerError{r.opts.Ledger, a.Cause}
	default:
		return nil, fmt.Errorf("recovery asks for %T", action)
	}
}

// tryForward commits the prepared checkpoint that p permits, if that is still possible. A failed
// commit is reported in the event, because fencing and the ledger decide afterwards. tryForward
// returns an error only if ctx has ended.
func (r *recovery) tryForward(ctx context.Context, p barrier.Permit) (barrier.RecoveryEvent, error) {
	for _, w := range r.prepared {
		if w.Checkpoint != p.Checkpoint() {
			continue
		}
		err := r.rollForward(ctx, w)
		if err == nil || planted.Is(planted.InvalidStateIsSuccess) {
			r.opts.Logger.Info("a prepared checkpoint was rolled forward", "checkpoint", w.Checkpoint)
			r.committed[w.Identity] = true
			return barrier.RolledForward{Committed: true}, nil
		}
		if ctx.Err() != nil {
			return nil, err
		}
		r.opts.Logger.Info("a prepared checkpoint cannot be committed any more", "checkpoint", w.Checkpoint, "error", err)
	}
	return barrier.RolledForward{}, nil
}

// rollForward commits a transaction whose writes were all acknowledged. The witness may be in it
// already; writing it again with the same sequence changes nothing then. Neither partitions nor
// offsets are added: if the transaction is over, that would open another under the same identity.
func (t *Transactions) rollForward(ctx context.Context, w Witness) error {
	s := t.slotOf(w.Identity)
	if s == nil {
		return fmt.Errorf("%s is not among the job's transactional ids", w.Identity.TransactionalID)
	}
	if err := t.awaitLeaders(ctx); err != nil {
		return err
	}
	if _, err := t.writeWitness(ctx, w); err != nil {
		return err
	}
	return t.end(ctx, s, w.Identity, true)
}

// fence fences every transactional ID, which aborts its open transaction. Another process with more
// slots may have begun to use further IDs since findStrays last listed them, so fence repeats until
// it finds no new ones.
func (t *Transactions) fence(ctx context.Context) error {
	for fenced := -1; fenced < len(t.strays); {
		fenced = len(t.strays)
		if err := t.fenceKnown(ctx); err != nil {
			return err
		}
		if err := t.findStrays(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (t *Transactions) fenceKnown(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, s := range t.all() {
		g.Go(func() error { return t.initialise(ctx, s, noIdentity) })
	}
	return g.Wait()
}

// errHeldBack says that the ledger's last stable offset has not reached its high watermark,
// although all transactional IDs of the job are fenced.
var errHeldBack = errors.New("the ledger's end is held back by an open transaction")

// heldBackAfter limits how long a read of the ledger may make no progress. Markers are written
// before fencing returns, so the whole ledger is normally readable at once.
const heldBackAfter = 5 * time.Second

// verdict reads the ledger up to its current high watermark. If the last stable offset lags behind,
// either another recovery has since fenced this one and opened a transaction, or the ledger itself
// lacks a marker.
func (r *recovery) verdict(ctx context.Context) (barrier.RecoveryEvent, error) {
	tp := r.ledgerPartition()
	high, err := r.cluster.ListOffsets(ctx, []kafka.TopicPartition{tp}, kafka.Latest, sarama.ReadUncommitted)
	if err != nil {
		return nil, err
	}
	scanCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stands := time.AfterFunc(heldBackAfter, func() { cancel(errHeldBack) })
	defer stands.Stop()
	v, err := r.lastWitness(scanCtx, high[tp], func() { stands.Reset(heldBackAfter) })
	if errors.Is(err, errHeldBack) {
		r.opts.Logger.Info("the ledger is held back, by another recovery or by a lost marker")
		return barrier.LedgerRead{HeldBack: true}, r.repairLedger(ctx)
	}
	if err != nil {
		return nil, err
	}
	maps.Copy(r.committed, v.committed)
	if err := r.restoreWitness(ctx, &v); err != nil {
		return nil, err
	}

	maps.Copy(r.committed, v.committed) // again, because restoreWitness may have added an identity
	r.last, r.intents = v.last, v.intents
	if r.last == nil {
		return barrier.LedgerRead{}, nil
	}
	return barrier.LedgerRead{Last: r.last.Checkpoint}, nil
}

// settleMarkers repairs partitions in which a transaction of the job ended without its marker. A
// hanging transaction is committed if a witness or EndTxn proves its commit, and aborted otherwise.
// The hanging transaction need not be the last one, because the job can commit a transaction before
// it has checked that all markers of the previous one were written. Earlier witnesses count too.
func (t *Transactions) settleMarkers(ctx context.Context) error {
	parts, err := t.undecided(ctx)
	if err != nil {
		return err
	}
	return t.repair(ctx, t.all(), parts, func(stuck record.Identity) bool { return t.proved[stuck] })
}
