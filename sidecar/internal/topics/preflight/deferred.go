package preflight

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/filling"
)

// Error means that a deferred check has failed.
type Error struct{ Cause error }

// Error returns the text of the cause.
func (e *Error) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// Deferred is a check that failed at the start of an instance, and must pass before the instance
// coordinates. A nil Deferred has passed. Any goroutine may use it.
type Deferred struct {
	cluster  *kafka.Cluster
	settings settings.Settings
	passed   atomic.Bool
}

// Check verifies that the brokers have the APIs, topics, ACLs and settings that the job needs. It
// waits for a missing topic until ctx ends, and tells report why it waits.
//
// The exception is a member of a Weir cluster whose pipeline was edited, and has a missing topic
// that the newest checkpoint does not know. The other instances can go on with the old pipeline,
// but they may need this instance's vote. Check then returns a Deferred in place of the error, so
// that the instance can join them.
func Check(
	ctx context.Context, cluster *kafka.Cluster, catalog *checkpoint.Catalog, s *settings.Settings, report func(string),
) (*Deferred, error) {
	if err := negotiate(ctx, cluster, s); err != nil {
		return nil, err
	}
	if err := filling.CreateTopics(ctx, cluster, s); err != nil {
		return nil, err
	}
	// mayDefer remembers a true result. Otherwise awaitReady could stop waiting for a missing
	// topic, and the later call of mayDefer could still decide not to defer its error.
	defers := false
	mayDefer := func() bool {
		defers = defers || s.Cluster != nil && lacksAddedTopic(ctx, cluster, catalog, s)
		return defers
	}
	err := awaitReady(ctx, cluster, s, report, func() bool { return !mayDefer() })
	if err == nil || !mayDefer() {
		return nil, err
	}
	s.Logger.Warn("a topic that the pipeline adds is missing; this instance joins the cluster and waits for it",
		"error", err)
	d := &Deferred{cluster: cluster, settings: *s}
	d.settings.Logger = slog.New(slog.DiscardHandler) // every repetition would log the same warnings
	return d, nil
}

// Retry repeats the check unless it has passed. It returns an *Error if the check fails again,
// at once if a topic is missing.
func (d *Deferred) Retry(ctx context.Context) error {
	return d.Await(ctx, func(string) {}, func() bool { return false })
}

// Await repeats the check unless it has passed. Unlike Retry, it waits for a missing topic while
// awaitsTopic returns true, for kafka.start_timeout at most. report is told why it waits.
func (d *Deferred) Await(ctx context.Context, report func(reason string), awaitsTopic func() bool) error {
	if d == nil || d.passed.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, d.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	if err := awaitReady(ctx, d.cluster, &d.settings, report, awaitsTopic); err != nil {
		return &Error{err}
	}
	d.passed.Store(true)
	return nil
}

// lacksAddedTopic reports whether a missing topic of the pipeline is unknown to the newest
// checkpoint. It returns false if it cannot tell.
func lacksAddedTopic(
	ctx context.Context, cluster *kafka.Cluster, catalog *checkpoint.Catalog, s *settings.Settings,
) bool {
	refs, err := catalog.List(ctx)
	if err != nil || len(refs) == 0 {
		return false
	}
	m, err := catalog.Read(ctx, refs[0].Location, "")
	if err != nil {
		return false
	}
	inputs, outputs := s.Graph.Topics()
	return slices.ContainsFunc(slices.Concat(inputs, outputs), func(topic string) bool {
		if slices.ContainsFunc(m.Positions, func(p record.Position) bool { return p.Topic == topic }) ||
			slices.ContainsFunc(m.Outputs, func(t checkpoint.Topic) bool { return t.Topic == topic }) {
			return false
		}
		exists, err := cluster.Exists(ctx, topic)
		return err == nil && !exists
	})
}
