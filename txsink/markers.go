package txsink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// Kafka ends a transaction by writing a marker, commit or abort, to each of its partitions. A
// broker can lose such a marker. The records then hang: they are undecided, so read_committed
// consumers stop before them. The marker of the next transaction with the same ID would commit or
// abort them too. This file detects hanging records before a transactional ID, called a slot, is
// used again, and writes the missing marker.
//
// The ledger is the job's commit-log topic, and a witness is the commit record of a checkpoint
// there.

// Release makes sure that the last transaction of a slot, committed under id, has its marker in
// every partition, so that the slot may be used again. Kafka 4.3 can complete a transaction without
// the marker of a partition that has no leader at that moment (KAFKA-20734): its records stay
// undecided, and the next transaction of the id would abort them if it were itself aborted.
func (t *Transactions) Release(ctx context.Context, i int, id record.Identity) error {
	defer t.took(StepMarkers, time.Now())
	s := &t.slots[i]
	written := map[kafka.TopicPartition]int64{}
	if t.opts.LastOffsets != nil {
		for _, o := range t.opts.LastOffsets(id) {
			tp := kafka.TopicPartition{Topic: o.Topic, Partition: o.Partition}
			written[tp] = max(written[tp], o.Offset)
		}
	}
	if s.witness >= 0 {
		written[kafka.TopicPartition{Topic: t.opts.Ledger}] = s.witness
	}
	return t.verifyMarkers(ctx, s, id, written)
}

// verifyMarkers gives s its next identity, and writes the markers that the committed transaction id
// lacks. written has the transaction's last offset in each partition.
func (t *Transactions) verifyMarkers(
	ctx context.Context, s *slot, id record.Identity, written map[kafka.TopicPartition]int64,
) error {
	// If the epochs are used up, initialise gets a new producer ID, which cannot repair the
	// transactions of the old one. So the markers must be there before that call.
	if id.Epoch >= lastEpoch {
		if err := t.awaitMarkers(ctx, id, written); err != nil {
			return err
		}
	}
	if err := t.initialise(ctx, s, id); err != nil {
		return err
	}
	behind, err := t.behind(ctx, written)
	if err != nil || len(behind) == 0 {
		return err
	}

	// The ledger comes first, because finishRepairs needs the witness to complete the others.
	if i := slices.Index(behind, t.ledgerPartition()); i > 0 {
		behind[0], behind[i] = behind[i], behind[0]
	}
	return t.repair(ctx, []*slot{s}, behind, func(record.Identity) bool { return true })
}

// endsWithin limits the wait for the markers of an abort.
const endsWithin = 5 * time.Second

// AwaitEnd waits until Kafka has completed the transaction that Abort ended. After endsWithin it
// logs a warning and returns, because the outcome is decided and Kafka finishes by itself. Unlike
// Release, it does not bump the epoch, so it cannot disturb an instance that has taken the slot
// over.
func (t *Transactions) AwaitEnd(ctx context.Context, i int) {
	ctx, cancel := context.WithTimeout(ctx, endsWithin)
	defer cancel()
	s := &t.slots[i]
	err := kafka.Repeat(ctx, "wait for the markers of "+s.last.String(), func() error {
		var now TransactionState
		if err := t.describe(ctx, s, &now); err != nil {
			return err
		}
		if now.Open() && now.Identity == s.last {
			return &undecidedError{now.Partitions}
		}
		return nil
	}, isUndecided)
	if err != nil {
		t.opts.Logger.Warn("an aborted transaction may show as open until the brokers have written its markers", "error", err)
	}
}

// lastEpoch is the highest producer epoch that Kafka assigns (Short.MAX_VALUE - 1). The next
// identity has a new producer ID, which cannot write a missing marker of the old one.
const lastEpoch = 32766

// awaitMarkers waits until the last stable offset of each partition has passed its offset in
// written, or is held back only by producers other than id.
func (t *Transactions) awaitMarkers(
	ctx context.Context, id record.Identity, written map[kafka.TopicPartition]int64,
) error {
	return kafka.Repeat(ctx, "wait for the markers of a transaction", func() error {
		behind, err := t.behind(ctx, written)
		if err == nil {
			behind, err = t.undecidedOf(ctx, id.ProducerID, behind)
		}
		if err == nil && len(behind) > 0 {
			err = &undecidedError{behind}
		}
		return err
	}, isUndecided)
}

func isUndecided(err error) bool { return errors.As(err, new(*undecidedError)) }

// undecidedError names partitions in which a transaction has no marker yet.
type undecidedError struct{ partitions []kafka.TopicPartition }

func (e *undecidedError) Error() string {
	return fmt.Sprintf("a transaction is undecided in %v", e.partitions)
}

// behind returns the partitions whose last stable offset has not passed their offset in past.
func (t *Transactions) behind(
	ctx context.Context, past map[kafka.TopicPartition]int64,
) ([]kafka.TopicPartition, error) {
	if len(past) == 0 {
		return nil, nil
	}
	stable, err := t.cluster.ListOffsets(ctx, slices.Collect(maps.Keys(past)), kafka.Latest, sarama.ReadCommitted)
	var behind []kafka.TopicPartition
	for p, o := range stable {
		if o <= past[p] {
			behind = append(behind, p)
		}
	}
	return behind, err
}

// undecidedOf returns those of the partitions that hold undecided records of one producer.
func (t *Transactions) undecidedOf(
	ctx context.Context, pid int64, parts []kafka.TopicPartition,
) (held []kafka.TopicPartition, err error) {
	for _, p := range parts {
		open, err := t.openProducers(ctx, p)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(open, func(o record.Identity) bool { return o.ProducerID == pid }) {
			held = append(held, p)
		}
	}
	return held, nil
}

// undecided returns the job's partitions that hold records of an unfinished transaction of any
// producer.
func (t *Transactions) undecided(ctx context.Context) ([]kafka.TopicPartition, error) {
	high, err := t.cluster.ListOffsets(ctx, t.partitions, kafka.Latest, sarama.ReadUncommitted)
	if err != nil {
		return nil, err
	}
	for p := range high {
		high[p]-- // the last record
	}
	return t.behind(ctx, high)
}

// repair resolves the hanging transactions of the given slots in parts. It writes a missing marker
// with an empty transaction that has the same transactional ID and includes the partition.
// committed reports whether a hanging transaction was committed. Transactions of other producers
// are left alone.
//
// No slot may have an open transaction under the hanging producer ID. That holds after
// InitProducerId, as long as no other process uses the slot.
func (t *Transactions) repair(
	ctx context.Context, of []*slot, parts []kafka.TopicPartition, committed func(record.Identity) bool,
) error {
	for _, p := range parts {
		open, err := t.openProducers(ctx, p)
		if err != nil {
			return err
		}
		for _, o := range open {
			s := slotOfProducer(of, o.ProducerID)
			// Skip a transaction of another producer. Also skip a slot that has opened a
			// transaction since it got its identity, and a transaction whose epoch is not older
			// than the slot's. Those may be open legitimately.
			if s == nil || !s.fresh || o.Epoch >= s.last.Epoch {
				continue
			}
			o.TransactionalID = s.id
			if err := t.repairOne(ctx, s, o, p, committed(o)); err != nil {
				return err
			}
		}
	}
	return nil
}

// repairOne ends the hanging transaction id in p. A repair that commits could itself be aborted,
// and committed records would be lost without a trace. So it first writes an intent to the ledger
// (intent.go), and withdraws the intent once p has the marker. An abort needs no such protection.
func (t *Transactions) repairOne(
	ctx context.Context, s *slot, id record.Identity, p kafka.TopicPartition, commit bool,
) error {
	if !commit {
		return t.writeMarker(ctx, s, p, false)
	}

	announced, err := t.announce(ctx, id, p)
	if err != nil {
		return err
	}
	if err := t.writeMarker(ctx, s, p, true); err != nil {
		return err
	}
	missed, err := t.undecidedOf(ctx, id.ProducerID, []kafka.TopicPartition{p})
	if err != nil {
		return err
	}
	if len(missed) > 0 { // the partition has lost its leader again
		return fmt.Errorf("repair of %v: %w", p, &undecidedError{missed})
	}
	return t.withdraw(ctx, announced)
}

// repairsWithin bounds the repair of one partition once it has begun.
const repairsWithin = 30 * time.Second

// writeMarker writes one missing marker. It ignores the cancellation of ctx, because an abort of the
// unfinished repair would also abort the hanging records.
func (t *Transactions) writeMarker(ctx context.Context, s *slot, p kafka.TopicPartition, commit bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), repairsWithin)
	defer cancel()
	t.opts.Logger.Warn("a transaction was ended without its marker in one partition; writing the marker",
		"partition", p.String(),
		"transactional_id", s.id, "commit", commit)
	s.fresh, s.repairs = false, true
	if err := t.addPartitions(ctx, s, []kafka.TopicPartition{p}); err != nil {
		return fmt.Errorf("repair of %v: %w", p, err)
	}
	if err := t.end(ctx, s, s.last, commit); err != nil {
		return fmt.Errorf("repair of %v: %w", p, err)
	}
	s.repairs = false
	return t.initialise(ctx, s, s.last)
}

// finishRepairs commits the repairs that a process left unfinished. Fencing would abort them, along
// with hanging records whose commit is proved. A repair is recognizable as the only transaction
// that does not include the ledger. restoreWitness covers a repair of the ledger itself.
func (r *recovery) finishRepairs(ctx context.Context) error {
	if len(r.committed) == 0 {
		return nil // no commit is proved, as at the first start, so no ID needs a request
	}
	for _, s := range r.all() {
		var open TransactionState
		if err := r.describe(ctx, s, &open); err != nil {
			return err
		}
		// Only an ongoing transaction without the ledger is the repair of an output.
		if open.State != "Ongoing" || slices.Contains(open.Partitions, r.ledgerPartition()) {
			continue
		}
		for _, p := range open.Partitions {
			stuck, err := r.openProducers(ctx, p)
			if err != nil {
				return err
			}
			proved := slices.ContainsFunc(stuck, func(o record.Identity) bool {
				o.TransactionalID = s.id
				return r.committed[o]
			})
			if !proved {
				continue
			}
			r.opts.Logger.Warn("finishing the repair of a missing marker", "partition", p.String(), "transactional_id", s.id)
			// ErrUndecided means that another process has ended the transaction.
			if err := r.end(ctx, s, open.Identity, true); err != nil && !errors.Is(err, ErrUndecided) {
				return fmt.Errorf("repair of %v: %w", p, err)
			}
			break // EndTxn covered all partitions of the transaction
		}
	}
	return nil
}

func slotOfProducer(of []*slot, pid int64) *slot {
	for _, s := range of {
		if s.last.ProducerID == pid {
			return s
		}
	}
	return nil
}

// openProducers returns the producers that have an unfinished transaction in p. The identities lack
// their transactional IDs.
//
// DescribeProducers needs the Read ACL on the topic. Without that ACL, or with brokers that lack
// the API, the result is empty. Callers then assume that the unfinished transactions in p belong to
// other producers, and neither wait for them nor repair them. That is right unless a marker was lost.
func (t *Transactions) openProducers(ctx context.Context, p kafka.TopicPartition) ([]record.Identity, error) {
	var open []record.Identity
	err := kafka.Repeat(ctx, "ask for the producers of "+p.String(), func() (err error) {
		open, err = t.askProducers(ctx, p)
		return err
	}, func(err error) bool { return t.again(ctx, kafka.ListOffsets, err, p.Topic) })
	if kafka.Unsupported(err) { // the job logs at its start that it cannot repair on these brokers
		return nil, nil
	}
	if errors.Is(err, sarama.ErrTopicAuthorizationFailed) {
		t.mayNotAsk.Warn(t.opts.Logger, "a transaction is open in an output, and this user may not ask whose it is; "+
			"grant it Read on the topic, or a marker "+
			"that Kafka 4.3 has lost (KAFKA-20734) is not written again", "partition", p.String())
		return nil, nil
	}
	return open, err
}

// askProducers sends one DescribeProducers request to the leader of p, and returns the producers
// with an unfinished transaction there. Kafka reports a negative start offset for all others.
func (t *Transactions) askProducers(ctx context.Context, p kafka.TopicPartition) ([]record.Identity, error) {
	addr, _, err := t.cluster.Leader(p.Topic, p.Partition)
	if err != nil {
		return nil, err
	}
	req := &sarama.DescribeProducersRequest{
		Topics: []sarama.DescribeProducersRequestTopic{{Name: p.Topic, PartitionIndexes: []int32{p.Partition}}},
	}
	resp, err := kafka.Call(ctx, t.cluster, kafka.Control, addr,
		func(b *sarama.Broker) (*sarama.DescribeProducersResponse, error) {
			return b.DescribeProducers(req)
		})
	if err != nil {
		return nil, err
	}
	var open []record.Identity
	for _, topic := range resp.Topics {
		for _, part := range topic.Partitions {
			if part.ErrorCode != sarama.ErrNoError {
				return nil, &kafka.Error{Op: "ask for the producers of " + p.String(), Code: part.ErrorCode}
			}
			for _, x := range part.ActiveProducers {
				if x.CurrentTxnStartOffset >= 0 {
					open = append(open, record.Identity{ProducerID: x.ProducerID, Epoch: int16(x.ProducerEpoch)})
				}
			}
		}
	}
	return open, nil
}
