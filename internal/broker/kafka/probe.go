package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/IBM/sarama"
)

// KnownBroker is a broker in the metadata of a cluster.
type KnownBroker struct {
	// Name is the same for all clients, whatever listener they use.
	Name string
	// InUse is true if the broker leads a known partition, or if this process has needed it before.
	InUse bool

	cluster *Cluster
	addr    string
}

// KnownBrokers returns the brokers of c and of its remote clusters. It does no I/O.
func (c *Cluster) KnownBrokers() (all []KnownBroker) {
	for _, r := range c.remotes {
		all = append(all, r.KnownBrokers()...)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	leads := map[int32]bool{}
	for _, t := range c.mu.topics {
		// The topic has been asked for, but is not loaded yet.
		if t == nil {
			continue
		}
		for _, p := range t.Partitions {
			leads[p.Leader] = true
		}
	}

	for id, addr := range c.mu.brokers {
		name := fmt.Sprint("Kafka broker ", id)
		if c.name != "" {
			name += " of kafka_clusters." + c.name
		}
		all = append(all, KnownBroker{Name: name, InUse: leads[id] || c.conns.history.wasUsed(addr), cluster: c, addr: addr})
	}
	return all
}

// Probe returns an error unless the broker responds to a request. It delays no other request.
func (b KnownBroker) Probe(ctx context.Context) error {
	_, err := Call(ctx, b.cluster, Probe, b.addr, func(broker *sarama.Broker) (*sarama.ApiVersionsResponse, error) {
		return broker.ApiVersions(&sarama.ApiVersionsRequest{Version: 2})
	})
	return err
}

// RefreshBrokers reloads the addresses that KnownBrokers uses.
func (c *Cluster) RefreshBrokers(ctx context.Context) error {
	err := c.loadBrokers(ctx)
	for _, r := range c.remotes {
		err = errors.Join(err, r.loadBrokers(ctx))
	}
	return err
}
