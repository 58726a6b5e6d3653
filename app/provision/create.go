package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/ledgertopic"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
)

// brokerDefault leaves a count to the brokers.
const brokerDefault = -1

// Create creates the topics that are Missing, and updates their entries. It continues after a topic
// has failed, and returns the errors of all.
func Create(ctx context.Context, cluster *kafka.Cluster, topics []Topic, o Options) error {
	var errs []error
	for i := range topics {
		if t := &topics[i]; t.State == Missing {
			errs = append(errs, t.create(ctx, cluster, o))
		}
	}
	return errors.Join(errs...)
}

// create creates the topic and updates t. It returns once all brokers know the topic, so that a job
// can start right away.
func (t *Topic) create(ctx context.Context, cluster *kafka.Cluster, o Options) error {
	if subscription.IsRemote(t.Name) {
		return fmt.Errorf("topic %s is missing, and Weir creates no topic in another cluster; create it there", t.Name)
	}
	config := t.Config
	topic := kafka.NewTopic{
		Name: t.Name, Partitions: cmp.Or(t.Partitions, brokerDefault), Replicas: t.ReplicationFactor, Settings: config,
	}
	var err error
	switch t.Role {
	case checkpoints:
		err = kafkastore.CreateTopic(ctx, cluster, topic)
	case ledger:
		_, err = ledgertopic.Create(ctx, cluster, topic) // it deletes refused settings from config
	default:
		t.Warnings, err = createWithFallback(ctx, cluster, topic, o.Config)
	}
	// Another process may have created the topic since Plan. It then counts as existing.
	raced := errors.Is(err, kafka.ErrTopicExists)
	if err != nil && !raced {
		t.State = Failed
		if errors.Is(err, kafka.ErrTopicDenied) {
			return fmt.Errorf("create topic %s: %s; grant this user the Create ACL on the topic",
				t.Name, kafka.CodeName(kafka.ErrTopicDenied))
		}
		return err
	}
	if err = cluster.AwaitTopic(ctx, t.Name); err == nil {
		err = t.lookUp(ctx, cluster)
	}
	if !raced {
		t.State, t.Config = Created, config
	}
	if err != nil {
		return fmt.Errorf("new topic %s: %w", t.Name, err)
	}
	return nil
}
