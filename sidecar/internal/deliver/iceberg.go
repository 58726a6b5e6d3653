package deliver

import (
	"context"
	"log/slog"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/icesink"
	"github.com/weirstream/weir/internal/remote/iceberg/storage"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/txsink"
)

// newIceberg implements destination.Env.Iceberg. catalog is the checkpoint store, and may be nil.
func newIceberg(
	s *settings.Settings, catalog *checkpoint.Catalog, topic string, logger *slog.Logger, t *iceberg.Target,
) destination.Destination {
	o := icesink.Options{
		Target: t, Topic: topic, Access: storage.Access{S3: s.S3, Cloud: s.Cloud}, Logger: logger,
		AcceptLoss: s.AcceptLoss,
		NewScratch: func() (icesink.Scratch, error) { return statedir.NewScratch(s) },
	}
	if catalog != nil {
		o.Deliveries = newDeliveryNotes(catalog)
	}
	if catalog != nil && s.ExactlyOnce() && len(t.Key) > 0 {
		o.CommittedEnds = func(ctx context.Context, id record.TopicID) ([]int64, error) {
			return committedEnds(ctx, s, catalog, topic, id)
		}
	}
	return icesink.New(o)
}

// committedEnds returns the end offsets of an upsert topic at the last checkpoint in the ledger, or
// nil if that has none for the topic with this ID.
func committedEnds(
	ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, topic string, id record.TopicID,
) ([]int64, error) {
	cluster, err := kafka.Open(ctx, s.Kafka)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()

	witness, err := txsink.NewTransactions(cluster, txsink.TransactionOptions{
		Job: s.Job, Slots: max(1, s.Checkpoint.Transactions), Ledger: s.Ledger, Timeout: s.Timeouts.Transaction,
		RequestTimeout: s.Kafka.RequestTimeout, Logger: s.Logger,
	}).Hint(ctx)
	if err != nil || witness == nil {
		return nil, err
	}
	m, err := catalog.Read(ctx, witness.Manifest.Name, "")
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(m.Outputs, func(t checkpoint.Topic) bool { return t.Topic == topic && t.ID == id }) {
		return nil, nil
	}
	return m.Written.Topic(topic).Ends, nil
}
