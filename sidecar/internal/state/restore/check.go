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
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
)

// Before a running job is handed to an edited pipeline, it helps to know whether that pipeline
// could start. This file runs the phases of a restore as a dry run, which writes nothing and fences
// nobody.

// trialPauseFactor is the pause between two trial conversions, as a multiple of the time that one
// takes. It bounds the load on the checkpoint store.
const trialPauseFactor = 10

// Checker repeatedly checks one pipeline. The zero value is ready, and any goroutine may use it.
type Checker struct{ last atomic.Pointer[trial] }

// trial is the outcome of converting the stored entries, the keys and values of the operators' state,
// for the edited pipeline without keeping the results.
type trial struct {
	// blueprint is the job graph that stored the entries. The outcome is reused only for the same
	// one.
	blueprint []byte
	// refusal is the error with which a start would fail, or nil.
	refusal error
	expires time.Time
}

// Check returns the error with which Resolve would refuse to continue from the newest checkpoint in
// the store. It may run beside the job. It ignores the obstacles in a checkpoint that a drain
// removes, such as in-flight records.
func (c *Checker) Check(
	ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog,
) error {
	p, err := quietResolver(s, brokers, catalog).dryAttempt(ctx)
	if err != nil || p.at.entries.State == nil { // without stored state there is nothing to convert
		return err
	}
	// Stored records may wait for a topic that the edit has removed. It must still be writable.
	if err := p.formerFinder().check(ctx, p.at.Plan.FormerRows(p.at.Transitions)); err != nil {
		return stored.InScript(&s, p.at.Edit, p.at.Transitions, err)
	}
	return c.checkEntries(ctx, p.at)
}

// checkEntries converts the stored entries on trial, unless a recent trial has the answer. It has
// no timeout, because its time depends on the size of the state. at.continuing has the settings
// with the form of the graph that fits the stored state, for which at.Transitions were made.
func (c *Checker) checkEntries(ctx context.Context, at *draft) error {
	began := time.Now()
	if last := c.last.Load(); last != nil && began.Before(last.expires) &&
		bytes.Equal(last.blueprint, at.entries.Blueprint()) {
		return last.refusal
	}

	next := &trial{blueprint: at.entries.Blueprint()}
	for _, obstacle := range at.entries.Try(ctx, at.continuing, at.Transitions) {
		if obstacle.Refused {
			next.refusal = obstacle.Err
			break
		}
		// An obstacle that a graceful stop removes is ignored. Any other one means that the entries
		// could not be read. That is no answer, so it is not cached.
		if !obstacle.NeedsStop {
			return obstacle.Err
		}
	}
	next.expires = time.Now().Add(trialPauseFactor * time.Since(began))
	c.last.Store(next)
	return next.refusal
}

// CheckSeeks returns the error with which a coordinator would now refuse a value of --seek. It may
// run beside the job. It ignores all other errors, which the coordinator will meet itself. For a seek
// to a consumer group's offsets, it also leaves the wait for that group to the coordinator.
func CheckSeeks(ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog) error {
	if len(s.Restore.Seek) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, adviceTimeout)
	defer cancel()
	if _, err := quietResolver(s, brokers, catalog).dryAttempt(ctx); seek.IsRefusal(err) {
		return err
	}
	return nil
}

// quietResolver returns a resolver that neither logs nor waits for a missing topic.
func quietResolver(s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog) *Resolver {
	s.Logger, s.Timeouts.Missing = slog.New(slog.DiscardHandler), 0
	return &Resolver{Options: Options{
		Settings: &s, Kafka: brokers, Catalog: catalog, Status: status.NewTracker(s.Logger),
	}}
}

// layOutDry returns phases that write nothing.
func (r *Resolver) layOutDry(ctx context.Context) (*phases, error) {
	l, err := r.LayOut(ctx)
	return &phases{Resolver: r, layout: l, dryRun: true}, err
}

// dryAttempt chooses the base of an attempt, and reads no entries. It assumes that the newest
// checkpoint in the store is committed. Only recovery could confirm that, and it would fence the
// running job. If the base has positions, dryAttempt also applies --seek to them.
func (r *Resolver) dryAttempt(ctx context.Context) (*phases, error) {
	ctx, cancel := progress.WithTimeout(ctx, r.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	p, err := r.layOutDry(ctx)
	if err != nil {
		return nil, err
	}
	p.recovered.committed, p.recovered.manifest, err = r.manifests().newest(ctx)
	if err != nil {
		return nil, err
	}
	if err := runPhases(ctx, p.readRequests, p.restoreBase); err != nil || len(p.at.Base.Positions) == 0 {
		return p, err
	}
	return p, p.applySeeks(ctx)
}
