package inputs

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// Trimmed returns the partitions in which Kafka may have deleted records that a source should start
// with. The log of such a partition no longer begins at offset 0, and the source starts at its
// first remaining offset. logs has the offsets of each log. The parameter at is the start of the
// source, as StartOf returns it. A negative value is treated as the beginning of the log.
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
