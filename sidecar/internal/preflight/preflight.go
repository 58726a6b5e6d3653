package preflight

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/kafka"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/inputs"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/txsink"
)

// Connect connects to Kafka and retries until ctx ends, because a sidecar may start before the
// brokers.
func Connect(ctx context.Context, s *settings.Settings) (cluster *kafka.Cluster, err error) {
	waiting := false
	err = kafka.Repeat(ctx, "connect to Kafka", func() (err error) {
		cluster, err = kafka.Open(ctx, s.Kafka)
		return err
	}, func(err error) bool {
		again := kafka.Unreachable(err) && ctx.Err() == nil
		if again && !waiting {
			waiting = true
			s.Logger.Warn("no broker is reachable yet; retrying", "for", s.Timeouts.Start, "error", err)
		}
		return again
	})
	return cluster, err
}

// inputTopics returns the topics to read. It retries while the brokers do not respond.
func inputTopics(ctx context.Context, cluster *kafka.Cluster, s *settings.Settings) (topics []string, err error) {
	err = kafka.Repeat(ctx, "match the topic patterns", func() (err error) {
		topics, err = inputs.Discover(ctx, cluster, s.Graph, s.Ledger)
		return err
	}, func(err error) bool { return !failure.IsFinal(err) })
	return topics, err
}

// awaitReady checks topics, ACLs and broker settings. It retries after transient errors, because
// brokers may be restarting.
func awaitReady(ctx context.Context, cluster *kafka.Cluster, s *settings.Settings) error {
	read, err := inputTopics(ctx, cluster, s)
	if err != nil {
		return err
	}
	_, outputs := s.Graph.Topics()
	o := txsink.PreflightOptions{
		Inputs: read, Outputs: outputs, Ledger: s.Ledger, TransactionTimeout: s.Timeouts.Transaction, Transactional: s.ExactlyOnce(),
		AllowUnverified: s.AllowUnverified,
	}
	for _, sink := range s.Graph.Delivering() {
		o.ReadBack = append(o.ReadBack, sink.Topic)
	}
	var unready *txsink.UnreadyError
	told := false
	err = kafka.Repeat(ctx, "check the cluster", func() error {
		warnings, err := txsink.Preflight(ctx, cluster, o)
		if !errors.As(err, &unready) {
			for _, w := range warnings {
				s.Logger.Warn(w)
			}
		}
		return err
	}, func(err error) bool {
		again := errors.As(err, &unready)
		if again && !told {
			told = true
			s.Logger.Warn("the cluster is not ready; retrying", "for", s.Timeouts.Start, "error", err)
		}
		return again
	})
	if errors.Is(err, failure.ErrStartTimeout) && unready != nil {
		return fmt.Errorf("%w: %w", failure.ErrStartTimeout, unready)
	}
	return err
}
