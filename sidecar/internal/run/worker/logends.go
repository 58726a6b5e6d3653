package worker

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
)

const (
	// logEndsInterval is the time between two requests for the ends of the input under backpressure.
	logEndsInterval = 2 * time.Second
	// logEndsTimeout is long, because a request that times out closes its connection to the broker,
	// which other requests use too.
	logEndsTimeout = time.Minute
)

// logEnds holds the high watermarks of the input while fetching is paused. The consumer learns them
// only from fetch responses, so the lag of a job that is held back would otherwise stop growing.
// They are used for the status alone. The zero value is ready.
type logEnds struct {
	offsets atomic.Pointer[map[kafka.TopicPartition]int64]
}

// atLeast returns the high watermark of a partition: the greater of fetched, which is from the last
// fetch response, and the offset that watchLogEnds has listed.
func (e *logEnds) atLeast(topic string, partition int32, fetched int64) int64 {
	if offsets := e.offsets.Load(); offsets != nil {
		if end, listed := (*offsets)[kafka.TopicPartition{Topic: topic, Partition: partition}]; listed {
			return max(end, fetched)
		}
	}
	return fetched
}

// watchLogEnds asks the brokers for the ends of the input partitions while fetching may be paused:
// when a prefetch buffer is full, or when a repair reads only up to fixed offsets (the cut). It
// returns nil when ctx ends.
func (dep *Deployment) watchLogEnds(ctx context.Context) error {
	for sleep.For(ctx, logEndsInterval) == nil {
		if dep.cut() == nil && !slices.ContainsFunc(dep.local, func(i int) bool { return dep.consumer.Lane(i).Full() }) {
			dep.ends.offsets.Store(nil)
			continue
		}
		var partitions []kafka.TopicPartition
		for _, p := range dep.consumer.Status() {
			partitions = append(partitions, kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition})
		}
		listing, cancel := context.WithTimeout(ctx, logEndsTimeout)
		offsets, err := dep.env.Kafka.ListOffsets(listing, distinct(partitions), kafka.Latest, kafka.ReadUncommitted)
		cancel()
		if err == nil { // the consumer reports trouble with the brokers
			dep.ends.offsets.Store(&offsets)
		}
	}
	return nil
}

// distinct removes the repetitions that arise when several sources read one topic.
func distinct(partitions []kafka.TopicPartition) []kafka.TopicPartition {
	seen := map[kafka.TopicPartition]bool{}
	return slices.DeleteFunc(partitions, func(p kafka.TopicPartition) bool {
		repeated := seen[p]
		seen[p] = true
		return repeated
	})
}
