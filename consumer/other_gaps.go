package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/subscription"
)

// maxListedGaps limits the partitions that an error names. It counts the others.
const maxListedGaps = 12

// withOtherGaps adds to gap the other partitions of its source whose restored offsets are not in the
// log. The administrator must know them, because a loss is accepted for the whole source.
//
// For example, retention has deleted unread records in partitions 0 and 3, and the fetch of
// partition 0 fails first. The returned error wraps gap, and also lists the lost offsets of
// partition 3.
func (c *Consumer) withOtherGaps(ctx context.Context, gap *GapError) error {
	err := error(gap)
	if source := subscription.SourceOf(gap.Source); source != gap.Source {
		err = fmt.Errorf("%w; accepting the loss covers all topics of %s", gap, source)
	}
	offsets := c.unreadOffsets(gap.Source)
	delete(offsets, gap.Partition)
	var others []kafka.TopicPartition
	for _, partition := range slices.Sorted(maps.Keys(offsets)) {
		others = append(others, kafka.TopicPartition{Topic: gap.Topic, Partition: partition})
	}
	if len(others) == 0 {
		return err
	}

	logs, _ := c.cluster.ExtentsNow(ctx, others) // the text names each partition without an answer
	var list []string
	for _, tp := range others {
		log, known := logs[tp]
		if offset := offsets[tp.Partition]; known && (offset < log.First || offset > log.End) {
			c.anchor(gap, tp.Partition)
		}
		switch offset := offsets[tp.Partition]; {
		case !known:
			list = append(list, fmt.Sprintf("perhaps %v (no answer)", tp))
		case offset < log.First:
			list = append(list, fmt.Sprintf("%v (%d to %d)", tp, offset, log.First-1))
		case offset > log.End:
			list = append(list, fmt.Sprintf("%v (%d to %d)", tp, log.End, offset-1))
		}
	}
	if len(list) == 0 {
		return err
	}
	if more := len(list) - maxListedGaps; more > 0 {
		list = append(list[:maxListedGaps], fmt.Sprintf("and %d more", more))
	}
	return fmt.Errorf("%w; accepting the loss also covers the restored offsets that are gone in %s",
		err, strings.Join(list, ", "))
}

// anchor lets the restored position of a further partition with a gap identify the incident, if that
// partition comes first. All instances then print the same flag. After the start, the restored
// position of another instance may be out of date.
func (c *Consumer) anchor(gap *GapError, partition int32) {
	for _, p := range c.opts.Positions {
		if gap.AtStart && p.Source == gap.Source && p.Partition == partition && partition < gap.Anchor.Partition {
			gap.Anchor = p
		}
	}
}

// unreadOffsets returns the restored offset of each partition of a source, unless this consumer has
// read beyond it. It includes the partitions of other instances.
func (c *Consumer) unreadOffsets(source string) map[int32]int64 {
	offsets := map[int32]int64{}
	for _, p := range c.opts.Positions {
		if p.Source == source {
			offsets[p.Partition] = p.Offset
		}
	}
	for _, p := range c.Status() {
		if p.Source == source && p.Fetched > offsets[p.Partition] {
			delete(offsets, p.Partition)
		}
	}
	return offsets
}
