package txsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// The ledger itself can miss a transaction's marker (KAFKA-20734). The commit record of that
// transaction, its witness, is then invisible, and recovery cannot tell whether the checkpoint was
// committed. This file takes the answer from the markers in the output topics, and writes the
// missing marker. If an interrupted repair has aborted a witness, it writes that witness again.

// repairLedger writes the missing marker of each transaction that began before this recovery fenced
// the job's transactional IDs, and is still open in the ledger. The witness of such a transaction
// is invisible, so the markers in the output topics decide between commit and abort.
func (r *recovery) repairLedger(ctx context.Context) error {
	open, err := r.openProducers(ctx, r.ledgerPartition())
	if err != nil {
		return err
	}

	for _, id := range open {
		s := slotOfProducer(r.all(), id.ProducerID)
		if s == nil || id.Epoch >= s.last.Epoch {
			continue // another producer, or a later recovery
		}
		id.TransactionalID = s.id
		// If a broker accepts writes after their transaction has ended, the witness may be such a
		// write, and may follow newer witnesses in the ledger. It is then not safe to repair.
		if r.acceptsLateWrites(ctx) {
			return &LedgerError{r.opts.Ledger, fmt.Errorf("%w: %v", errUnverifiedWrite, id)}
		}

		commit, err := r.wasCommitted(ctx, id)
		if errors.Is(err, errNoEvidence) {
			return &LedgerError{r.opts.Ledger, fmt.Errorf(lostMarkerText, id, err)}
		}
		if err != nil {
			return err
		}
		if err := r.repairOne(ctx, s, id, r.ledgerPartition(), commit); err != nil {
			return err
		}
	}
	return nil
}

const lostMarkerText = "transaction %v ended without its marker here (KAFKA-20734), and %w. " +
	"If this user lacks Read on the output topics, grant it and start the job again. " +
	"Otherwise delete the ledger topic, and the next start says how to resume from the newest checkpoint"

// wasCommitted reports whether transaction id was committed. Unless this recovery has a proof
// already, it searches the outputs for the marker, and fails with errNoEvidence if they do not
// tell.
func (r *recovery) wasCommitted(ctx context.Context, id record.Identity) (bool, error) {
	if r.committed[id] {
		return true, nil
	}
	return r.committedInOutputs(ctx, id)
}

// restorable returns the doubtful witnesses that are newer than the last committed witness, the
// newest first. A witness is doubtful if it is aborted in the ledger, but an interrupted repair may
// have caused that abort although the checkpoint was committed.
func (v *ledgerView) restorable() []Witness {
	newer := slices.DeleteFunc(slices.Clone(v.doubtful), func(w Witness) bool {
		return v.last != nil && w.Checkpoint <= v.last.Checkpoint
	})
	slices.SortStableFunc(newer, func(a, b Witness) int {
		return cmp.Or(cmp.Compare(b.Checkpoint, a.Checkpoint), cmp.Compare(b.Attempt, a.Attempt))
	})
	return newer
}

// restoreWitness finds the newest doubtful witness whose transaction was committed, writes it
// again, and adds it to v. That witness proves that the earlier checkpoints of its attempt were
// committed too. Writing one of those first would hide the newest from the next recovery, if this
// one is killed in between.
func (r *recovery) restoreWitness(ctx context.Context, v *ledgerView) error {
	for _, w := range v.restorable() {
		committed, err := r.wasCommitted(ctx, w.Identity)
		if errors.Is(err, errNoEvidence) {
			r.opts.Logger.Warn("a checkpoint is aborted in the ledger, and no output topic confirms that; "+
				"its results are repeated if the job was killed while it repaired a marker of the ledger",
				"checkpoint", w.Checkpoint)
			continue
		}
		if err != nil {
			return err
		}
		if !committed {
			continue
		}

		if err := r.rewriteWitness(ctx, w); err != nil {
			return fmt.Errorf("write the witness of checkpoint %d again: %w", w.Checkpoint, err)
		}
		v.commit(w)
		return nil
	}
	return nil
}

// rewriteWitness commits w in a transaction of its own, which a later recovery fences like any
// other. The transaction includes no output partition. Its marker there would also commit any
// records of the same producer ID that still lack their own marker.
func (r *recovery) rewriteWitness(ctx context.Context, w Witness) error {
	r.opts.Logger.Warn("an interrupted repair has aborted the witness of a committed checkpoint; writing it again",
		"checkpoint", w.Checkpoint)
	s := r.slotOf(w.Identity)
	if s == nil {
		s = &r.slots[0]
	}

	// This transaction uses up the slot's current identity, so the next one needs a new epoch.
	s.fresh = false
	id := s.last
	if err := r.addPartitions(ctx, s, []kafka.TopicPartition{r.ledgerPartition()}); err != nil {
		return err
	}
	offset, err := r.writeWitnessAs(ctx, id, w)
	if err != nil {
		return fenced(kafka.ProduceBatch, err)
	}
	if err := r.end(ctx, s, id, true); err != nil {
		return err
	}
	return r.verifyMarkers(ctx, s, id, map[kafka.TopicPartition]int64{r.ledgerPartition(): offset})
}
