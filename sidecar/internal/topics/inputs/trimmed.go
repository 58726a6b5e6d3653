package inputs

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// Trimmed returns the partitions in which a source starts right after deleted offsets. logs has their
// extents. at is a result of StartOf, and any that is no time stands for the beginning.
func Trimmed(
	ctx context.Context, brokers *kafka.Cluster, partitions []kafka.TopicPartition,
	logs map[kafka.TopicPartition]kafka.Extent, at int64,
) ([]kafka.TopicPartition, error) {
	trimmed := slices.DeleteFunc(slices.Clone(partitions), func(p kafka.TopicPartition) bool { return logs[p].First == 0 })
	if len(trimmed) == 0 || at < 0 {
		return trimmed, nil
	}

	starts, err := brokers.StartOffsets(ctx, trimmed, at)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(trimmed, func(p kafka.TopicPartition) bool { return starts[p] > logs[p].First }), nil
}
