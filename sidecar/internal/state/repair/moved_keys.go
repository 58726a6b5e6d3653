package repair

import (
	"context"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
)

// Compaction leaves a table intact only for a reader that starts at the beginning, and only if each
// key has stayed in one partition. This file checks both for the replay of a table whose rows differ
// from the job's.

// sampledKeys is the number of records of each partition in which keysHaveMoved looks for moved keys.
const sampledKeys = 1000

// mayMislead reports whether the replay r may have read an outdated record of a table without the
// later one that has replaced it.
func (j *Job) mayMislead(ctx context.Context, table string, r *checkpoint.Repair) (bool, error) {
	starts := positionsOfTable(r.Starts, table)
	// A key may be in several topics of a pattern.
	isOfOtherTopic := func(p record.Position) bool { return p.Topic != starts[0].Topic }
	if len(starts) == 0 || slices.ContainsFunc(starts, isOfOtherTopic) {
		return true, nil
	}

	topic := starts[0].Topic
	if fromSavepoint := slices.ContainsFunc(starts, func(p record.Position) bool { return p.Offset > 0 }); fromSavepoint {
		policy, _ := j.cleanupPolicy(ctx, topic) // an unknown policy may be compact
		if policy == "" || strings.Contains(policy, "compact") {
			return true, nil
		}
	}

	client, err := scan.Open(ctx, j.Settings.Kafka)
	if err != nil {
		return false, err
	}
	defer client.Close()
	return keysHaveMoved(ctx, client, topic)
}

// keysHaveMoved reports whether a key of a topic may have records in several partitions. Kafka does
// not record that a topic has gained partitions. But the records from before that are the oldest
// ones, and many of them are no longer where a producer would put their keys. The result is also
// true for a partitioner other than those of the Java client and of librdkafka.
func keysHaveMoved(ctx context.Context, client *scan.Client, topic string) (bool, error) {
	t, err := client.Describe(ctx, topic)
	if err != nil || len(t.Spans) == 1 {
		return false, err
	}

	hashes := []func(key []byte) uint32{record.Hash, crc32.ChecksumIEEE}
	for partition, span := range t.Spans {
		spans := make([]scan.Span, len(t.Spans))
		spans[partition] = span
		for cursor, seen := client.Cursor(t, spans), 0; seen < sampledKeys && !cursor.Done(); {
			records, err := cursor.Next(ctx)
			if err != nil {
				return false, err
			}
			seen += len(records)
			hashes = slices.DeleteFunc(hashes, func(hash func([]byte) uint32) bool {
				return slices.ContainsFunc(records, func(r *scan.Record) bool {
					return r.Key == nil || int64(hash(r.Key))%int64(len(spans)) != int64(partition)
				})
			})
		}
	}
	return len(hashes) == 0, nil
}

// MayOutliveTombstones reports whether a topic may have a row in one partition, whose tombstone
// compaction has removed from another.
func MayOutliveTombstones(ctx context.Context, client *scan.Client, topic string) (bool, error) {
	if moved, err := keysHaveMoved(ctx, client, topic); err != nil || !moved {
		return false, err
	}
	t, err := client.Describe(ctx, topic)
	if err != nil {
		return false, err
	}
	return client.FindsCompaction(ctx, t, t.Spans)
}
