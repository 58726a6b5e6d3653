package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/txsink"
)

// An idle job skips most checkpoints, so a second instance could not tell from its commits that it
// is running. It sends a pulse instead, which raises the producer epoch of a separate transactional
// ID; see txsink.Pulse. If the pulse fails, the job takes its checkpoints as usual.

// idleOptions lets the coordinator of an attempt skip checkpoints while the job is idle.
func idleOptions(s *Settings, pulse *txsink.Pulse, warn func(string)) coordinator.Idle {
	return coordinator.Idle{
		Interval: s.Graph.LimitBarrierGap(s.Checkpoint.IdleInterval), Pulse: &loggedPulse{pulse, s.Logger, warn},
	}
}

// loggedPulse reports why a pulse fails.
type loggedPulse struct {
	pulse  *txsink.Pulse
	logger *slog.Logger
	warn   func(string)
}

// Send implements coordinator.Pulse.
func (p *loggedPulse) Send(ctx context.Context) error {
	err := p.pulse.Send(ctx)
	switch {
	// The pulse has succeeded, or was canceled.
	case err == nil || errors.Is(ctx.Err(), context.Canceled):
	// The brokers refuse the pulse in a way that a retry cannot fix, as for a missing ACL. A
	// timeout, or the pulse of another instance, is no reason for this warning.
	case ctx.Err() == nil && !errors.Is(err, txsink.ErrOtherPulse) &&
		kafka.Classify(kafka.InitProducerID, err) == kafka.Stop:
		p.warn(fmt.Sprintf(
			"the job takes every checkpoint while it is idle, because it cannot use the transactional ID %s: %v; "+
				"set checkpoint.idle_interval to 0 to accept that", p.pulse.ID(), err))
	default:
		p.logger.Debug("the idle job could not show that it is alive, and takes checkpoints instead", "error", err)
	}
	return err
}
