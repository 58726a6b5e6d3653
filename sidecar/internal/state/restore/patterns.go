package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
)

// errStaleLayout asks for another attempt, because the plan lacks a topic or a partition.
var errStaleLayout = errors.New("the job's topics changed while the attempt was starting")

// inputTopics returns the topics to read. It waits for a pattern without a match as it would for a
// missing topic.
func (r *Resolver) inputTopics(ctx context.Context) ([]string, error) {
	s := r.Settings
	for begin := time.Now(); ; {
		topics, err := inputs.Discover(ctx, r.Kafka, s.Graph, s.Ledger)
		if e, ok := errors.AsType[*inputs.PatternError](err); !ok || !e.NoMatch || time.Since(begin) > s.Timeouts.Missing {
			return topics, err
		}
		r.Status.SetState(r.Status.State(), err.Error())
		if err := sleep.For(ctx, min(lookForTopic, s.Timeouts.Missing/4)); err != nil {
			return nil, err
		}
	}
}

// adoptPositions fits the sources of the plan to the positions that the attempt continues from. It
// fails if a pattern matches a topic that has positions, no longer exists, and may have unread records.
func (a *attempt) adoptPositions(ctx context.Context, positions []record.Position) error {
	a.plan.KeepSourceNames(positions)
	a.moves = a.pendingMoves(a.point.Seeks)
	positions = staying(positions, a.moves)
	if err := a.offerCopies(ctx, positions); err != nil {
		return err
	}

	a.point.deleted = map[string]bool{}
	for _, p := range positions {
		if a.partitions[p.Topic] > 0 || a.point.deleted[p.Source] || !inputs.Continues(a.Settings.Graph, p) {
			continue
		}
		if err := a.forgetDeleted(ctx, p, positions); err != nil {
			return err
		}
		a.point.deleted[p.Source] = true
	}
	return inputs.CheckNames(a.Settings, a.plan.Sources, positions)
}

// forgetDeleted fails unless the job may continue without the topic of p, which the plan lacks.
func (a *attempt) forgetDeleted(ctx context.Context, p record.Position, positions []record.Position) error {
	seen, err := inputs.DeletionsOf(a.Catalog).Get(ctx, p.Source)
	if err != nil {
		return err
	}
	if seen != nil { // the previous attempt has done all or a part of the waiting
		patience := inputs.ConfirmAfter(a.Settings.Timeouts.Missing)
		if err := sleep.For(ctx, min(patience, patience-time.Since(seen.Since))); err != nil {
			return err
		}
	}
	if err := a.confirmDeleted(ctx, p.Topic, seen == nil && len(a.point.deleted) == 0); err != nil {
		return err
	}

	switch {
	case seen.ReadBy(positions):
		a.Status.Warn(fmt.Sprintf("source %s: the topic was deleted, and the job continues without it; the job had "+
			"read it to its end, so only records from after the last fetch can be lost", p.Source))
	case settings.AcceptsLoss(a.Settings, p.Source):
		a.Settings.Logger.Warn("forgetting a deleted topic because of --accept-loss",
			"source", p.Source, "topic", p.Topic)
	default:
		return &inputs.DeletedError{Source: p.Source, Topic: p.Topic}
	}
	return nil
}

// confirmDeleted fails unless a topic is gone. The list of topics may have come from a broker that
// lags, and it omits the topics that this user may no longer see. One wait is enough for all topics.
func (a *attempt) confirmDeleted(ctx context.Context, topic string, wait bool) error {
	if wait {
		if _, err := a.topic(ctx, topic); err != nil && !errors.As(err, new(*failure.TopicGoneError)) {
			return err
		}
	}
	exists, err := a.Kafka.Exists(ctx, topic)
	if exists {
		return errStaleLayout
	}
	return err
}
