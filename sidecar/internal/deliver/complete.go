package deliver

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
)

// AwaitDurable is AwaitEnd that also waits for the partitions that are stuck.
func (g *Group) AwaitDurable(ctx context.Context, cluster *kafka.Cluster) error {
	ends := map[*partition]int64{}
	for _, r := range g.readers {
		// A last stable offset may still be before the results whose commit marker is in flight.
		listed, err := cluster.ListOffsets(ctx, r.topicPartitions(), kafka.Latest, kafka.ReadUncommitted)
		if err != nil {
			return fmt.Errorf("sink %s: %w", r.sink.Name, err)
		}
		for _, p := range r.partitions {
			ends[p] = listed[kafka.TopicPartition{Topic: r.sink.Topic, Partition: p.number}]
		}
	}
	if err := g.AwaitEnd(ctx, cluster); err != nil {
		return err
	}
	for p, end := range ends {
		for p.progress().cursor.Offset < end {
			if err := sleep.For(ctx, endPoll); err != nil {
				return err
			}
		}
	}
	return nil
}
