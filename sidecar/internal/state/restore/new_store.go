package restore

import (
	"context"
	"errors"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/txsink"
)

// CheckNewStore returns an error if Resolve is known to refuse an empty checkpoint store. That is
// the case if the job has committed before: with transactions the ledger shows that, and without
// them the state directory. A start from a savepoint needs no checkpoint, and passes.
//
// CheckNewStore changes nothing. It leaves a ledger that cannot be read to the later checks of the
// start.
func CheckNewStore(ctx context.Context, s *settings.Settings, brokers *kafka.Cluster, lease *statedir.Lease) error {
	store := s.Checkpoint.Store.String()
	switch {
	case s.Restore.Savepoint != "":
	case s.ExactlyOnce():
		last, err := lastWitness(ctx, s, brokers)
		if err != nil {
			s.Logger.Debug("cannot read the ledger before the checkpoint store is created", "error", err)
		} else if last != nil {
			return &failure.MissingStoreError{Job: s.Job, Store: store, Checkpoint: last.Checkpoint}
		}
	case lease.HasCommitted() && !s.AcceptsLoss(lease.LossOfCheckpoints(s)):
		return &failure.EmptyStoreError{Job: s.Job, Store: store, Consent: lease.LossOfCheckpoints(s)}
	}
	return nil
}

// CheckNothingIn returns an error if the job has committed checkpoints, and the topic of usual exists.
func CheckNothingIn(ctx context.Context, usual checkpoint.Location, s *settings.Settings, c *kafka.Cluster) error {
	var last *txsink.Witness
	err := kafka.Repeat(ctx, "look for checkpoints in "+usual.String(), func() error {
		exists, err := c.Exists(ctx, usual.Kafka.Topic)
		if exists {
			last, err = lastWitness(ctx, s, c)
		}
		return err
	}, kafka.MayPass)
	switch {
	case last != nil:
		return &failure.StoreInKafkaError{Job: s.Job, Store: usual.String()}
	case errors.Is(err, kafka.ErrTopicDenied): // so the job has not written there
		return nil
	}
	return err
}

// lastWitness returns the last visible commit record of the job, or nil.
func lastWitness(ctx context.Context, s *settings.Settings, brokers *kafka.Cluster) (*txsink.Witness, error) {
	exists, err := brokers.Exists(ctx, s.Ledger)
	if err != nil || !exists {
		return nil, err
	}
	return txsink.NewTransactions(brokers, txsink.TransactionOptions{
		Job: s.Job, Slots: s.Checkpoint.Transactions, Ledger: s.Ledger, Timeout: s.Timeouts.Transaction,
		RequestTimeout: s.Kafka.RequestTimeout, Logger: s.Logger,
	}).Hint(ctx)
}
