package txsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// This file lets a caller inspect, abort or commit the transactions of a job without running it.

// TransactionState is Kafka's description of one transactional ID of the job.
type TransactionState struct {
	TransactionalID string
	// State is the transaction coordinator's state: Empty, Ongoing, PrepareCommit, PrepareAbort,
	// CompleteCommit or CompleteAbort. It is Absent for an ID that was never used or has expired.
	State string
	// Identity is the current one, zero for an absent id.
	Identity record.Identity
	// Started is when the open transaction began, or zero if none is open. The brokers abort the
	// transaction Timeout after that.
	Started time.Time
	Timeout time.Duration
	// Partitions are those of the open transaction, or those still without a marker.
	Partitions []kafka.TopicPartition
}

// Absent is the state of an id that the brokers do not know.
const Absent = "Absent"

// errIDNotFound is TRANSACTIONAL_ID_NOT_FOUND (org.apache.kafka.common.protocol.Errors), which sarama does not name.
const errIDNotFound sarama.KError = 105

// Open reports whether the transaction blocks read_committed consumers: it is ongoing, or its
// markers are still being written.
func (s TransactionState) Open() bool {
	return s.State == "Ongoing" || strings.HasPrefix(s.State, "Prepare")
}

// States describes the job's transactional IDs in slot order, followed by the orphaned IDs of a run
// that had more slots. It changes nothing, and needs the Describe ACL on the transactional IDs.
func (t *Transactions) States(ctx context.Context) ([]TransactionState, error) {
	if err := t.findStrays(ctx); err != nil {
		return nil, err
	}
	var ids []*slot
	for i := range t.slots {
		ids = append(ids, &t.slots[i])
	}
	ids = append(ids, t.strays...)
	states := make([]TransactionState, len(ids))
	for i, s := range ids {
		if err := t.describe(ctx, s, &states[i]); err != nil {
			return nil, err
		}
	}
	return states, nil
}

// describe asks the transaction coordinator for the state of s. An unknown ID gets the state
// Absent.
func (t *Transactions) describe(ctx context.Context, s *slot, into *TransactionState) error {
	*into = TransactionState{TransactionalID: s.id, State: Absent}
	req := &sarama.DescribeTransactionsRequest{TransactionalIDs: []string{s.id}}
	err := s.coordinator.Do(ctx, kafka.DescribeTransactions, "describe the transactions of "+s.id, t.tried,
		func(b *sarama.Broker) (sarama.KError, error) {
			resp, err := b.DescribeTransactions(req)
			if err != nil {
				return 0, err
			}
			for _, x := range resp.TransactionStates {
				if x.TransactionalID != s.id || x.ErrorCode == errIDNotFound {
					continue
				}
				if x.ErrorCode != sarama.ErrNoError {
					return x.ErrorCode, nil
				}
				*into = stateOf(x)
			}
			return sarama.ErrNoError, nil
		})
	if errors.Is(err, sarama.ErrUnknown) { // Redpanda's response for an ID that it does not know
		if ids, listErr := t.listIDs(ctx); listErr == nil && !slices.Contains(ids, s.id) {
			return nil
		}
	}
	return err
}

// stateOf converts an entry of a DescribeTransactions response. Kafka reports a negative start time
// if there is none.
func stateOf(x sarama.TransactionState) TransactionState {
	s := TransactionState{
		TransactionalID: x.TransactionalID, State: x.TransactionState, Timeout: x.TransactionTimeout,
		Identity: record.Identity{TransactionalID: x.TransactionalID, ProducerID: x.ProducerID, Epoch: x.ProducerEpoch},
	}
	if x.TransactionStartTime >= 0 {
		s.Started = time.UnixMilli(x.TransactionStartTime)
	}
	for _, topic := range x.Topics {
		for _, p := range topic.Partitions {
			s.Partitions = append(s.Partitions, kafka.TopicPartition{Topic: topic.Topic, Partition: p})
		}
	}
	return s
}

// AbortAll fences every transactional ID of the job, which aborts all open transactions. An
// instance that is still running starts another attempt. A prepared checkpoint is aborted too, and
// its input is processed again.
//
// AbortAll returns once the markers are written, with the witness of the last committed checkpoint
// or nil. If the ledger topic was deleted or emptied, that checkpoint is unknown, and AbortAll only
// fences.
func (t *Transactions) AbortAll(ctx context.Context) (*Witness, error) {
	w, err := t.abortAll(ctx)
	if err != nil {
		return nil, fmt.Errorf("abort the transactions of %s: %w", t.opts.Job, err)
	}
	return w, nil
}

// abortAll runs a recovery that commits nothing. Without a usable ledger, it only fences.
func (t *Transactions) abortAll(ctx context.Context) (*Witness, error) {
	ledger, err := t.cluster.Exists(ctx, t.opts.Ledger)
	if err != nil {
		return nil, err
	}
	if ledger {
		if last, err := t.resolve(ctx, nil); !errors.Is(err, ErrEmptied) {
			return last, err
		}
	}
	if err := t.findStrays(ctx); err != nil {
		return nil, err
	}
	return nil, t.fence(ctx)
}

// CommitPrepared commits the prepared checkpoints whose transactions can still be committed, oldest
// first, and aborts the job's other transactions. It returns the witness of the last committed
// checkpoint, which need not be one of prepared.
//
// The caller must pass only checkpoints that have a durable manifest and are newer than the last
// visible witness, which Transactions.Hint returns. After the commit of a checkpoint without a
// manifest, there would be no state to resume from.
func (t *Transactions) CommitPrepared(ctx context.Context, prepared []Witness) (*Witness, error) {
	if len(prepared) == 0 {
		return nil, fmt.Errorf("commit the transactions of %s: no checkpoint is prepared: "+
			"its manifest is not durable, so only an abort is safe", t.opts.Job)
	}
	w, err := t.resolve(ctx, prepared)
	if err != nil {
		return nil, fmt.Errorf("commit the transactions of %s: %w", t.opts.Job, err)
	}
	return w, nil
}

// resolve commits or aborts the in-doubt transactions of an earlier attempt, for a caller that does
// not run the job. If an output turns out to lack committed results (LostResultsError), resolve
// only warns: the transactions have ended, and the next start of the job stops with that error.
func (t *Transactions) resolve(ctx context.Context, prepared []Witness) (*Witness, error) {
	last, err := t.Recover(ctx, prepared)
	if errors.As(err, new(*LostResultsError)) {
		t.opts.Logger.Warn("the transactions have ended, but the next start of the job will stop", "because", err)
		return last, nil
	}
	return last, err
}
