package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
)

// A job may read topics of other Kafka clusters, its remotes. Such a topic has the qualified name
// CLUSTER:TOPIC in Weir, and the bare name TOPIC in its own cluster. This file routes a call on the
// job's Cluster to the right remote, and qualifies the names in the result.

// Remote is another cluster that a job reads.
type Remote struct {
	Options
	// Listed is true if Cluster.TopicNames includes the topics of this cluster.
	Listed bool
}

func (c *Cluster) addRemotes() error {
	c.remotes = map[string]*Cluster{}
	for name, o := range c.opts.Remotes {
		r, err := New(o.Options)
		if err != nil {
			return fmt.Errorf("kafka_clusters.%s: %w", name, err)
		}
		r.name, c.remotes[name] = name, r
	}
	return nil
}

// Route returns the cluster that has a topic, and the name of the topic there. That cluster is c
// unless the topic is NAME:TOPIC with a name in Options.Remotes.
//
// The methods that read metadata, offsets, topic settings and groups call Route themselves, and so
// accept qualified names. Methods that write do not, and neither do those that send a request to a
// given address.
func (c *Cluster) Route(topic string) (in *Cluster, bare string) {
	if name, bare := subscription.CutCluster(topic); c.remotes[name] != nil {
		return c.remotes[name], bare
	}
	return c, topic
}

// Name returns the key of c in Options.Remotes, or "" if Open has returned c.
func (c *Cluster) Name() string { return c.name }

// Attribute adds the name of a remote cluster to one of its errors. err may be nil.
func (c *Cluster) Attribute(err error) error {
	if err == nil || c.name == "" {
		return err
	}
	return fmt.Errorf("kafka_clusters.%s: %w", c.name, err)
}

// RemoteIDs returns the cluster ID of each remote cluster that has reported one, by its name.
func (c *Cluster) RemoteIDs() map[string]string {
	ids := map[string]string{}
	for name, r := range c.remotes {
		if id := r.ID(); id != "" {
			ids[name] = id
		}
	}
	return ids
}

// qualify returns the name by which the job knows a topic of c.
func (c *Cluster) qualify(topic string) string { return subscription.InCluster(c.name, topic) }

// each calls do for each cluster that has some of the topics, with their names there. If c is among
// those clusters, it comes first. Without any topics, do is called once, for c.
func (c *Cluster) each(topics []string, do func(in *Cluster, bare []string) error) error {
	if len(c.remotes) == 0 || len(topics) == 0 {
		return do(c, topics)
	}
	byName := map[string][]string{}
	for _, topic := range topics {
		in, bare := c.Route(topic)
		byName[in.name] = append(byName[in.name], bare)
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		in := cmp.Or(c.remotes[name], c)
		errs = append(errs, in.Attribute(do(in, byName[name])))
	}
	return errors.Join(errs...)
}

func (c *Cluster) askEach(ctx context.Context, gap time.Duration, topics []string) error {
	return c.each(topics, func(in *Cluster, bare []string) error { return in.ask(ctx, gap, bare) })
}

// partitionsIn returns those of parts that a cluster has, with the names of their topics there.
func (c *Cluster) partitionsIn(cluster *Cluster, parts []TopicPartition) (own []TopicPartition) {
	for _, p := range parts {
		if in, bare := c.Route(p.Topic); in == cluster {
			own = append(own, TopicPartition{bare, p.Partition})
		}
	}
	return own
}

// listEach asks the leaders once for the offsets that found lacks. The partitions may be in any
// cluster.
func (c *Cluster) listEach(
	ctx context.Context, parts []TopicPartition, q offsetQuery, found map[TopicPartition]int64,
) error {
	if len(c.remotes) == 0 {
		return c.listOnce(ctx, parts, q, found)
	}
	missing := slices.DeleteFunc(slices.Clone(parts), func(p TopicPartition) bool { _, have := found[p]; return have })
	return c.each(topicsOf(missing), func(in *Cluster, _ []string) error {
		listed := map[TopicPartition]int64{}
		err := in.listOnce(ctx, c.partitionsIn(in, missing), q, listed)
		in.qualifyOffsets(found, listed)
		return err
	})
}

func (c *Cluster) qualifyOffsets(to, from map[TopicPartition]int64) {
	for p, offset := range from {
		to[TopicPartition{c.qualify(p.Topic), p.Partition}] = offset
	}
}

// remoteTopic is Topic for a remote cluster c. The result has the qualified name.
func (c *Cluster) remoteTopic(ctx context.Context, bare string) (*Topic, error) {
	t, err := c.Topic(ctx, bare)
	if err != nil {
		return nil, c.Attribute(err)
	}
	return &Topic{Name: c.qualify(bare), ID: t.ID, Partitions: t.Partitions}, nil
}

// remoteGroup is Group for a remote cluster c. parts has bare names, and the result qualified ones.
func (c *Cluster) remoteGroup(ctx context.Context, name string, parts []TopicPartition) (Group, error) {
	g, err := c.Group(ctx, name, parts)
	offsets := map[TopicPartition]int64{}
	c.qualifyOffsets(offsets, g.Offsets)
	g.Offsets = offsets
	for i, topic := range g.Topics {
		g.Topics[i] = c.qualify(topic)
	}
	return g, c.Attribute(err)
}

// remoteTopicNames returns the topics of the remotes with Remote.Listed. If some of them fail, it
// returns their errors together with the topics of the others.
func (c *Cluster) remoteTopicNames(ctx context.Context) (all []string, err error) {
	for name, r := range c.remotes {
		if !c.opts.Remotes[name].Listed {
			continue
		}
		topics, failure := r.TopicNames(ctx)
		for _, topic := range topics {
			all = append(all, r.qualify(topic))
		}
		err = errors.Join(err, r.Attribute(failure))
	}
	return all, err
}
