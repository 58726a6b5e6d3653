package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/sidecar/internal/deliver/layouts"
)

// noteLayouts notes where the results of a changed file sink begin. The earlier attempts are fenced,
// and this one has not written yet.
func (a *attempt) noteLayouts(ctx context.Context) error {
	for _, sink := range a.graph().ReadingBack() {
		if sink.Files == nil {
			continue
		}

		topic := a.outputs[slices.IndexFunc(a.outputs, func(t checkpoint.Topic) bool { return t.Topic == sink.Topic })]
		period := files.Period{
			Topic: topic.Topic, TopicID: topic.ID, Layout: sink.Files.Layout(), Mixed: len(a.point.Base.InFlight) > 0,
		}
		extents := func() ([]kafka.Extent, error) { return a.extents(ctx, topic) }
		if err := layouts.Of(a.Catalog).Begin(ctx, period, extents); err != nil {
			return fmt.Errorf("sink %s: note the columns of its files: %w", sink.Name, err)
		}
	}
	return nil
}

// extents returns the log of each partition of a topic.
func (a *attempt) extents(ctx context.Context, t checkpoint.Topic) (logs []kafka.Extent, err error) {
	var partitions []kafka.TopicPartition
	for p := range int32(t.Partitions) { //nolint:gosec // the number of partitions fits
		partitions = append(partitions, kafka.TopicPartition{Topic: t.Topic, Partition: p})
	}

	found, err := a.Kafka.Extents(ctx, partitions)
	for _, p := range partitions {
		logs = append(logs, found[p])
	}
	return logs, err
}
