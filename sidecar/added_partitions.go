package sidecar

import (
	"cmp"
	"context"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/sleep"
)

// watchPartitions drains the attempt when a source with event time has more partitions than the
// plan. A running subtask cannot take one, because its watermark would have to fall. The next attempt
// starts the partition at the watermark that the last checkpoint has stored for its source.
func (a *attempt) watchPartitions(ctx context.Context) {
	var topics []string
	for i := range a.Plan.Sources {
		if s := &a.Plan.Sources[i]; s.Time.IsEventTime() {
			topics = append(topics, s.Topic)
		}
	}
	for len(topics) > 0 && sleep.For(ctx, cmp.Or(a.settings.Discovery, consumer.DefaultDiscovery)) == nil {
		if a.kafka.Refresh(ctx, topics...) != nil {
			continue // the consumer reports failures of the same request
		}
		for _, name := range topics {
			if t, err := a.kafka.Topic(ctx, name); err == nil && len(t.Partitions) > a.Partitions[name] {
				a.settings.Logger.Info("taking a checkpoint to add partitions to a source with event time", "attempt", a.Number,
					"topic", name, "before", a.Partitions[name], "partitions", len(t.Partitions))
				a.coordinator.Stop()
				return
			}
		}
	}
}
