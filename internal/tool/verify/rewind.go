package verify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/IBM/sarama"
)

// Rewind describes a rollback, as a claim that Recording.Judge checks. The job had reached the
// checkpoint with the number Until, and returned to the one with the number Savepoint. It therefore
// wrote the results of some input twice: from the offsets From up to, but not including, To.
type Rewind struct {
	Savepoint, Until int64
	// From and To are offsets by input partition.
	From, To map[int32]int64
}

// Recording is the committed content of a job's topics. It is held in memory, so it is for short
// runs.
type Recording struct {
	topics  Topics
	batches []Batch
	// witnesses are the ledger's records by transaction, and last is the newest of them.
	witnesses map[Txn]witness
	last      witness
	// ends are the offsets after the last input records.
	ends map[int32]int64
}

// Record reads the topics until the job has committed the whole input. Nothing may write to the
// input topic any more.
func Record(ctx context.Context, brokers []string, conf *sarama.Config, t Topics) (r *Recording, err error) {
	tail, err := NewTail(brokers, conf, append(slices.Collect(maps.Keys(t.branches())), t.Input)...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, tail.Close()) }()
	r = &Recording{topics: t, witnesses: map[Txn]witness{}, ends: map[int32]int64{}}
	// The results of a transaction can become visible after its witness, so one more round follows.
	for complete := false; !complete || !tail.Drained(); {
		complete = len(r.ends) > 0 && r.committed()
		batches, err := tail.Poll(ctx)
		if err != nil {
			return nil, fmt.Errorf("the job has committed %v of %v: %w", r.last.until, r.ends, err)
		}
		for _, b := range batches {
			r.add(b)
		}
		complete = complete && r.committed()
	}
	return r, nil
}

func (r *Recording) add(b Batch) {
	r.batches = append(r.batches, b)
	for _, record := range b.Records {
		switch b.Topic {
		case r.topics.Input:
			r.ends[b.Partition] = b.FirstOffset + record.OffsetDelta + 1
		case r.topics.Ledger:
			if w, err := decodeWitness(record.Value, r.topics.Input); err == nil { // the Verifier reports the error
				r.witnesses[b.Txn], r.last = w, w
			}
		}
	}
}

// committed reports whether the last witness covers all input that was read.
func (r *Recording) committed() bool {
	for p, end := range r.ends {
		if r.last.until[p] < end {
			return false
		}
	}
	return true
}

// Judge checks a claim. A rollback gives the job two histories, and each must be exactly-once.
// abandoned is the verdict on the checkpoints up to Until, for the input below To. kept is the
// verdict on the checkpoints up to Savepoint together with those after Until, for the whole input.
// Judge fails if the ledger has other positions than From and To.
func (r *Recording) Judge(claim Rewind) (abandoned, kept Verdict, err error) {
	abandoned = r.history(Rewind{}, claim.To, func(n int64) bool { return n <= claim.Until })
	kept = r.history(claim, r.ends, func(n int64) bool { return n <= claim.Savepoint || n > claim.Until })
	return abandoned, kept, errors.Join(r.hasPositions(claim.Savepoint, claim.From), r.hasPositions(claim.Until, claim.To))
}

// hasPositions fails unless the witness of a checkpoint has the input offsets want.
func (r *Recording) hasPositions(checkpoint int64, want map[int32]int64) error {
	for _, w := range r.witnesses {
		if w.checkpoint == checkpoint && !maps.Equal(w.until, want) {
			return fmt.Errorf("checkpoint %d has the positions %v, not %v", checkpoint, w.until, want)
		} else if w.checkpoint == checkpoint {
			return nil
		}
	}
	return fmt.Errorf("the ledger has no checkpoint %d", checkpoint)
}

// history judges one history of the job. The function includes selects its checkpoints, and their
// transactions are compared with the input below the offsets in ends. gap is the rollback whose
// checkpoints are left out, or zero. A transaction without a witness counts as checkpoint 0.
func (r *Recording) history(gap Rewind, ends map[int32]int64, includes func(checkpoint int64) bool) Verdict {
	branches := r.topics.branches()
	v := NewVerifier(slices.Collect(maps.Values(branches))...)
	v.Topic, v.rewind = r.topics.Input, gap
	for _, b := range r.batches {
		for _, record := range b.Records {
			if offset := b.FirstOffset + record.OffsetDelta; b.Topic == r.topics.Input && offset < ends[b.Partition] {
				v.Input(b.Partition, offset, record.Value)
			}
		}
	}
	for _, b := range r.batches {
		branch, isOutput := branches[b.Topic]
		if !isOutput || !includes(r.witnesses[b.Txn].checkpoint) {
			continue
		}
		for _, record := range b.Records {
			if !v.Output(branch, b.Partition, b.Txn, record.Key, record.Value) {
				v.Invented(branch, record.Value)
			}
		}
	}
	return v.Verdict()
}
