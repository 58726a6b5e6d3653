package sidecar

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/txsink"
)

// idleOptions lets the coordinator of an attempt skip checkpoints while the job is idle.
func idleOptions(s *Settings, pulse *txsink.Pulse, warn func(string)) coordinator.Idle {
	return coordinator.Idle{Interval: s.Checkpoint.IdleInterval, Pulse: func(ctx context.Context) error {
		err := pulse.Send(ctx)
		switch {
		case err == nil || errors.Is(ctx.Err(), context.Canceled):
		case ctx.Err() == nil && kafka.Classify(kafka.InitProducerID, err) == kafka.Stop:
			warn(fmt.Sprintf("the job takes every checkpoint while it is idle, because it cannot use the transactional ID %s: %v; "+
				"set checkpoint.idle_interval to 0 to accept that", pulse.ID(), err))
		default:
			s.Logger.Debug("the idle job could not send its pulse and takes checkpoints instead", "error", err)
		}
		return err
	}}
}

// pulseWatch detects an idle instance of the job by its pulse.
type pulseWatch struct {
	pulse *txsink.Pulse
	// first is the identity that the first successful look found; known is false before that look.
	first record.Identity
	known bool
}

// observeTimeout bounds one look at the pulse. A cluster without transactions never answers.
const observeTimeout = time.Second

// watchPulse takes a first look at the pulse.
func watchPulse(ctx context.Context, pulse *txsink.Pulse) *pulseWatch {
	w := &pulseWatch{pulse: pulse}
	w.moved(ctx)
	return w
}

// moved describes a pulse that was sent since the first look, or returns "". Errors count as no
// pulse: an instance that cannot use the pulse does not skip checkpoints either.
func (w *pulseWatch) moved(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	now, err := w.pulse.Observe(ctx)
	switch {
	case err != nil:
	case !w.known:
		w.first, w.known = now, true
	case now != w.first && !now.IsZero():
		return fmt.Sprintf("it is idle, and has just raised the epoch of the transactional ID %s to %d", w.pulse.ID(), now.Epoch)
	}
	return ""
}
