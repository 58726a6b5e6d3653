package barrier

import (
	"fmt"

	"github.com/weirstream/weir/record"
)

// Candidate is a checkpoint whose manifest is durable and which may be committed or not.
type Candidate struct {
	Checkpoint record.CheckpointID
	Identity   record.Identity
}

// Recovery decides which checkpoint an attempt restores. Its driver carries out one action at a
// time, and responds with the event that the action's comment names.
//
// Correctness depends on the order of the steps:
//
//  1. Commit the prepared transactions. This comes first because fencing aborts open transactions.
//  2. Fence every transactional ID. Fencing returns once all transaction markers are written.
//  3. Read the ledger (the commit-log topic). A witness (a commit record) that is not visible by
//     now never will be.
//
// Only the ledger shows whether a checkpoint is committed.
type Recovery struct {
	// candidates are the checkpoints that remain to be committed, oldest first and without gaps.
	candidates []Candidate
	// committed is the newest checkpoint known to be committed.
	committed record.CheckpointID
	// waiting is the last action returned, to which the next event must respond.
	waiting RecoveryAction
}

// RecoveryAction is what a Recovery asks for next.
type RecoveryAction interface{ recoveryAction() }

// RollForward asks the driver to write the original witness of a prepared checkpoint, and to retry
// EndTxn(commit) until Kafka responds. The driver must add neither partitions nor offsets: if the
// transaction has ended, that would open another under the same identity. The response is
// RolledForward.
type RollForward struct{ Permit Permit }

// FenceAll asks for an unconditional InitProducerId of every transactional id until it succeeds.
// The answer is AllFenced.
type FenceAll struct{}

// ReadLedger asks for a read_committed read of the ledger, up to a high watermark obtained after
// fencing. The response is LedgerRead.
type ReadLedger struct{}

// Restore ends a recovery. The job resumes from Checkpoint, or starts from scratch if that is 0.
type Restore struct{ Checkpoint record.CheckpointID }

// Refuse ends a recovery with an error that needs an administrator.
type Refuse struct{ Cause error }

func (RollForward) recoveryAction() {}
func (FenceAll) recoveryAction()    {}
func (ReadLedger) recoveryAction()  {}
func (Restore) recoveryAction()     {}
func (Refuse) recoveryAction()      {}

// RecoveryEvent answers a RecoveryAction.
type RecoveryEvent interface{ recoveryEvent() }

// RolledForward reports whether EndTxn succeeded. Any other definite response leaves the outcome of
// the transaction unknown.
type RolledForward struct{ Committed bool }

// AllFenced reports that no transaction of an earlier attempt can commit any more.
type AllFenced struct{}

// LedgerRead is the response to ReadLedger. Last is the checkpoint of the last witness, or 0.
// HeldBack is true if the read timed out before the end. That happens if another recovery has
// fenced after this one and opened a transaction. Its process may have died since.
type LedgerRead struct {
	Last     record.CheckpointID
	HeldBack bool
}

func (RolledForward) recoveryEvent() {}
func (AllFenced) recoveryEvent()     {}
func (LedgerRead) recoveryEvent()    {}

// NewRecovery returns a recovery and its first action. known is the checkpoint of the last visible
// witness, which may be out of date. candidates are the newest attempt's checkpoints with a durable
// manifest, in order. The recovery skips candidates that are known to be committed or that follow a
// checkpoint without a manifest.
func NewRecovery(known record.CheckpointID, candidates []Candidate) (*Recovery, RecoveryAction) {
	r := &Recovery{committed: known}
	for _, c := range candidates {
		if c.Checkpoint == known+1+record.CheckpointID(len(r.candidates)) {
			r.candidates = append(r.candidates, c)
		}
	}
	return r, r.forward()
}

// forward returns RollForward for the next candidate, or FenceAll if none is left.
func (r *Recovery) forward() RecoveryAction {
	if len(r.candidates) == 0 {
		return r.wait(FenceAll{})
	}
	return r.wait(RollForward{Permit{r.candidates[0].Checkpoint, r.candidates[0].Identity}})
}

func (r *Recovery) wait(a RecoveryAction) RecoveryAction {
	r.waiting = a
	return a
}

// Step takes the answer to the last action and returns the next.
func (r *Recovery) Step(e RecoveryEvent) RecoveryAction {
	switch e := e.(type) {
	case RolledForward:
		if a, ok := r.waiting.(RollForward); ok {
			return r.rolled(a.Permit, e.Committed)
		}
	case AllFenced:
		if _, ok := r.waiting.(FenceAll); ok {
			return r.wait(ReadLedger{})
		}
	case LedgerRead:
		if _, ok := r.waiting.(ReadLedger); ok {
			return r.read(e)
		}
	}
	return r.wait(Refuse{fmt.Errorf("%w: %T answers %T in a recovery", ErrProtocol, e, r.waiting)})
}

// rolled handles the outcome of a RollForward. Unless the commit succeeded, the remaining
// candidates are skipped: a checkpoint may be committed only after its predecessor. The ledger
// later shows what became of p's transaction.
func (r *Recovery) rolled(p Permit, committed bool) RecoveryAction {
	if !committed {
		r.candidates = nil // the later candidates depend on this one
		return r.forward()
	}
	r.committed = p.Checkpoint()
	r.candidates = r.candidates[1:]
	return r.forward()
}

// read chooses the checkpoint to restore: that of the last witness in the ledger. If an open
// transaction held the read back, it fences again, which aborts that transaction. It refuses a
// ledger that ends before a checkpoint known to be committed, because restoring an older one would
// repeat committed results.
func (r *Recovery) read(e LedgerRead) RecoveryAction {
	switch {
	case e.HeldBack:
		return r.wait(FenceAll{})
	case e.Last < r.committed:
		return r.wait(Refuse{fmt.Errorf("checkpoint %d was committed, the last witness in the ledger is %d: "+
			"the ledger has lost records",
			r.committed, e.Last)})
	}
	return r.wait(Restore{e.Last})
}
