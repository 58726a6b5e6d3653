// Package outputs finds the topics that the patterns of sinks match, and decides how many
// partitions of each output topic a job writes. It also finds the records that a destination lacks.
package outputs

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/topology"
)

// Discover returns the topics that match a sink's pattern and that this user may write. listed is
// the number of all topics that the brokers list. It asks the brokers only if a sink has a pattern.
// A topic without the Write ACL is left out, because no transaction could begin with it.
func Discover(ctx context.Context, cluster *kafka.Cluster, g *topology.Graph) (topics []string, listed int, err error) {
	if !g.HasSinkPatterns() {
		return nil, 0, nil
	}
	if topics, err = cluster.TopicNames(ctx); err != nil {
		return nil, 0, err
	}
	listed = len(topics)
	topics = slices.DeleteFunc(topics, func(topic string) bool { return g.SinkOf(topic) == nil })
	rights, err := cluster.Rights(ctx, topics...)
	topics = slices.DeleteFunc(topics, func(topic string) bool { return !rights[topic].Has(kafka.Write) })
	return g.MatchedOutputs(topics), listed, err
}
