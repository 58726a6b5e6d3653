package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"
)

// This file has the administrative requests: reading the settings of topics and brokers, listing
// and creating topics, and asking what this user is authorized to do.

// Settings are configuration values by name. What a broker does not report has no entry.
type Settings map[string]string

// BrokerIDs returns the ids of all known brokers, in order.
func (c *Cluster) BrokerIDs() []int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.mu.brokers))
}

// onBroker makes one request to the broker with an id.
func onBroker[T any](ctx context.Context, c *Cluster, id int32, request func(*sarama.Broker) (T, error)) (T, error) {
	c.mu.Lock()
	addr, known := c.mu.brokers[id]
	c.mu.Unlock()
	if !known {
		var none T
		return none, fmt.Errorf("broker %d is not known", id)
	}
	resp, err := Call(ctx, c, Control, addr, request)
	if err != nil {
		err = fmt.Errorf("broker %d at %s: %w", id, addr, err)
	}
	return resp, err
}

// TopicSettings returns the named configs of topics. It may return partial results with an error.
// It needs the DescribeConfigs ACL on each topic.
func (c *Cluster) TopicSettings(ctx context.Context, topics []string, names ...string) (map[string]Settings, error) {
	all := map[string]Settings{}
	return all, c.each(topics, func(in *Cluster, bare []string) error {
		found, err := in.topicSettings(ctx, bare, names)
		for topic, s := range found {
			all[in.qualify(topic)] = s
		}
		return err
	})
}

// WhyNoSettings returns a clause that tells why TopicSettings has returned no setting for a topic.
// It names a missing ACL only if the brokers have denied the request. err may be nil.
func WhyNoSettings(err error) string {
	switch {
	case errors.Is(err, ErrTopicDenied):
		return "reading its settings needs the ACL DescribeConfigs"
	case err != nil:
		return "its settings cannot be read, so try again: " + Describe(err)
	}
	return "the brokers do not tell its settings"
}

func (c *Cluster) topicSettings(ctx context.Context, topics, names []string) (map[string]Settings, error) {
	req := &sarama.DescribeConfigsRequest{Version: 2}
	for _, t := range topics {
		req.Resources = append(req.Resources, &sarama.ConfigResource{Type: sarama.TopicResource, Name: t, ConfigNames: names})
	}
	resp, err := AnyBroker(ctx, c,
		func(b *sarama.Broker) (*sarama.DescribeConfigsResponse, error) { return b.DescribeConfigs(req) })
	if err != nil {
		return nil, fmt.Errorf("read the settings of topics: %w", err)
	}
	return settingsOf(resp, "topic ")
}

// BrokerSettings returns the effective values of a broker's named configs. It needs the
// DescribeConfigs ACL on the cluster.
func (c *Cluster) BrokerSettings(ctx context.Context, id int32, names ...string) (Settings, error) {
	name := fmt.Sprint(id)
	req := &sarama.DescribeConfigsRequest{Version: 2, Resources: []*sarama.ConfigResource{
		{Type: sarama.BrokerResource, Name: name, ConfigNames: names},
	}}
	resp, err := onBroker(ctx, c, id,
		func(b *sarama.Broker) (*sarama.DescribeConfigsResponse, error) { return b.DescribeConfigs(req) })
	if err != nil {
		return nil, fmt.Errorf("read the settings of a broker: %w", err)
	}
	all, err := settingsOf(resp, "broker ")
	return all[name], err
}

// settingsOf returns the settings in a response by resource name, and the joined errors of the
// resources that failed. kind is "topic " or "broker ", for those errors.
func settingsOf(resp *sarama.DescribeConfigsResponse, kind string) (map[string]Settings, error) {
	all := map[string]Settings{}
	var errs []error
	for _, r := range resp.Resources {
		if code := sarama.KError(r.ErrorCode); code != sarama.ErrNoError {
			errs = append(errs, &Error{Op: "read the settings of " + kind + r.Name, Code: code})
			continue
		}
		s := Settings{}
		for _, e := range r.Configs {
			s[e.Name] = e.Value
		}
		all[r.Name] = s
	}
	return all, errors.Join(errs...)
}

// TopicNames lists the topics that this user may describe, without Kafka's internal topics.
func (c *Cluster) TopicNames(ctx context.Context) (names []string, _ error) {
	req := &sarama.MetadataRequest{Version: 11}
	resp, err := AnyBroker(ctx, c, func(b *sarama.Broker) (*sarama.MetadataResponse, error) { return b.GetMetadata(req) })
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	for _, t := range resp.Topics {
		// A topic without a leader, such as one that was just created, exists all the same.
		if !t.IsInternal && (t.Err == sarama.ErrNoError || t.Err == sarama.ErrLeaderNotAvailable) {
			names = append(names, t.Name)
		}
	}
	remote, err := c.remoteTopicNames(ctx)
	return append(names, remote...), err
}

// NewTopic is a topic to create.
type NewTopic struct {
	Name       string
	Partitions int32
	// Replicas is the replication factor, or 0 to let CreateTopic choose it.
	Replicas int16
	Settings Settings
	// ValidateOnly asks whether the brokers would create the topic.
	ValidateOnly bool
}

// createTimeout is how long the brokers may take to create a topic.
const createTimeout = 5 * time.Second

// create sends one request for a topic, exactly as t describes it.
func (c *Cluster) create(ctx context.Context, t NewTopic) error {
	detail := &sarama.TopicDetail{
		NumPartitions: t.Partitions, ReplicationFactor: t.Replicas, ConfigEntries: map[string]*string{},
	}
	for k, v := range t.Settings {
		detail.ConfigEntries[k] = &v
	}
	req := &sarama.CreateTopicsRequest{
		Version: 5, TopicDetails: map[string]*sarama.TopicDetail{t.Name: detail}, Timeout: createTimeout,
	}
	req.ValidateOnly = t.ValidateOnly
	var err error
	for _, id := range c.BrokerIDs() { // most brokers hand the request on to the controller, some want it to be sent there
		err = c.createVia(ctx, id, t.Name, req)
		if !errors.Is(err, sarama.ErrNotController) {
			break
		}
	}
	return err
}

// createVia sends req to the broker with the given ID. An error includes the broker's own message.
func (c *Cluster) createVia(ctx context.Context, id int32, topic string, req *sarama.CreateTopicsRequest) error {
	op := "create topic " + topic
	resp, err := onBroker(ctx, c, id,
		func(b *sarama.Broker) (*sarama.CreateTopicsResponse, error) { return b.CreateTopics(req) })
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	e := resp.TopicErrors[topic]
	if e == nil || e.Err == sarama.ErrNoError {
		return nil
	}
	err = &Error{Op: op, Code: e.Err}
	if e.ErrMsg != nil {
		err = fmt.Errorf("%w: %s", err, *e.ErrMsg)
	}
	return err
}

// ErrTopicExists is the error code for the creation of a topic that exists.
const ErrTopicExists = sarama.ErrTopicAlreadyExists

// RefusesSettings reports whether the brokers have refused a new topic because of its settings.
func RefusesSettings(err error) bool {
	return errors.Is(err, sarama.ErrPolicyViolation) || errors.Is(err, sarama.ErrInvalidConfig)
}

// AwaitTopic waits until all brokers know a new topic and its first partition has a leader.
func (c *Cluster) AwaitTopic(ctx context.Context, topic string) error {
	return Repeat(ctx, "wait for its leader", func() error {
		if err := c.KnownToAll(ctx, topic); err != nil {
			return err
		}
		if err := c.Look(ctx, topic); err != nil {
			return err
		}
		_, _, err := c.Leader(topic, 0)
		return err
	}, func(err error) bool { return !Permanent(err) })
}

// Right is an ACL operation on a topic, numbered as in Kafka's protocol
// (org.apache.kafka.common.acl.AclOperation).
type Right uint8

// The ACL operations that Weir needs.
const (
	Read   Right = 3
	Write  Right = 4
	Delete Right = 6
)

// String is the right's name as Kafka's tools write it.
func (r Right) String() string {
	return map[Right]string{Read: "Read", Write: "Write", Delete: "Delete"}[r]
}

// Rights is the set of operations that this user is authorized for on a topic. The zero value is
// empty.
type Rights struct {
	// bits has bit n set if the operation with the number n is authorized.
	bits int32
	// unknown is true if the broker did not report the operations.
	unknown bool
}

// Has reports whether an operation is authorized. It is also true if the broker did not say.
func (r Rights) Has(right Right) bool { return r.unknown || r.bits&(1<<right) != 0 }

// unknownRights is the value of TopicAuthorizedOperations in a MetadataResponse that does not
// report them.
const unknownRights = -1 << 31

// rightsOf decodes TopicAuthorizedOperations. 0 counts as unknown too, because a user who gets the
// metadata of a topic is authorized at least to describe it.
func rightsOf(bits int32) Rights {
	return Rights{bits: bits, unknown: bits == unknownRights || bits == 0}
}

// Rights returns this user's authorized operations for each topic. A topic that the user may not
// describe has no entry.
func (c *Cluster) Rights(ctx context.Context, topics ...string) (map[string]Rights, error) {
	all := map[string]Rights{}
	return all, c.each(topics, func(in *Cluster, bare []string) error {
		found, err := in.rights(ctx, bare)
		for topic, r := range found {
			all[in.qualify(topic)] = r
		}
		return err
	})
}

// rights is Rights for topics of this cluster alone. Without topics it sends nothing, because the
// request would ask for all of them.
func (c *Cluster) rights(ctx context.Context, topics []string) (map[string]Rights, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	req := &sarama.MetadataRequest{Version: 11, Topics: topics, IncludeTopicAuthorizedOperations: true}
	resp, err := AnyBroker(ctx, c, func(b *sarama.Broker) (*sarama.MetadataResponse, error) { return b.GetMetadata(req) })
	if err != nil {
		return nil, fmt.Errorf("read the authorized operations of topics: %w", err)
	}
	all := map[string]Rights{}
	for _, t := range resp.Topics {
		if t.Err == sarama.ErrNoError || t.Err == sarama.ErrLeaderNotAvailable {
			all[t.Name] = rightsOf(t.TopicAuthorizedOperations)
		}
	}
	return all, nil
}
