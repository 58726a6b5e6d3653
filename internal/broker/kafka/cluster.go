package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sync/errgroup"
)

// This file has Cluster and its cache of metadata: the brokers, the topics and their leaders.
// refresh.go lets concurrent callers share one metadata request.

// Partition is what the metadata says of one partition.
type Partition struct {
	ID int32
	// Leader is the broker id of the leader, -1 where there is none.
	Leader      int32
	LeaderEpoch int32
	Replicas    []int32
	InSync      []int32
}

// Topic is what the metadata says of one topic.
type Topic struct {
	Name string
	// ID is zero if the brokers report no topic IDs.
	ID         [16]byte
	Partitions []Partition
}

// Cluster is one client of a Kafka cluster: its metadata, and its connections by broker and purpose. It may be used by
// many goroutines.
type Cluster struct {
	opts  Options
	conns connections
	// name is the key of a remote cluster in Options.Remotes, and empty for the job's own.
	name string
	// remotes has a client for each entry of Options.Remotes.
	remotes map[string]*Cluster
	mu      struct {
		sync.Mutex
		id string
		// brokers has the address of each broker, by its ID.
		brokers map[int32]string
		// topics has the topics that callers want. A nil entry has been asked for but not loaded
		// yet.
		topics map[string]*Topic
		// refreshed is when the last metadata request ended. refreshing is the running one, or nil.
		refreshed  time.Time
		refreshing *refresh
	}
}

// refreshGap is the least time between two metadata requests, however many callers want one.
const refreshGap = 50 * time.Millisecond

// Open connects to the cluster and loads the metadata of topics from a bootstrap broker. If that
// fails, the error wraps a *ConnectError.
func Open(ctx context.Context, o Options, topics ...string) (*Cluster, error) {
	c, err := New(o)
	if err != nil {
		return nil, err
	}
	if err := c.Refresh(ctx, topics...); err != nil {
		c.Close()
		err = &ConnectError{err}
		if cause := context.Cause(ctx); cause != nil {
			err = fmt.Errorf("%w: %w", cause, err)
		}
		return nil, err
	}
	return c, nil
}

// New returns a cluster that connects at its first request.
func New(o Options) (*Cluster, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	c := &Cluster{opts: o}
	if err := c.conns.init(o); err != nil {
		return nil, err
	}
	c.mu.brokers, c.mu.topics = map[int32]string{}, map[string]*Topic{}
	return c, c.addRemotes()
}

// Close closes all connections. Requests under way fail.
func (c *Cluster) Close() {
	c.conns.close()
	for _, r := range c.remotes {
		r.Close()
	}
}

// Topic returns the metadata of a topic, asking for it where it is not known yet.
func (c *Cluster) Topic(ctx context.Context, name string) (*Topic, error) {
	if r, bare := c.Route(name); r != c {
		return r.remoteTopic(ctx, bare)
	}
	c.mu.Lock()
	t := c.mu.topics[name]
	c.mu.Unlock()
	if t != nil {
		return t, nil
	}
	if err := c.Look(ctx, name); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if t = c.mu.topics[name]; t == nil {
		return nil, &Error{Op: "look up topic " + name, Code: sarama.ErrUnknownTopicOrPartition}
	}
	return t, nil
}

// Exists reports whether the topic exists. If the brokers deny this client access to the topic, it
// returns their error.
func (c *Cluster) Exists(ctx context.Context, name string) (bool, error) {
	_, err := c.Topic(ctx, name)
	if errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
		return false, nil
	}
	return err == nil, err
}

// answersWithin is how long a question to all brokers waits for each.
const answersWithin = 3 * time.Second

// KnownToAll fails if any broker does not know the topic yet. Metadata about a new topic takes time
// to propagate. A broker that does not respond in time is ignored.
func (c *Cluster) KnownToAll(ctx context.Context, topic string) error {
	return c.checkAtEachBroker(ctx, topic, func(broker int32, found *sarama.TopicMetadata) error {
		if found.Err == sarama.ErrUnknownTopicOrPartition {
			return &Error{Op: fmt.Sprintf("look up topic %s at broker %d", topic, broker), Code: found.Err}
		}
		return nil
	})
}

// AwaitDeletion waits until no broker has a deleted topic. The controller confirms a deletion before
// the brokers learn of it. A new topic of the same name does not count.
func (c *Cluster) AwaitDeletion(ctx context.Context, topic *Topic) error {
	forgotten := func(broker int32, found *sarama.TopicMetadata) error {
		if found.Err == sarama.ErrNoError && found.Uuid == topic.ID {
			return fmt.Errorf("broker %d still has the topic", broker)
		}
		return nil
	}
	try := func() error { return c.checkAtEachBroker(ctx, topic.Name, forgotten) }
	return Repeat(ctx, "wait for the deletion", try, func(error) bool { return true })
}

// checkAtEachBroker calls check with the metadata of a topic from each broker that responds in time.
func (c *Cluster) checkAtEachBroker(
	ctx context.Context, topic string, check func(broker int32, found *sarama.TopicMetadata) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, answersWithin)
	defer cancel()
	var all errgroup.Group
	for _, id := range c.BrokerIDs() {
		all.Go(func() error {
			resp, err := onBroker(ctx, c, id, func(b *sarama.Broker) (*sarama.MetadataResponse, error) {
				return b.GetMetadata(&sarama.MetadataRequest{Version: 11, Topics: []string{topic}})
			})
			if err == nil && len(resp.Topics) == 1 {
				return check(id, resp.Topics[0])
			}
			return nil
		})
	}
	return all.Wait()
}

// Leader returns the address and epoch of the leader of a partition as last known; ErrNoLeader where there is none.
func (c *Cluster) Leader(topic string, partition int32) (addr string, epoch int32, err error) {
	if r, bare := c.Route(topic); r != c {
		addr, epoch, err = r.Leader(bare, partition)
		return addr, epoch, r.Attribute(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.mu.topics[topic]
	if t == nil || int(partition) >= len(t.Partitions) {
		return "", 0, fmt.Errorf("partition %s-%d: %w", topic, partition, ErrNoLeader)
	}
	p := t.Partitions[partition]
	addr, ok := c.mu.brokers[p.Leader]
	if !ok {
		return "", 0, fmt.Errorf("partition %s-%d: %w", topic, partition, ErrNoLeader)
	}
	return addr, p.LeaderEpoch, nil
}

// InSyncReplica returns the address of a broker if the broker is an in-sync replica of a partition.
func (c *Cluster) InSyncReplica(topic string, partition, broker int32) (addr string, ok bool) {
	if r, bare := c.Route(topic); r != c {
		return r.InSyncReplica(bare, partition, broker)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.mu.topics[topic]
	if t == nil || int(partition) >= len(t.Partitions) || !slices.Contains(t.Partitions[partition].InSync, broker) {
		return "", false
	}
	addr, ok = c.mu.brokers[broker]
	return addr, ok
}

// Rack returns the rack in which this client is configured to be, or "".
func (c *Cluster) Rack() string { return c.opts.Rack }

// ID returns the cluster ID, or "" if the brokers report none.
func (c *Cluster) ID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.id
}

// Brokers returns the addresses of all known brokers.
func (c *Cluster) Brokers() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Values(c.mu.brokers))
}

// Refresh reloads the metadata of all known topics and of the named ones. Concurrent calls share
// one request, and requests are rate-limited, so it is safe to call after any error. If topics are
// named, the errors of other topics are left out.
func (c *Cluster) Refresh(ctx context.Context, topics ...string) error {
	return c.askEach(ctx, refreshGap, topics)
}

// Look reloads the metadata of the topics at once. Unlike Refresh it has no rate limit, so it is
// for callers that do not poll.
func (c *Cluster) Look(ctx context.Context, topics ...string) error { return c.askEach(ctx, 0, topics) }

// load asks for the metadata of topics.
func (c *Cluster) load(ctx context.Context, topics []string) error {
	req := &sarama.MetadataRequest{Version: 11, Topics: topics}
	if len(req.Topics) == 0 { // the request would ask for all topics of the cluster
		return c.loadBrokers(ctx)
	}
	resp, err := AnyBroker(ctx, c, func(b *sarama.Broker) (*sarama.MetadataResponse, error) { return b.GetMetadata(req) })
	if err != nil {
		return err
	}
	return c.store(resp)
}

// loadBrokers asks for the brokers alone.
func (c *Cluster) loadBrokers(ctx context.Context) error {
	req := &sarama.DescribeClusterRequest{}
	resp, err := AnyBroker(ctx, c,
		func(b *sarama.Broker) (*sarama.DescribeClusterResponse, error) { return b.DescribeCluster(req) })
	if Unsupported(err) {
		return c.loadBrokersByMetadata(ctx)
	}
	if err != nil {
		return err
	}
	if resp.Err != sarama.ErrNoError {
		return &Error{Op: "look up the brokers", Code: resp.Err}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.id, c.mu.brokers = resp.ClusterID, map[int32]string{}
	for _, b := range resp.Brokers {
		c.mu.brokers[b.BrokerID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	return nil
}

// loadBrokersByMetadata serves brokers without DescribeCluster. sarama encodes an empty topic list
// as "all topics", so the request names one topic. The response lists the brokers even if that
// topic is missing or denied.
func (c *Cluster) loadBrokersByMetadata(ctx context.Context) error {
	req := &sarama.MetadataRequest{Version: 11, Topics: []string{"__consumer_offsets"}}
	resp, err := AnyBroker(ctx, c, func(b *sarama.Broker) (*sarama.MetadataResponse, error) { return b.GetMetadata(req) })
	if err != nil {
		return err
	}
	resp.Topics = nil
	return c.store(resp)
}

// store replaces the known brokers with those of a response, and updates the wanted topics. A topic
// with an error is removed, so that later refreshes leave it out until a caller names it again. The
// errors of such topics are returned as a perTopicError.
func (c *Cluster) store(r *sarama.MetadataResponse) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.brokers = map[int32]string{}
	if r.ClusterID != nil {
		c.mu.id = *r.ClusterID
	}
	for _, b := range r.Brokers {
		c.mu.brokers[b.ID()] = b.Addr()
	}
	errs := perTopicError{}
	for _, t := range r.Topics {
		known, wanted := c.mu.topics[t.Name]
		if !wanted {
			continue
		}
		code := t.Err
		if code == sarama.ErrNoError && len(t.Partitions) == 0 {
			code = sarama.ErrLeaderNotAvailable // just created
		}
		if code != sarama.ErrNoError {
			delete(c.mu.topics, t.Name)
			errs[t.Name] = &Error{Op: "look up topic " + t.Name, Code: code}
			continue
		}
		if r.Version < metadataLeaderEpochs {
			for _, p := range t.Partitions {
				p.LeaderEpoch = -1 // sarama leaves 0, which is a valid epoch
			}
		}
		c.mu.topics[t.Name] = topicOf(t, known)
	}
	if len(errs) == 0 {
		return nil
	}
	return errs
}

// topicOf converts the metadata of a topic. A broker's metadata may be stale, so a partition keeps
// its entry from known if the response lacks it or has an older leader epoch.
func topicOf(t *sarama.TopicMetadata, known *Topic) *Topic {
	topic := &Topic{Name: t.Name, ID: t.Uuid, Partitions: make([]Partition, len(t.Partitions))}
	for i := range topic.Partitions {
		topic.Partitions[i] = Partition{ID: int32(i), Leader: -1, LeaderEpoch: -1}
	}
	for _, p := range t.Partitions {
		if int(p.ID) < len(topic.Partitions) {
			topic.Partitions[p.ID] = Partition{p.ID, p.Leader, p.LeaderEpoch, p.Replicas, p.Isr}
		}
	}
	if known == nil {
		return topic
	}
	if topic.ID == [16]byte{} {
		// Without an ID, a lower epoch may belong to a recreated topic, so the partitions of the
		// response are taken as they are. The known ID is kept, because during a rolling upgrade
		// only some brokers report it.
		topic.ID = known.ID
		return topic
	}
	if known.ID != topic.ID {
		return topic
	}
	for i, old := range known.Partitions {
		if i == len(topic.Partitions) {
			topic.Partitions = append(topic.Partitions, old)
		} else if old.LeaderEpoch > topic.Partitions[i].LeaderEpoch {
			topic.Partitions[i] = old
		}
	}
	return topic
}
