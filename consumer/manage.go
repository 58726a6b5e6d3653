package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/record"
)

// Each Kafka cluster with sources has a manager goroutine. It gives every partition to the fetcher
// of its broker, does so again after a leader change, and looks for added partitions and recreated
// topics.

// Run reads until ctx ends or an error ends the attempt. It is called once.
func (c *Consumer) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		select {
		case err := <-c.failure:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
	for _, at := range c.sites {
		g.Go(func() error { return c.manage(ctx, g, at) })
	}
	g.Go(func() error { return c.findTableEnds(ctx) })
	// With a rack, partitions may be fetched from followers, which do not know the true end of a log.
	if c.cluster.Rack() != "" {
		g.Go(func() error { return c.pollLeaders(ctx) })
	}
	return g.Wait()
}

// fail ends Run. Any goroutine may call it.
func (c *Consumer) fail(err error) {
	select {
	case c.failure <- err:
	default: // the first one is enough
	}
}

// unheldPause is the retry interval for a partition without a leader.
const unheldPause = 100 * time.Millisecond

// manage gives the partitions of one cluster to fetchers and looks for new ones.
func (c *Consumer) manage(ctx context.Context, g *errgroup.Group, at *site) error {
	discovery := time.NewTicker(c.opts.Discovery)
	defer discovery.Stop()
	for {
		// Look again soon if a partition has no leader to fetch from or to ask for its start, or if
		// the brokers have stopped responding.
		again := c.assign(ctx, g, at) || at.unstarted || !at.unheardSince.IsZero()
		var retry <-chan time.Time
		if again {
			retry = time.After(unheldPause)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-retry:
		case <-at.lost:
		case <-discovery.C:
		}
		if err := c.refresh(ctx, at); err != nil {
			return err
		}
	}
}

// assign gives each partition without a holder to the fetcher of its leader or read replica. It
// reports whether any partition is still without a holder, because its leader is unknown.
func (c *Consumer) assign(ctx context.Context, g *errgroup.Group, at *site) (remain bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	held := map[*partition]bool{}
	for _, f := range c.mu.fetchers {
		for _, p := range f.holding() {
			held[p] = true
		}
	}
	for _, p := range c.mu.parts {
		if c.siteOf(p.topic) != at {
			continue
		}
		addr, epoch, err := c.cluster.Leader(p.topic, p.at.Partition)
		if held[p] {
			// Make the holder give the partition up if the leader epoch has changed, or if it
			// fetches from a follower that has left the in-sync replicas. The holder cannot always
			// notice that itself: a leader that is cut off from the cluster does not know that it
			// was replaced, and keeps returning empty responses.
			p.deposed.Store(err == nil && epoch != p.leaderEpoch || c.followerOutOfSync(p))
			continue
		}
		if err != nil {
			p.noteFailure(err)
			remain = true
			continue
		}
		addr = c.route(p, addr, epoch)
		key := at.cluster.Name() + "/" + addr
		f := c.mu.fetchers[key]
		if f == nil {
			f = newFetcher(c, addr)
			f.cluster, f.lost, c.mu.fetchers[key] = at.cluster, at.lost, f
			g.Go(func() error { return f.run(ctx) })
		}
		p.leaderEpoch = epoch
		p.deposed.Store(false)
		f.give(p)
	}
	return remain
}

// refresh looks at the metadata again: for leaders, for new partitions, and whether topics are still the same.
func (c *Consumer) refresh(ctx context.Context, at *site) error {
	if err := c.cluster.Refresh(ctx, at.topics...); err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if kafka.Permanent(err) || errors.Is(err, sarama.ErrTopicAuthorizationFailed) {
			return fmt.Errorf("metadata of the sources: %w", err)
		}
		// An error code is a response too, so a broker is reachable.
		if answer := (*kafka.Error)(nil); errors.As(err, &answer) {
			at.unheardSince = time.Time{}
		}
		at.noMetadata.Warn(c.opts.Logger, "cannot load the metadata of the sources, trying again", "error", err)
		if errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
			return c.findMissing(ctx, at)
		}
		return c.unheard(at, err)
	}
	at.noMetadata.Over(c.opts.Logger, "the metadata of the sources is available again")
	clear(at.missingSince)
	at.unstarted, at.unheardSince = false, time.Time{}
	at.outage.Store(nil)
	for _, i := range at.sources {
		if err := c.discover(ctx, i, c.opts.Sources[i]); err != nil {
			return err
		}
	}
	return nil
}

// unheard handles err, the failure of a metadata request. It returns an error if no broker of the
// job's own cluster has responded for Options.UnheardAfter, where 0 means no limit. Only failures of
// a connection to a broker count (kafka.OfBroker).
//
// For a remote cluster it only records the outage. Ending the attempt would stop the other sources
// too, and no new attempt could start while that cluster is down.
func (c *Consumer) unheard(at *site, err error) error {
	switch limit := c.opts.UnheardAfter; {
	case at.cluster != c.cluster:
		at.outage.Store(&err)
	case limit == 0 || !kafka.OfBroker(err):
	case at.unheardSince.IsZero():
		at.unheardSince = time.Now()
	case time.Since(at.unheardSince) > limit:
		return fmt.Errorf("no broker has answered for %v: %w", duration.Format(limit), err)
	}
	return nil
}

// discover starts to read the partitions that were added to a source. It fails if the topic was
// recreated, or is now in another cluster.
func (c *Consumer) discover(ctx context.Context, source int32, s Source) error {
	topic, err := c.cluster.Topic(ctx, s.Topic)
	if err != nil {
		return fmt.Errorf("source %s: %w", s.Name, err)
	}
	at := c.siteOf(s.Topic)
	if err := at.sameCluster(s, at.id, record.Position{}); err != nil {
		return err
	}
	if id := record.TopicID(topic.ID); id.Replaces(c.ids[source]) {
		return &RecreatedError{Source: s.Name, Topic: s.Topic, Partition: -1, Old: c.ids[source], New: id}
	}
	var added []int32
	c.mu.Lock()
	for p := range int32(len(topic.Partitions)) {
		if c.mu.byAt[record.SourcePartition{Source: source, Partition: p}] == nil && c.reads(source, p) {
			added = append(added, p)
		}
	}
	c.mu.Unlock()
	added = c.led(s, added) // keep those with a leader; the manager retries the others
	if len(added) == 0 {
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	starts, err := c.starts(asking, s, added, kafka.Earliest)
	// Only askTimeout has expired, and the consumer is still running. The next refresh asks again.
	if err != nil && asking.Err() != nil && ctx.Err() == nil {
		c.noLeader.Warn(c.opts.Logger, "new partitions have no leader yet, trying again", "source", s.Name,
			"topic", s.Topic, "partitions", added)
		return nil
	}
	if err != nil {
		return fmt.Errorf("source %s: new partitions: %w", s.Name, err)
	}
	for _, p := range added {
		c.opts.Logger.Info("a partition was added", "source", s.Name, "topic", s.Topic, "partition", p, "offset", starts[p])
		part := c.add(source, record.Position{
			Source: s.Name, Topic: s.Topic, TopicID: c.ids[source], ClusterID: at.id, Partition: p,
			Offset: starts[p], LeaderEpoch: -1,
		})
		part.first = true // it starts at its earliest offset, and nothing is fetched yet
		// Push an empty fetch, so that the subtask learns of the partition and includes it in its
		// checkpoints even before it has records.
		part.push(&fetched{partition: part})
	}
	return nil
}

// giveUp tells the manager that partitions are without a holder.
func (f *fetcher) giveUp() { signal(f.lost) }

// signal wakes the reader of a channel with a capacity of one. It never blocks.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// kickAll wakes the fetchers: a lane has room again.
func (c *Consumer) kickAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.mu.fetchers {
		f.kick()
	}
}
