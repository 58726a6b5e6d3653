package sidecar

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/kafka"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/txsink"
)

// preflight checks the cluster before the first record, and waits for what may pass by itself: brokers may be restarting just now.
func (j *Job) preflight(ctx context.Context) error {
	s := j.settings
	inputs, outputs := s.Graph.Topics()
	o := txsink.PreflightOptions{
		Inputs: inputs, Outputs: outputs, Ledger: s.Ledger, TransactionTimeout: s.Timeouts.Transaction, Transactional: s.ExactlyOnce(),
		AllowUnverified: s.AllowUnverified,
	}
	var unready *txsink.UnreadyError
	told := false
	err := kafka.Repeat(ctx, "check the cluster", func() error {
		warnings, err := txsink.Preflight(ctx, j.cluster, o)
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
