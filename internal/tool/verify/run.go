package verify

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/IBM/sarama"
)

// Plan is a whole check: views are fed for a while, and the job's output is followed until nothing is missing.
type Plan struct {
	Brokers []string
	Config  *sarama.Config
	Topics  Topics
	// Workload is fed at Rate a second (0: as fast as possible) for Duration or until Count views
	// are sent, whichever comes first; 0 stands for no bound. With neither bound nothing is fed:
	// the input is there already.
	Workload Workload
	Rate     int
	Duration time.Duration
	Count    int
	// EndOfInput ends the feeding early when it is closed. It may be nil.
	EndOfInput <-chan struct{}
	// Unaligned allows the effects of one view to commit in different transactions, see Verifier.
	Unaligned bool
	// Drain bounds the time from the last view to its last effect.
	Drain time.Duration
	// Restart, unless it is 0, makes the readers of the output pause and reconnect from time to
	// time. It is the average time for which they read between two pauses.
	Restart time.Duration
	// OnPoll is told of the progress; it may be nil.
	OnPoll func(Progress)
}

// Run carries out the plan. Even with an error, the verdict tells which effects were missing at
// that point.
func Run(ctx context.Context, p Plan) (Verdict, error) {
	c, err := NewChecker(p.Brokers, p.Config, p.Topics)
	if err != nil {
		return Verdict{}, err
	}
	c.OnPoll = p.OnPoll
	if p.Unaligned {
		c.Unaligned()
	}
	v, err := p.check(ctx, c)
	return v, errors.Join(err, c.Close())
}

// check feeds the input while c follows the output. It then waits up to p.Drain for the effects
// that are still missing.
func (p Plan) check(ctx context.Context, c *Checker) (Verdict, error) {
	following, stop := context.WithCancel(ctx)
	defer stop()
	fed := make(chan error, 1)
	go func() {
		defer stop()
		fed <- p.feed(ctx)
	}()
	followed := p.follow(following, c)
	if err := errors.Join(<-fed, followed); err != nil {
		return c.Verdict(), err
	}
	draining, cancel := context.WithTimeout(ctx, p.Drain)
	defer cancel()
	return c.Drain(draining)
}

// feed writes the workload until p.Duration, p.Count or p.EndOfInput ends it.
func (p Plan) feed(ctx context.Context) error {
	if p.Duration == 0 && p.Count == 0 {
		return nil
	}
	ctx, end := context.WithCancel(ctx)
	defer end()
	go func(done <-chan struct{}) {
		select {
		case <-p.EndOfInput:
			end()
		case <-done:
		}
	}(ctx.Done())
	if p.Duration > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.Duration)
		defer cancel()
	}
	f, err := NewFeeder(p.Brokers, p.Config, p.Topics.Input)
	if err != nil {
		return err
	}
	return f.Feed(ctx, NewGenerator(p.Workload), p.Rate, p.Count)
}

// follow polls until ctx ends. With p.Restart, it pauses and reconnects at random times, as a
// consumer does that is restarted.
func (p Plan) follow(ctx context.Context, c *Checker) error {
	if p.Restart == 0 {
		return c.Follow(ctx)
	}
	random := rand.New(rand.NewPCG(p.Workload.Seed, 0x7461696c))
	for ctx.Err() == nil {
		stretch, cancel := context.WithTimeout(ctx, p.Restart/2+time.Duration(random.Int64N(int64(p.Restart))))
		err := c.Follow(stretch)
		cancel()
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(random.Int64N(int64(p.Restart)))):
		}
		_ = c.Reconnect() // if the brokers are down, the old connections stay and recover later
	}
	return nil
}

// CreateTopics creates topics with the given partition counts, and leaves existing ones unchanged.
// A count of 0 creates a compacted topic with one partition, for a ledger. replication is capped at
// the number of brokers.
func CreateTopics(brokers []string, conf *sarama.Config, replication int16, partitions map[string]int32) error {
	admin, err := sarama.NewClusterAdmin(brokers, conf)
	if err != nil {
		return fmt.Errorf("connecting to %v: %w", brokers, err)
	}
	nodes, _, err := admin.DescribeCluster()
	if err != nil {
		return errors.Join(fmt.Errorf("describing the cluster: %w", err), admin.Close())
	}
	replication = min(replication, int16(len(nodes)))
	for name, n := range partitions {
		detail := &sarama.TopicDetail{NumPartitions: n, ReplicationFactor: replication}
		if compact := "compact"; n == 0 {
			detail.NumPartitions, detail.ConfigEntries = 1, map[string]*string{"cleanup.policy": &compact}
		}
		e := admin.CreateTopic(name, detail, false)
		if e != nil && !errors.Is(e, sarama.ErrTopicAlreadyExists) {
			err = errors.Join(err, fmt.Errorf("creating topic %s: %w", name, e))
		}
	}
	return errors.Join(err, admin.Close())
}

// DeleteTopics deletes topics that CreateTopics made.
func DeleteTopics(brokers []string, conf *sarama.Config, names ...string) error {
	admin, err := sarama.NewClusterAdmin(brokers, conf)
	if err != nil {
		return fmt.Errorf("connecting to %v: %w", brokers, err)
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		if e := admin.DeleteTopic(name); e != nil && !errors.Is(e, sarama.ErrUnknownTopicOrPartition) {
			err = errors.Join(err, fmt.Errorf("deleting topic %s: %w", name, e))
		}
	}
	return errors.Join(err, admin.Close())
}

// Empty returns an error if the topic has records. Call it before feeding: views of an earlier run
// have the same sequence numbers as the new ones, which would then count as repeated.
func Empty(brokers []string, conf *sarama.Config, topic string) error {
	client, err := sarama.NewClient(brokers, conf)
	if err != nil {
		return fmt.Errorf("connecting to %v: %w", brokers, err)
	}
	partitions, err := client.Partitions(topic)
	for _, p := range partitions {
		first, e := client.GetOffset(topic, p, sarama.OffsetOldest)
		end, e2 := client.GetOffset(topic, p, sarama.OffsetNewest)
		err = errors.Join(err, e, e2)
		if err == nil && end > first {
			err = fmt.Errorf("topic %s has records of an earlier run: begin with new topics, "+
				"or judge what is there without feeding more", topic)
		}
	}
	return errors.Join(err, client.Close())
}
