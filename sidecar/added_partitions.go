package sidecar

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/topology"
)

// timedDiscovery is the time between two checks for new partitions and topics of a source with event
// time. The watermark moves on until they are found, so each second of delay can make records late.
// It also applies to a table, whose rows are stale meanwhile.
const timedDiscovery = time.Second

// topicsPerDiscovery is the number of topics whose metadata the brokers may have to send in each
// timedDiscovery. A pattern needs that of all topics, which is large in a large Kafka cluster.
const topicsPerDiscovery = 1000

// discoveryInterval returns the time between two checks for new partitions or topics. configured is
// kafka.partition_discovery, and topics is the number of topics that the last check has listed.
// urgent is true if a delay does harm, as it does with event time. The interval is then at most
// timedDiscovery. Beyond topicsPerDiscovery topics, that limit grows in proportion to their number,
// to limit the load on the brokers.
func discoveryInterval(configured time.Duration, urgent bool, topics int) time.Duration {
	interval := cmp.Or(configured, consumer.DefaultDiscovery)
	if urgent {
		return min(interval, timedDiscovery*time.Duration(max(topics, topicsPerDiscovery))/topicsPerDiscovery)
	}
	return interval
}

// watchPartitions drains the attempt when a source with event time has more partitions than the
// plan. A running subtask cannot add the partition: its watermark is the minimum over its
// partitions, so the new one would lower it, and a watermark must never fall. The next attempt
// starts the partition at the watermark that the last checkpoint has stored for its source.
//
// A table without event time drains the attempt too. In the next attempt, the lookups in that table
// wait until the new partitions are read, so that they do not miss the rows there.
func (a *attempt) watchPartitions(ctx context.Context) {
	var topics []string
	for i := range a.Plan.Sources {
		// For any other source with a topic, the running consumer adds new partitions itself.
		if s := &a.Plan.Sources[i]; (s.Time.IsEventTime() || s.Table) && s.Topic != "" {
			topics = append(topics, s.Topic)
		}
	}
	for len(topics) > 0 && sleep.For(ctx, discoveryInterval(a.settings.Discovery, true, len(topics))) == nil {
		// The error is ignored, because the consumer reports such failures. The topics may be in
		// several Kafka clusters, and those in the clusters that have responded are still checked.
		_ = a.kafka.Refresh(ctx, topics...)
		for _, name := range topics {
			if t, err := a.kafka.Topic(ctx, name); err == nil && len(t.Partitions) > a.Partitions[name] {
				a.settings.Logger.Info("taking a checkpoint to add partitions to a source", "attempt", a.Number,
					"topic", name, "before", a.Partitions[name], "partitions", len(t.Partitions))
				a.status.NoteDrain(a.Number, "topic "+name+" has new partitions")
				a.drain()
				return
			}
		}
	}
}

// watchTopics drains the attempt when a topic that matches the topic pattern of a source is created
// or deleted.
func (a *attempt) watchTopics(ctx context.Context) {
	var watchers sync.WaitGroup
	watchers.Go(func() { a.watchNewTopics(ctx) })
	watchers.Go(func() { a.watchDeletions(ctx) })
	watchers.Wait()
}

// watchNewTopics drains the attempt when a pattern matches a topic that the plan lacks. The next attempt
// reads that topic from its beginning.
func (a *attempt) watchNewTopics(ctx context.Context) {
	s := a.settings
	var failing seldom.Log
	urgent := slices.ContainsFunc(s.Graph.Sources, func(n topology.SourceNode) bool {
		return n.TopicPattern != "" && (n.Time.IsEventTime() || n.Shape.Table)
	})
	for listed := 0; s.Graph.HasPatterns() && sleep.For(ctx, discoveryInterval(s.Discovery, urgent, listed)) == nil; {
		existing, err := a.kafka.TopicNames(ctx)
		if err == nil {
			listed = len(existing)
		}
		if err != nil && ctx.Err() == nil {
			failing.Warn(s.Logger, "cannot look for new topics, trying again", "error", err)
		}
		added := slices.DeleteFunc(s.Graph.Inputs(existing), func(topic string) bool { return a.Partitions[topic] > 0 })
		if len(added) > 0 {
			s.Logger.Info("taking a checkpoint to add topics that match a pattern", "attempt", a.Number,
				"topics", len(added), "first", added[0])
			a.status.NoteDrain(a.Number, "the new topic "+added[0]+" matches a pattern")
			a.drain()
			return
		}
	}
}
