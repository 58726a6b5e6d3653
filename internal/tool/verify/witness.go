package verify

import (
	"encoding/json"
	"slices"
)

// witness is what a ledger record says of its transaction, as far as it can be compared with the results.
type witness struct {
	txn        Txn
	checkpoint int64
	attempt    int64
	// until has, for each input partition, the offset before which the results are in the output.
	until map[int32]int64
}

// place is where a record lies in the input.
type place struct {
	partition int32
	offset    int64
}

// span is the part of an input partition that has results in a transaction.
type span struct{ first, last int64 }

// decodeWitness reads a ledger record by its documented format, and not with the job's own reader.
// It keeps the positions in topic, or all positions if topic is empty.
func decodeWitness(value []byte, topic string) (witness, error) {
	var form struct {
		Checkpoint, Attempt int64
		Transaction         struct {
			ProducerID int64 `json:"producer_id"`
			Epoch      int16 `json:"epoch"`
		}
		Positions []struct {
			Topic     string
			Partition int32
			Offset    int64
		}
	}
	if err := json.Unmarshal(value, &form); err != nil {
		return witness{}, err
	}
	w := witness{
		Txn{form.Transaction.ProducerID, form.Transaction.Epoch}, form.Checkpoint, form.Attempt, map[int32]int64{},
	}
	for _, p := range form.Positions {
		if topic != "" && p.Topic != topic {
			continue
		}
		w.until[p.Partition] = p.Offset
	}
	return w, nil
}

// witnessed checks a ledger record of the transaction txn, and adds it to v.witnesses. A record
// without a value is not a witness, and is ignored.
func (v *Verifier) witnessed(txn Txn, value []byte) {
	if len(value) == 0 {
		return
	}
	w, err := decodeWitness(value, v.Topic)
	switch {
	case err != nil:
		v.verdict.find(&v.verdict.Contradicted, "ledger: %q is no witness: %v", value, err)
		return
	case w.txn != txn:
		v.verdict.find(&v.verdict.Contradicted, "ledger: the witness in %v is one of %v", txn, w.txn)
	}
	w.txn = txn
	if n := len(v.witnesses); n > 0 && v.witnesses[n-1].txn == txn {
		return // a recovery has written the same witness a second time
	}
	v.witnesses = append(v.witnesses, w)
}

// behind reports whether an input record is before the position of the last witness.
func (v *Verifier) behind(at place) bool {
	n := len(v.witnesses)
	return n > 0 && at.offset < v.witnesses[n-1].until[at.partition]
}

// result notes that a transaction has a result of an input record.
func (v *Verifier) result(txn Txn, of place) {
	spans := v.spans[txn]
	if spans == nil {
		spans = map[int32]span{}
		v.spans[txn] = spans
	}
	s, there := spans[of.partition]
	if !there {
		s = span{of.offset, of.offset}
	}
	spans[of.partition] = span{min(s.first, of.offset), max(s.last, of.offset)}
}

// judgeWitnesses compares what the ledger says with the results: checkpoints follow one another
// without a gap, attempts never go back, and the results of a transaction are those of the input
// between the positions in the previous witness and those in its own. That is what makes offsets,
// state and output belong to one checkpoint.
func (v *Verifier) judgeWitnesses(d *Verdict) {
	for i, w := range v.witnesses {
		before := witness{checkpoint: w.checkpoint - 1, attempt: w.attempt}
		if i > 0 {
			before = v.witnesses[i-1]
		}
		// A rollback has returned the job from checkpoint rewind.Until to rewind.Savepoint, and the
		// checkpoints in between are left out here. Their numbers are not used again, so the next
		// checkpoint after the savepoint is rewind.Until+1.
		if before.checkpoint == v.rewind.Savepoint {
			before.checkpoint = v.rewind.Until
		}
		if w.checkpoint != before.checkpoint+1 || w.attempt < before.attempt {
			d.find(&d.Contradicted, "ledger: checkpoint %d of attempt %d comes after %d of attempt %d", w.checkpoint, w.attempt,
				before.checkpoint, before.attempt)
		}
		for _, p := range partitionsOf(v.spans[w.txn]) {
			s := v.spans[w.txn][p]
			// A result is from before the previous witness's position, or from beyond that of this
			// witness. The former is allowed with unaligned checkpoints, whose in-flight records have
			// their results in a later transaction.
			if s.first < before.until[p] && !v.Unaligned || s.last >= w.until[p] {
				d.find(&d.Contradicted, "%v has results of input partition %d from %d to %d, "+
					"its witness says from %d to below %d", w.txn, p,
					s.first, s.last, before.until[p], w.until[p])
			}
		}
	}
}

func partitionsOf(spans map[int32]span) (all []int32) {
	for p := range spans {
		all = append(all, p)
	}
	slices.Sort(all)
	return all
}
