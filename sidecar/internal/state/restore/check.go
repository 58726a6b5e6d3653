package restore

import (
	"bytes"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
)

// trialPauseFactor is the pause between two trial conversions, as a multiple of the time that one
// takes. It bounds the load on the checkpoint store.
const trialPauseFactor = 10

// Checker repeatedly checks one pipeline. The zero value is ready, and any goroutine may use it.
type Checker struct{ last atomic.Pointer[trial] }

// trial is the result of converting entries that were stored with a blueprint.
type trial struct {
	blueprint []byte
	refusal   error
	expires   time.Time
}

// Check returns the error with which Resolve would refuse to continue from the newest checkpoint in
// the store. It may run beside the job. It ignores the obstacles in a checkpoint that a drain
// removes, such as in-flight records.
func (c *Checker) Check(
	ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog,
) error {
	a, err := quietResolver(s, brokers, catalog).dryAttempt(ctx)
	if err != nil || a.entries.State == nil {
		return err
	}
	if err := a.checkFormerOutputs(ctx); err != nil {
		return err
	}
	return c.checkEntries(ctx, a)
}

// quietResolver returns a resolver that neither logs nor waits for a missing topic.
func quietResolver(s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog) *Resolver {
	s.Logger, s.Timeouts.Missing = slog.New(slog.DiscardHandler), 0
	return &Resolver{Options: Options{
		Settings: &s, Kafka: brokers, Catalog: catalog, Status: status.NewTracker(s.Logger),
	}}
}

// layOutDry returns an attempt that writes nothing.
func (r *Resolver) layOutDry(ctx context.Context) (*attempt, error) {
	l, err := r.LayOut(ctx)
	return &attempt{
		Resolver: r, partitions: l.Partitions, widths: l.Widths, outputs: l.Outputs, plan: l.Plan, dryRun: true,
	}, err
}

// dryAttempt chooses the base of an attempt, and reads no entries.
func (r *Resolver) dryAttempt(ctx context.Context) (*attempt, error) {
	ctx, cancel := progress.WithTimeout(ctx, r.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	a, err := r.layOutDry(ctx)
	if err != nil {
		return nil, err
	}
	m, manifest, err := a.newest(ctx, 0, func(*checkpoint.Manifest) bool { return true })
	if err != nil {
		return nil, err
	}
	if err := a.chooseBase(ctx, m, manifest); err != nil || len(a.point.Base.Positions) == 0 {
		return a, err
	}
	return a, a.applySeeks(ctx)
}

// checkEntries has no timeout, because its time depends on the size of the state.
func (c *Checker) checkEntries(ctx context.Context, a *attempt) error {
	began := time.Now()
	if last := c.last.Load(); last != nil && began.Before(last.expires) &&
		bytes.Equal(last.blueprint, a.entries.Blueprint()) {
		return last.refusal
	}

	next := &trial{blueprint: a.entries.Blueprint()}
	for _, obstacle := range a.entries.Try(ctx, a.continuing, a.point.Transitions) {
		if obstacle.Refused {
			next.refusal = obstacle.Err
			break
		}
		if !obstacle.NeedsStop {
			return obstacle.Err
		}
	}
	next.expires = time.Now().Add(trialPauseFactor * time.Since(began))
	c.last.Store(next)
	return next.refusal
}
