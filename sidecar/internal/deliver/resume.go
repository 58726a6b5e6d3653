package deliver

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A database or a directory of files stores its own cursors, together with the records. This file
// asks such a destination where to continue, and checks that the cursors belong to the present
// topic.

// unknownOffset is the offset of a cursor that the destination has not reported yet.
const unknownOffset = -1

func unknownCursors(sink *topology.SinkNode, partitions int) (cursors []record.Position) {
	for p := range int32(partitions) {
		cursors = append(cursors, record.Position{Source: sink.Name, Topic: sink.Topic, Partition: p, Offset: unknownOffset})
	}
	return cursors
}

// resume takes the cursors from a destination that stores them. If a cursor belongs to an earlier
// topic of the same name, delivery from that partition halts. With --accept-loss, delivery starts
// at the beginning of the partition instead.
func (r *reader) resume(ctx context.Context, cluster *kafka.Cluster) error {
	if _, stores := r.partitions[0].writer.(destination.Resumer); !stores {
		return r.applyConsents(ctx, cluster)
	}
	firsts, err := r.firstPositions(ctx, cluster)
	if err != nil {
		return unreadable(err)
	}
	ends, err := r.highWatermarks(ctx, cluster)
	if err != nil {
		return unreadable(err)
	}
	if err := r.tellOrigin(ctx, cluster); err != nil {
		return unreadable(err)
	}
	for _, p := range r.active() {
		first := firsts[p.number]
		cursor, err := p.writer.(destination.Resumer).Resume(ctx, first, ends)
		switch {
		case err != nil:
			return err
		case !first.TopicID.Replaces(cursor.TopicID):
			cursor.TopicID = first.TopicID // the cursor may be from before the brokers reported IDs
		case r.settings.AcceptsLoss(consent.Replaced(first.Topic, first.TopicID)):
			r.logger.Warn("discarding the stored offset of a recreated topic because of --accept-loss",
				"topic", first.Topic, "partition", p.number)
			cursor = first
		default:
			r.haltPartition(p.number,
				fmt.Errorf("the topic was recreated: the stored offset %d belongs to topic ID %s, not %s; "+
					"restart with --accept-loss=%s to write the new topic from its beginning, "+
					"unless a job on another Kafka cluster writes to this destination",
					cursor.Offset, cursor.TopicID, first.TopicID, consent.Replaced(first.Topic, first.TopicID)))
			continue
		}
		if err := p.applyConsent(ctx, cluster, cursor.Offset, isEmpty(cursor, first)); err != nil {
			return err
		}
		p.resumeAt(cursor, first, ends[p.number])
	}
	return nil
}

// applyConsents takes the place of resume for a service, whose cursors are in the checkpoint.
func (r *reader) applyConsents(ctx context.Context, cluster *kafka.Cluster) error {
	for _, p := range r.active() {
		if err := p.applyConsent(ctx, cluster, p.progress().cursor.Offset, false); err != nil {
			return err
		}
	}
	return nil
}

// isEmpty reports whether the destination that has returned a cursor has no record of the partition.
// It then returns the position first, with the leader epoch -1. A stored cursor can have the same
// offset if retention has caught up with it, but such a cursor has a real leader epoch.
func isEmpty(cursor, first record.Position) bool {
	return cursor.Offset == first.Offset && cursor.LeaderEpoch == first.LeaderEpoch
}

// firstPositions returns the beginning of each partition. It also refreshes the end offsets from
// which the status computes the lag, because nothing else does so until the destination responds.
func (r *reader) firstPositions(ctx context.Context, cluster *kafka.Cluster) (map[int32]record.Position, error) {
	ctx, cancel := r.starting(ctx)
	defer cancel()
	topic, err := cluster.Topic(ctx, r.sink.Topic)
	if err != nil {
		return nil, err
	}
	r.updateEnds(ctx, cluster)
	offsets, err := cluster.ListOffsets(ctx, r.topicPartitions(), kafka.Earliest, kafka.ReadUncommitted)
	firsts := map[int32]record.Position{}
	for tp, offset := range offsets {
		firsts[tp.Partition] = record.Position{
			Source: r.sink.Name, Topic: tp.Topic, TopicID: record.TopicID(topic.ID), Partition: tp.Partition,
			Offset: offset, LeaderEpoch: -1,
		}
	}
	return firsts, err
}

// highWatermarks returns the high watermark of each partition, including those that other instances
// deliver, as Resumer.Resume requires. It does not use the last stable offset, which would leave
// out the committed records behind another producer's open transaction.
func (r *reader) highWatermarks(ctx context.Context, cluster *kafka.Cluster) ([]int64, error) {
	ctx, cancel := r.starting(ctx)
	defer cancel()
	return listHighWatermarks(ctx, cluster, r.sink.Topic, r.width)
}

// listHighWatermarks returns the high watermarks of the first n partitions of a topic.
func listHighWatermarks(ctx context.Context, cluster *kafka.Cluster, topic string, n int) (ends []int64, _ error) {
	var all []kafka.TopicPartition
	for p := range int32(n) {
		all = append(all, kafka.TopicPartition{Topic: topic, Partition: p})
	}
	offsets, err := cluster.ListOffsets(ctx, all, kafka.Latest, kafka.ReadUncommitted)
	for _, tp := range all {
		ends = append(ends, offsets[tp])
	}
	return ends, err
}
