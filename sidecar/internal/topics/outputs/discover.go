// Package outputs finds the topics that the patterns of sinks match.
package outputs

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/topology"
)

// Discover returns the matching topics that this user may write, and the number of all topics. It
// asks the brokers only if a sink has a pattern. A topic without the Write ACL is left out, because
// no transaction could begin with it.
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
