package sidecar

import (
	"context"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// Partitions asks the brokers of a configuration for the partition counts of topics, within its
// start timeout. A topic that does not exist is an error that names it.
func Partitions(ctx context.Context, c *config.Config, topics []string) (topology.Partitions, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Kafka.StartTimeout)
	defer cancel()
	cluster, err := kafka.Open(ctx, Connection(c), topics...)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	partitions := topology.Partitions{}
	for _, name := range topics {
		t, err := cluster.Topic(ctx, name)
		if err != nil {
			return nil, err
		}
		partitions[name] = len(t.Partitions)
	}
	return partitions, nil
}

// InputTopics returns the topics that the sources of a configuration name, and those that their
// patterns match on its brokers. Like a start of the job, it fails if a pattern matches no topic,
// too many topics, or the job's ledger.
func InputTopics(ctx context.Context, c *config.Config) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Kafka.StartTimeout)
	defer cancel()
	cluster, err := kafka.Open(ctx, Connection(c))
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	return inputs.Discover(ctx, cluster, c.Graph, c.LedgerTopic())
}
