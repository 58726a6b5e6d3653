package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/IBM/sarama"
)

// This file chooses the replication of the topics that Weir creates. Kafka's own default is a single
// replica, with which the loss of one disk loses committed results and checkpoints.

// The replication with which a topic survives the loss of one broker, and stays writable.
const (
	SafeReplicas = 3
	SafeInSync   = 2
)

const (
	defaultReplicas = "default.replication.factor"
	minInSync       = "min.insync.replicas"
	// brokersChoose is the replication factor that stands for the brokers' default.
	brokersChoose = -1
)

// errBrokersDown means that a cluster has enough brokers for SafeReplicas, but not all of them are up.
var errBrokersDown = errors.New("a broker is down, and the topic needs three replicas; start that broker, " +
	"or create the topic with weir topics create --replication-factor")

// CreateTopic creates a topic. It does not wait for its leaders. It needs the Create ACL on the
// topic or the cluster.
//
// Unless t has a replication factor, the topic gets SafeReplicas, or the brokers' default if that is
// higher. It gets the default too if the cluster is smaller, or if it allows no choice, as some
// managed services do. If the cluster lacks brokers only because they are down, the error is
// one that MayPass, so the caller waits.
func (c *Cluster) CreateTopic(ctx context.Context, t NewTopic) error {
	defaults := c.replicationDefaults(ctx)
	if t.Replicas >= SafeReplicas {
		return c.createSafe(ctx, t, defaults)
	} else if t.Replicas > 0 {
		return c.create(ctx, t)
	}

	t.Replicas = SafeReplicas
	if defaults.number(defaultReplicas) >= SafeReplicas {
		t.Replicas = brokersChoose
	}
	err := c.createSafe(ctx, t, defaults)
	switch {
	case errors.Is(err, sarama.ErrInvalidReplicationFactor):
		return c.createWithFewerBrokers(ctx, t)
	case RefusesSettings(err) && t.Replicas != brokersChoose:
		t.Replicas = brokersChoose
		return c.create(ctx, t)
	}
	return err
}

// createSafe creates a topic that has at least SafeReplicas. It adds SafeInSync, unless t or the
// brokers set that number, or the brokers refuse it.
func (c *Cluster) createSafe(ctx context.Context, t NewTopic, defaults Settings) error {
	if t.Settings[minInSync] == "" && defaults.number(minInSync) < SafeInSync {
		safe := t
		safe.Settings = Settings{minInSync: strconv.Itoa(SafeInSync)}
		maps.Copy(safe.Settings, t.Settings)
		if err := c.create(ctx, safe); !RefusesSettings(err) {
			return err
		}
	}
	return c.create(ctx, t)
}

// createWithFewerBrokers creates a topic whose replication factor the brokers have refused.
func (c *Cluster) createWithFewerBrokers(ctx context.Context, t NewTopic) error {
	up, all, err := c.countBrokers(ctx)
	if err != nil {
		return fmt.Errorf("create topic %s: count the brokers: %w", t.Name, err)
	}
	if up < SafeReplicas && all >= SafeReplicas {
		return fmt.Errorf("create topic %s: %w", t.Name, errBrokersDown)
	}

	t.Replicas = brokersChoose
	err = c.create(ctx, t)
	if errors.Is(err, sarama.ErrInvalidReplicationFactor) { // the default exceeds the brokers
		t.Replicas = int16(min(up, SafeReplicas))
		return c.create(ctx, t)
	}
	return err
}

// countBrokers returns the number of brokers that are up, and that of all. Kafka lists only the
// former, but the replicas of the topics name the others too.
func (c *Cluster) countBrokers(ctx context.Context) (up, all int, _ error) {
	req := &sarama.MetadataRequest{Version: 11}
	resp, err := AnyBroker(ctx, c, func(b *sarama.Broker) (*sarama.MetadataResponse, error) { return b.GetMetadata(req) })
	if err != nil {
		return 0, 0, err
	}

	ids := map[int32]bool{}
	for _, b := range resp.Brokers {
		ids[b.ID()] = true
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				ids[id] = true
			}
		}
	}
	return len(resp.Brokers), len(ids), nil
}

// replicationDefaults returns the brokers' defaults for new topics, or nil if this user may not read them.
func (c *Cluster) replicationDefaults(ctx context.Context) Settings {
	for _, id := range c.BrokerIDs() {
		s, err := c.BrokerSettings(ctx, id, defaultReplicas, minInSync)
		if err == nil || !MayPass(err) {
			return s
		}
	}
	return nil
}

// number returns the value of a numeric setting, or 0 if there is none.
func (s Settings) number(name string) int {
	n, _ := strconv.Atoi(s[name]) // an error comes with 0
	return n
}
