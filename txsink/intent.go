package txsink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
)

// Because of a broker bug (KAFKA-20734), a partition can miss the commit marker of a transaction.
// Weir then writes the marker itself, which is called a repair here. A crash in the middle of that
// could lose committed records without a trace. So each repair is first announced in the ledger,
// and the next recovery checks how it ended.

const intentVersion = 1

// intent announces the repair of a missing commit marker (rule 23). A timeout or a fence can abort
// the repair, and with it records of a committed transaction. Only the intent then shows that.
//
// It is written to the ledger outside any transaction, and a tombstone follows after the repair.
type intent struct {
	Version   int             `json:"version"`
	Identity  record.Identity `json:"transaction"`
	Topic     string          `json:"topic"`
	Partition int32           `json:"partition"`
	// Witness is a copy of the transaction's witness if the partition that lacks the marker is the
	// ledger itself, where an aborted repair would lose the witness. Otherwise it is nil.
	Witness *Witness `json:"witness,omitempty"`
}

func (i intent) partition() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: i.Topic, Partition: i.Partition}
}

// intentPrefix begins the keys of the job's intents. The name of a job has no slash, so neither a
// witness nor another job's intent has a key with this prefix.
func (t *Transactions) intentPrefix() string { return t.opts.Job + "/repair/" }

// intentKey includes the epoch, so that a late tombstone cannot remove the intent of a later repair.
func (t *Transactions) intentKey(i intent) string {
	return fmt.Sprintf("%s%d/%d/%s/%d", t.intentPrefix(), i.Identity.ProducerID, i.Identity.Epoch, i.Topic, i.Partition)
}

func decodeIntent(value []byte) (i intent, err error) {
	if err := json.Unmarshal(value, &i); err != nil {
		return intent{}, fmt.Errorf("ledger record of a repair: %w", err)
	}
	if i.Version != intentVersion {
		return intent{}, fmt.Errorf("ledger record of a repair has version %d: use the version of Weir that wrote it",
			i.Version)
	}
	return i, nil
}

// announce writes the intent to commit transaction id in p.
func (t *Transactions) announce(ctx context.Context, id record.Identity, p kafka.TopicPartition) (i intent, err error) {
	i = intent{Version: intentVersion, Identity: id, Topic: p.Topic, Partition: p.Partition}
	if p == t.ledgerPartition() {
		i.Witness, err = t.hiddenWitness(ctx, id)
		if err != nil {
			return i, err
		}
	}
	value, err := json.Marshal(i)
	if err != nil {
		return i, err
	}
	return i, t.writeIntent(ctx, i, value)
}

// withdraw removes an intent.
func (t *Transactions) withdraw(ctx context.Context, i intent) error {
	return t.writeIntent(ctx, i, nil)
}

func (t *Transactions) writeIntent(ctx context.Context, i intent, value []byte) error {
	batch, err := sealRecord(record.Identity{}, t.intentKey(i), value)
	if err != nil {
		return err
	}
	_, err = t.appendToLedger(ctx, "note the repair of "+i.partition().String()+" in the ledger", "", batch)
	return err
}

// hiddenWitness returns the witness that the undecided transaction id has written, or nil.
func (t *Transactions) hiddenWitness(ctx context.Context, id record.Identity) (hidden *Witness, err error) {
	p := t.ledgerPartition()
	log, err := t.wholeLog(ctx, p)
	if err != nil {
		return nil, err
	}
	stable, err := t.cluster.ListOffsets(ctx, []kafka.TopicPartition{p}, kafka.Latest, kafka.ReadCommitted)
	if err != nil {
		return nil, err
	}

	// The records of an undecided transaction lie at or after the last stable offset.
	log.from = stable[p]
	d := &wire.Decompressor{Limit: witnessBytes}
	err = t.eachBatch(ctx, log, func(b *wire.Batch, _ bool) error {
		// Skip the markers, and the batches of all other transactions.
		if b.Control || b.ProducerID != id.ProducerID || b.ProducerEpoch != id.Epoch {
			return nil
		}
		found, err := t.witnessesIn(b, d, log)
		if len(found) > 0 {
			hidden = &found[0]
		}
		return err
	})
	return hidden, err
}

// wholeLog returns the offsets of a partition, including the undecided ones.
func (t *Transactions) wholeLog(ctx context.Context, p kafka.TopicPartition) (offsetRange, error) {
	logs, err := t.cluster.Extents(ctx, []kafka.TopicPartition{p})
	return offsetRange{TopicPartition: p, from: logs[p].First, end: logs[p].End, uncommitted: true}, err
}

// noteIntents applies the intents and their tombstones among records to v.
func (t *Transactions) noteIntents(v *ledgerView, records []record.Record) error {
	for _, r := range records {
		key := string(r.Key)
		if !strings.HasPrefix(key, t.intentPrefix()) {
			continue
		}
		if r.Value == nil {
			delete(v.intents, key)
			continue
		}

		i, err := decodeIntent(r.Value)
		if err != nil {
			return err
		}
		v.intents[key] = i
	}
	return nil
}

// trustIntents counts the transactions of the intents without a tombstone as committed, because
// only the repair of a commit is announced. The copy of a witness in an intent is added to
// v.doubtful, the witnesses that an interrupted repair may have aborted. restoreWitness then writes
// it again if the ledger lacks it.
func (v *ledgerView) trustIntents() {
	for _, i := range v.intents {
		v.committed[i.Identity] = true
		if i.Witness != nil {
			v.committed[i.Witness.Identity] = true
			v.doubtful = append(v.doubtful, *i.Witness)
		}
	}
}

// settleIntents withdraws the intents of earlier attempts. If the repair that an intent announces
// has not written its commit marker, the records of that transaction may be lost. The intent then
// stays in the ledger, and stops every recovery until --accept-loss accepts that.
func (r *recovery) settleIntents(ctx context.Context) error {
	for _, key := range slices.Sorted(maps.Keys(r.intents)) {
		i := r.intents[key]
		err := r.checkRepaired(ctx, i)
		if lost, ok := errors.AsType[*LostResultsError](err); ok && consent.Given(r.opts.AcceptLoss, lost.Loss()) {
			r.opts.Logger.Warn("continuing because of --accept-loss", "topic", i.Topic, "because", err)
			if r.opts.Lost != nil {
				r.opts.Lost(i.Topic)
			}
		} else if err != nil {
			return err
		}
		if err := r.withdraw(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// checkRepaired returns a *LostResultsError unless the output of an intent has the commit marker.
func (r *recovery) checkRepaired(ctx context.Context, i intent) error {
	if i.partition() == r.ledgerPartition() { // restoreWitness has dealt with it
		return nil
	}

	if !slices.Contains(r.partitions, i.partition()) {
		r.opts.Logger.Warn("the repair of a commit marker was interrupted in a partition that the job no longer writes; "+
			"the results of one checkpoint may be missing there", "partition", i.partition().String())
		return nil
	}

	log, err := r.wholeLog(ctx, i.partition())
	if err != nil {
		return err
	}
	found, err := r.findMarker(ctx, log, i.Identity)
	if err != nil || found == commitMarker {
		return err
	}
	return &LostResultsError{
		Topic: i.Topic, Partition: i.Partition, Transaction: i.Identity, Certain: found == abortMarker,
	}
}
