// Package provision creates the missing topics of a pipeline. It never changes an existing topic.
package provision

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/ledgertopic"
	"github.com/weirstream/weir/internal/remote/fill"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/topology"
)

// Options apply to every topic that is created. A zero value selects the default.
type Options struct {
	Partitions        int32
	ReplicationFactor int16
	Config            map[string]string
	// CheckpointTopic is the topic of a checkpoint store in Kafka, or empty.
	CheckpointTopic string
	// Ledger is the commit-log topic, or empty for a job without transactions.
	Ledger string
	// Upserts names the sinks that declare a primary key. Their topics hold tables, whatever feeds them.
	Upserts []string
}

// State says whether a topic exists.
type State string

// The states of a topic.
const (
	Exists  State = "exists"
	Missing State = "missing"
	Created State = "created"
	Failed  State = "failed"
)

// Topic is a topic of the pipeline.
type Topic struct {
	Name string `json:"topic"`
	// Role is input, sink, dead_letter, late, checkpoints or ledger.
	Role  string `json:"role"`
	State State  `json:"state"`
	// Partitions and ReplicationFactor are 0 if they depend on the brokers.
	Partitions        int32 `json:"partitions,omitempty"`
	ReplicationFactor int16 `json:"replication_factor,omitempty"`
	// Config holds the settings with which the topic is created. It is nil for an existing topic.
	Config map[string]string `json:"config,omitempty"`
	// Warnings name the settings that the cluster has refused, and the consequences.
	Warnings []string `json:"warnings,omitempty"`
}

// Plan returns the topics of g, with the settings that the missing ones would get. o.Config
// overrides the default settings. If a source has "fill:" in the pipeline file, the job itself writes
// its topic. That topic always gets one partition and the settings of package fill.
func Plan(ctx context.Context, cluster *kafka.Cluster, g *topology.Graph, o Options) ([]Topic, error) {
	var existing []string
	if g.HasPatterns() || g.HasSinkPatterns() {
		var err error
		if existing, err = cluster.TopicNames(ctx); err != nil {
			return nil, err
		}
	}
	topics := wanted(g, existing, o.Upserts)
	for i := range topics {
		if err := topics[i].lookUp(ctx, cluster); err != nil {
			return nil, err
		}
	}
	partitions, err := partitionCount(g, topics, o.Partitions)
	if err != nil {
		return nil, err
	}
	fills := g.Fills()
	for i := range topics {
		if t := &topics[i]; t.State == Missing {
			t.Partitions, t.ReplicationFactor = partitions, o.ReplicationFactor
			// Kafka would refuse the topic if the default minimum lag exceeded the user's maximum.
			if o.Config[maxCompactionLag] != "" {
				delete(t.Config, minCompactionLag)
			}
			maps.Copy(t.Config, o.Config)
			if fills[t.Name] != nil {
				t.Partitions = 1
				maps.Copy(t.Config, fill.TopicSettings())
			}
		}
	}
	for _, t := range ownTopics(o) {
		if err := t.lookUp(ctx, cluster); err != nil {
			return nil, err
		}
		topics = append(topics, t)
	}
	return topics, nil
}

// ownTopics returns the topic of the checkpoint store and the ledger. Only their replication can be
// chosen.
func ownTopics(o Options) (topics []Topic) {
	const minInSync = "min.insync.replicas"
	inSync, hasInSync := o.Config[minInSync]
	add := func(name, role string, partitions int32, config kafka.Settings) {
		if hasInSync {
			config[minInSync] = inSync
		}
		topics = append(topics, Topic{
			Name: name, Role: role, State: Missing, Partitions: partitions, ReplicationFactor: o.ReplicationFactor,
			Config: config,
		})
	}

	if o.CheckpointTopic != "" {
		add(o.CheckpointTopic, checkpoints, kafkastore.Partitions, kafkastore.TopicSettings())
	}
	if o.Ledger != "" {
		add(o.Ledger, ledger, 1, ledgertopic.Settings())
	}
	return topics
}

// lookUp describes t as the brokers have it, if it exists.
func (t *Topic) lookUp(ctx context.Context, cluster *kafka.Cluster) error {
	exists, err := cluster.Exists(ctx, t.Name)
	if err != nil || !exists {
		return err
	}
	found, err := cluster.Topic(ctx, t.Name)
	if err != nil {
		return err
	}
	t.State, t.Config = Exists, nil
	//nolint:gosec // Kafka has the same types
	t.Partitions, t.ReplicationFactor = int32(len(found.Partitions)), int16(len(found.Partitions[0].Replicas))
	return nil
}

// partitionCount returns the partition count of new topics: the given one, else that of the largest
// input, else that of the largest output, else 0, which leaves it to the brokers. A count is passed
// over if the job could not start with it, for example because no number of key groups fits all
// topics. If every candidate is passed over, the error is that of the last one.
func partitionCount(g *topology.Graph, topics []Topic, given int32) (_ int32, err error) {
	if !slices.ContainsFunc(topics, func(t Topic) bool { return t.State == Missing }) {
		return 0, nil
	}
	var inputs, outputs int32
	for _, t := range topics {
		if t.Role == input {
			inputs = max(inputs, t.Partitions)
		} else {
			outputs = max(outputs, t.Partitions)
		}
	}
	candidates := []int32{inputs, outputs}
	if given > 0 {
		candidates = []int32{given}
	}
	for _, n := range candidates {
		if n == 0 {
			continue
		}
		if err = plannable(g, topics, n); err == nil {
			return n, nil
		}
	}
	return 0, err
}

// plannable checks that the job could start if the missing topics had n partitions.
func plannable(g *topology.Graph, topics []Topic, n int32) error {
	counts := topology.Partitions{}
	for _, t := range topics {
		counts[t.Name] = int(t.Partitions)
		if t.State == Missing {
			counts[t.Name] = int(n)
		}
	}
	if _, err := topology.NewPlan(g, counts, 1); err != nil {
		return fmt.Errorf("the job could not start if the new topics had %d partitions (--partitions): %w", n, err)
	}
	return nil
}
