package deliver

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/topics/tombstones"
)

// Log compaction can remove a record from a sink's topic before it is delivered. A destination that
// keeps one row for each key only misses something if that record was a tombstone. Any other
// destination needs every record. This file watches the topic's settings, so that loss.go can tell
// which removals matter.

// compactionTimeout limits one check of the topic's settings.
const compactionTimeout = 10 * time.Second

// watchCompaction repeats checkCompaction until ctx ends.
func (r *reader) watchCompaction(ctx context.Context, cluster *kafka.Cluster) {
	for sleep.For(ctx, cmp.Or(r.settings.Discovery, consumer.DefaultDiscovery)) == nil {
		r.checkCompaction(ctx, cluster)
	}
}

// checkCompaction reads the topic's settings. For a destination that keeps one row for each key, it
// finds the offsets below which tombstones may be gone. For any other, it warns once when the topic
// becomes compacted.
func (r *reader) checkCompaction(ctx context.Context, cluster *kafka.Cluster) {
	ctx, cancel := context.WithTimeout(ctx, compactionTimeout)
	defer cancel()

	// An error is ignored. Even if the settings are unknown, a loss is still reported when the
	// consumer finds that records were removed.
	all, _ := cluster.TopicSettings(ctx, []string{r.sink.Topic}, tombstones.PolicyKey, tombstones.RetentionKey)
	config, known := all[r.sink.Topic]
	compacts := tombstones.IsCompacted(config)
	switch {
	case r.Keyed:
		r.keepsTombstones.Store(known && !compacts)
		if known {
			r.retention.Store(tombstones.Retention(config))
		}
		r.locateExpiry(ctx, cluster, tombstones.Expiry(config, time.Now()))
	// The settings could not be read, so r.compacted keeps its value.
	case !known:
	case !compacts:
		r.compacted.Store(false)
	case !r.compacted.Swap(true):
		r.logger.Warn(r.compactionWarning())
	}
}

func (r *reader) compactionWarning() string {
	return "topic " + r.sink.Topic + " is compacted, so Kafka can remove records before " + r.Key +
		" gets them; set its cleanup.policy to delete"
}

// locateExpiry gives each partition the offset from which it has all its tombstones. That is the
// first offset with a timestamp at or after expiry. Results may carry old event times as their
// timestamps, but the search still works, because it also finds the marker that ends each
// transaction, which has the broker's time.
func (r *reader) locateExpiry(ctx context.Context, cluster *kafka.Cluster, expiry time.Time) {
	// After an error, or if no record is that recent, no offset is known. Every removed record may
	// then have been a tombstone.
	offsets, _ := cluster.ListOffsets(ctx, r.topicPartitions(), expiry.UnixMilli(), kafka.ReadUncommitted)
	for _, p := range r.partitions {
		keptFrom, known := offsets[kafka.TopicPartition{Topic: r.sink.Topic, Partition: p.number}]
		if !known || keptFrom < 0 {
			keptFrom = math.MaxInt64
		}
		p.losses.setExpiry(expiry, keptFrom)
	}
}
