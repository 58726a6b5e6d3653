package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// A source with a topic pattern reads all matching topics. If one of them is deleted, the
// checkpoint still has offsets in it, but the new plan lacks it. The job goes on without that topic
// if it had read the topic to its end, or if the user accepts the loss with --accept-loss.

// deletedInputs decides whether the job may continue without a topic that a pattern used to match.
type deletedInputs struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	catalog  *checkpoint.Catalog
	status   *status.Tracker
	// lost gets an entry for each topic whose loss is accepted.
	lost *[]damage.Entry
}

// find returns the sources that have positions in a deleted topic. It fails if such a topic may
// have had unread records.
func (d deletedInputs) find(
	ctx context.Context, positions []record.Position, existing topology.Partitions,
) (map[string]bool, error) {
	deleted := map[string]bool{}
	var refusal *inputs.DeletedError
	for _, p := range positions {
		// Skip a topic that exists, one that is handled already, and one that the pipeline would
		// not read any more.
		if existing[p.Topic] > 0 || deleted[p.Source] || !inputs.Continues(d.settings.Graph, p) {
			continue
		}
		err := d.forget(ctx, p, positions, len(deleted) == 0)
		if unread, ok := errors.AsType[*inputs.DeletedError](err); ok {
			refusal = cmp.Or(refusal, unread)
			refusal.Losses = append(refusal.Losses, inputs.DeletionAt(p))
		} else if err != nil {
			return nil, err
		}
		deleted[p.Source] = true
	}
	if refusal != nil {
		return nil, refusal
	}
	return deleted, nil
}

// forget fails unless the job may continue without the topic of p, which the plan lacks. A topic
// can seem to be missing for a moment, so forget first waits for it. The previous attempt may have
// noted the deletion in the checkpoint store, and only the rest of its wait is then left. isFirst
// is true for the first missing topic of this restore.
func (d deletedInputs) forget(ctx context.Context, p record.Position, positions []record.Position, isFirst bool) error {
	seen, err := inputs.DeletionsOf(d.catalog).Get(ctx, p.Source)
	if err != nil {
		return err
	}
	if seen != nil { // the previous attempt has done all or a part of the waiting
		patience := inputs.ConfirmAfter(d.settings.Timeouts.Missing)
		// min bounds the wait if the note's time lies in the future of this machine's clock.
		if err := sleep.For(ctx, min(patience, patience-time.Since(seen.Since))); err != nil {
			return err
		}
	}
	if err := d.confirm(ctx, p.Topic, seen == nil && isFirst); err != nil {
		return err
	}

	switch {
	// The positions have reached the end offsets in the note. Without a note (nil), ReadBy is false.
	case seen.ReadBy(positions):
		d.status.Warn(fmt.Sprintf("source %s: the topic was deleted, and the job continues without it; the job had "+
			"read it to its end, so only records from after the last fetch can be lost", p.Source))
	case d.settings.AcceptsLoss(inputs.DeletionAt(p)):
		d.settings.Logger.Warn("forgetting a deleted topic because of --accept-loss",
			"source", p.Source, "topic", p.Topic)
		text := "topic " + p.Topic + " was deleted, and may have had unread records"
		*d.lost = append(*d.lost, damagedInput(d.settings, p.Source, text, false))
	default:
		return &inputs.DeletedError{Source: p.Source, Topic: p.Topic}
	}
	return nil
}

// confirm returns errStaleLayout if the topic exists after all. The plan may lack it because the
// list of topics came from a broker that lags. That list also omits the topics that the job's Kafka
// user may no longer see, so confirm asks for the topic by its name. If wait is true, confirm first
// gives the topic time to appear. One such wait is enough for all missing topics.
func (d deletedInputs) confirm(ctx context.Context, topic string, wait bool) error {
	if wait {
		topics := topicFinder{settings: d.settings, kafka: d.kafka, status: d.status}
		if _, err := topics.await(ctx, topic); err != nil && !errors.As(err, new(*failure.TopicGoneError)) {
			return err
		}
	}
	exists, err := d.kafka.Exists(ctx, topic)
	if exists {
		return errStaleLayout
	}
	return err
}
