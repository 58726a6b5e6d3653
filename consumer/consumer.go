package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/fetchwait"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
)

// Consumer reads the sources of one instance.
type Consumer struct {
	cluster *kafka.Cluster
	opts    Options
	lanes   []*Lane
	// ids are the topic ids that the positions belong to, by source.
	ids []record.TopicID
	// shared are the topics that several sources read.
	shared map[string]bool
	mu     struct {
		sync.Mutex
		// parts has the partitions that this instance reads, and byAt is their index.
		parts []*partition
		byAt  map[record.SourcePartition]*partition
		// fetchers is keyed by the name of the cluster, a slash and the address of the broker.
		fetchers map[string]*fetcher
	}
	// errors counts the failed fetches; see Errors.
	errors errorCounts
	// sites are the clusters that the sources are in. The map is constant after New.
	sites map[*kafka.Cluster]*site
	// failure receives the error that ends Run.
	failure chan error
	// noLeader and outOfRange rate-limit recurring warnings of the manager and the fetchers.
	noLeader, outOfRange seldom.Log
	// noFollower reports partitions that return from a follower to the leader.
	noFollower seldom.Log
	// noLeaderEnd reports failures of askLeaders.
	noLeaderEnd seldom.Log
	// tables is the state of the requests for the end offsets of lookup tables; see table_ends.go.
	tables tableEnds
	// barrier is when the next barrier is due, or nil before ExpectBarrier.
	barrier atomic.Pointer[time.Time]
}

// partition is one partition of one source.
type partition struct {
	// polledFrom is the producer of the last polled record. It belongs to the goroutine of the lane.
	polledFrom wire.Producer
	// held has the fetches of a stream that wait for the tables of its lookups; see hold.go. It
	// belongs to the goroutine of the lane.
	held heldFetches
	// distrustedUntil is the time, in Unix milliseconds, until which no timestamp of the partition
	// is trusted; see dating.go. It belongs to the goroutine of the lane.
	distrustedUntil int64
	// goal is the offset up to which a table must be read before the waiting records of a stream
	// are looked up in it; see table_ends.go.
	goal atomic.Int64

	at     record.SourcePartition
	topic  string
	source string
	lane   *Lane
	// start is the position at which this attempt began to read the partition.
	start record.Position
	bound bound
	// skipped has the offsets of the records that the job must not process; see Options.Skipped.
	skipped []int64
	// progress and flow are shared between the holder and the subtask.
	progress progress
	flow     flow
	// ends tells how old the unread records can be; see marks.go.
	ends pastEnds
	// The holder, a fetcher, owns the following; nobody else touches them while it holds the
	// partition. next is the offset to fetch, epoch is the leader epoch of the record before it,
	// and maxBytes is the partition's limit in the next fetch.
	next     int64
	epoch    int32
	maxBytes int32
	// largestBatch is the size of the largest record batch since the last call of fitLimits.
	largestBatch int
	// filter leaves out transaction markers and the batches of aborted transactions.
	filter wire.CommittedFilter
	// wait lengthens the fetches that read from tiered storage.
	wait fetchwait.Partition
	// readable is the end of the readable records when a fetch last reached it.
	readable leaderEnd
	// rest is fetched data that stays compressed until the lane has capacity.
	rest []byte
	// served is when a fetch last returned data for the partition, and asked is when it was last
	// requested.
	served, asked time.Time
	// leaderEpoch is what the metadata said when the partition was given to its holder.
	leaderEpoch int32
	// first is true if the partition starts at its earliest offset, and no fetch has yet returned
	// records or reached its end.
	first bool
	// hasRead is true once a fetch has returned records or reached the end, wherever the partition starts.
	hasRead bool
	// deposed is true if the metadata shows a leader change since the holder got the partition, or
	// if the follower that serves it is out of sync.
	deposed atomic.Bool
	// proved is the last leader epoch whose log has passed the truncation check; see prove.
	proved int32
	// replica says whether the partition is read from a follower.
	replica readReplica
	// undecodable counts the answers in a row whose first record batch could not be decoded.
	undecodable int
	stats       partitionStats
}

// partitionStats holds the values of a partition that any goroutine may read.
type partitionStats struct {
	// These are the fields of the same names in PartitionStatus.
	records, bytes, fetched, highWatermark, lastStable atomic.Int64
	// polled is the offset after the last batch that the subtask has taken.
	polled atomic.Int64
	// stall is why the partition yields no records, or nil; see stall.go.
	stall atomic.Pointer[Stall]
	// due is when the wait of the current fetch ends. It is nil between fetches.
	due atomic.Pointer[time.Time]
}

// New returns a consumer, and finds out where each partition starts. If a stored position does not
// belong to the topic that its source reads now, New fails with a *RecreatedError, *RenamedError or
// *RenamedSourceError. If Source.AcceptLoss agrees, it discards that position instead.
func New(ctx context.Context, cluster *kafka.Cluster, o Options) (*Consumer, error) {
	o.setDefaults()
	c := &Consumer{cluster: cluster, opts: o, failure: make(chan error, 1)}
	c.mu.byAt, c.mu.fetchers = map[record.SourcePartition]*partition{}, map[string]*fetcher{}
	c.tables.wake = make(chan struct{}, 1)
	c.shared = twice(o.topics())
	for i := range o.Subtasks {
		l := &Lane{consumer: c, subtask: i, limit: int64(o.Prefetch)}
		c.lanes = append(c.lanes, l)
	}
	if err := cluster.Look(ctx, o.topics()...); err != nil {
		return nil, err
	}
	c.findSites()
	if err := Renamed(o.Sources, o.Positions); err != nil {
		return nil, err
	}
	c.leaveBehind() // warns of the positions of removed sources
	for i := range o.Sources {
		if err := c.addSource(ctx, int32(i)); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// twice returns the set of names that occur more than once.
func twice(names []string) map[string]bool {
	seen, again := map[string]bool{}, map[string]bool{}
	for _, n := range names {
		if seen[n] {
			again[n] = true
		}
		seen[n] = true
	}
	return again
}

// Lane returns the queue of one subtask.
func (c *Consumer) Lane(subtask int) *Lane { return c.lanes[subtask] }

// Positions returns where each partition of the given subtask starts.
func (c *Consumer) Positions(subtask int) map[record.SourcePartition]record.Position {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := map[record.SourcePartition]record.Position{}
	for _, p := range c.mu.parts {
		if p.lane.subtask == subtask {
			m[p.at] = p.start
		}
	}
	return m
}

func (c *Consumer) position(at record.SourcePartition) record.Position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.byAt[at].start
}

// addSource adds the partitions of a source that this consumer reads. Each starts at its restored
// position, or else at an offset that the brokers are asked for.
func (c *Consumer) addSource(ctx context.Context, source int32) error {
	s := c.opts.Sources[source]
	topic, err := c.cluster.Topic(ctx, s.Topic)
	if err != nil {
		return fmt.Errorf("source %s: %w", s.Name, err)
	}
	c.ids = append(c.ids, record.TopicID(topic.ID))
	restored, at, err := c.restored(s, record.TopicID(topic.ID), len(topic.Partitions))
	if err != nil {
		return err
	}
	var missing []int32
	for p := range topic.Partitions {
		if _, have := restored[int32(p)]; !have && c.reads(source, int32(p)) {
			missing = append(missing, int32(p))
		}
	}
	// A partition that starts at its earliest offset misses no record by starting later. So if it has
	// no leader now, it is left to the manager, and does not hold up the start.
	if at == StartEarliest {
		missing = c.led(s, missing)
	}
	starts, err := c.starts(ctx, s, missing, at)
	if err != nil {
		return fmt.Errorf("source %s: %w", s.Name, err)
	}
	marks := c.opts.Marks
	if len(restored) == 0 { // they may belong to a topic that was deleted
		marks = nil
	}
	for p := range int32(len(topic.Partitions)) {
		if !c.reads(source, p) {
			continue
		}
		if pos, have := restored[p]; have {
			c.add(source, pos).restoreMark(marks)
		} else if start, found := starts[p]; found {
			pos := record.Position{
				Source: s.Name, Topic: s.Topic, TopicID: record.TopicID(topic.ID), Partition: p, Offset: start, LeaderEpoch: -1,
			}
			pos.ClusterID = c.siteOf(s.Topic).id
			added := c.add(source, pos)
			added.first = at == StartEarliest
			added.restoreMark(marks)
		}
	}
	return nil
}

// led returns the partitions that have a leader. The manager retries the others.
func (c *Consumer) led(s Source, partitions []int32) (led []int32) {
	var none []int32
	for _, p := range partitions {
		if _, _, err := c.cluster.Leader(s.Topic, p); err != nil {
			none = append(none, p)
		} else {
			led = append(led, p)
		}
	}
	if len(none) > 0 {
		c.siteOf(s.Topic).unstarted = true
		c.noLeader.Warn(c.opts.Logger, "new partitions have no leader yet, trying again", "source", s.Name,
			"topic", s.Topic, "partitions", none)
	}
	return led
}

// reads says whether a partition is this consumer's.
func (c *Consumer) reads(source, partition int32) bool {
	return c.opts.Owner(source, partition) != Elsewhere
}

// starts asks for the first offset to read of each partition given.
func (c *Consumer) starts(ctx context.Context, s Source, partitions []int32, at int64) (map[int32]int64, error) {
	var tps []kafka.TopicPartition
	for _, p := range partitions {
		tps = append(tps, kafka.TopicPartition{Topic: s.Topic, Partition: p})
	}
	got, err := c.cluster.StartOffsets(ctx, tps, at)
	offsets := map[int32]int64{}
	for tp, o := range got {
		offsets[tp.Partition] = o
	}
	return offsets, err
}

// add creates a partition that begins at start, in the lane of the subtask that owns it.
func (c *Consumer) add(source int32, start record.Position) *partition {
	at := record.SourcePartition{Source: source, Partition: start.Partition}
	p := &partition{
		at: at, topic: start.Topic, source: start.Source, start: start, next: start.Offset, epoch: start.LeaderEpoch,
		proved: unproved,
		lane:   c.lanes[c.opts.Owner(source, start.Partition)], maxBytes: c.opts.FetchBytes,
	}
	p.bound = c.boundOf(at)
	p.progress.sight.Wait = c.longestDelay()
	if c.opts.Skipped != nil {
		p.skipped = c.opts.Skipped(start)
	}
	p.stats.fetched.Store(start.Offset)
	p.stats.polled.Store(start.Offset)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.parts, c.mu.byAt[at] = append(c.mu.parts, p), p
	p.lane.added.Add(1)
	return p
}

// PartitionStatus is a snapshot of the progress of one partition.
type PartitionStatus struct {
	Source, Topic string
	Partition     int32
	// Fetched is the offset up to which records were fetched. LastStable and HighWatermark are from
	// the last fetch response. If the partition has a fixed end in Options.Ends, HighWatermark is
	// that end instead.
	Fetched, LastStable, HighWatermark int64
	// Records counts the records passed to the subtask since the start. Bytes counts the bytes
	// decoded for them.
	Records, Bytes int64
	// Stall is why the partition yields no records, or the zero value.
	Stall Stall
	// Overdue is true while the response to a fetch is late.
	Overdue bool
}

// Status returns the status of all partitions. Any goroutine may call it.
func (c *Consumer) Status() []PartitionStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]PartitionStatus, 0, len(c.mu.parts))
	for _, p := range c.mu.parts {
		all = append(all, PartitionStatus{
			Source: p.source, Topic: p.topic, Partition: p.at.Partition, Fetched: p.stats.fetched.Load(),
			LastStable: p.stats.lastStable.Load(), HighWatermark: p.bound.endOr(p.stats.highWatermark.Load()),
			Records: p.stats.records.Load(), Bytes: p.stats.bytes.Load(), Stall: p.stall(), Overdue: p.isOverdue(),
		})
	}
	return all
}

// errorCounts counts failed fetches by what they failed with.
type errorCounts struct {
	mu struct {
		sync.Mutex
		byCause map[string]int64
	}
}

func (e *errorCounts) count(err error) { e.add(kafka.CodeOf(err)) }

func (e *errorCounts) add(cause string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.mu.byCause == nil {
		e.mu.byCause = map[string]int64{}
	}
	e.mu.byCause[cause]++
}

// Errors counts the failed fetches since the start by Kafka's error code in decimal, "connection",
// or "damaged" for record batches that could not be decoded. Any goroutine may call it.
func (c *Consumer) Errors() map[string]int64 {
	c.errors.mu.Lock()
	defer c.errors.mu.Unlock()
	return maps.Clone(c.errors.mu.byCause)
}

// askTimeout limits broker requests that keep a fetcher or the manager from serving other
// partitions.
const askTimeout = 10 * time.Second

// gap handles OFFSET_OUT_OF_RANGE. Either the topic was recreated or records were deleted. If the
// log does contain the offset, as may happen just after a leader change, the fetch is retried.
//
// The class tells the fetcher what to do: fetch again (Retry), give the partition up (Refresh), or
// end the consumer with the error (Stop).
func (c *Consumer) gap(ctx context.Context, p *partition) (kafka.Class, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if err := c.sameTopic(ctx, p); errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
		return kafka.Refresh, err // the broker has seen the topic's deletion but not yet its recreation
	} else if err != nil {
		return kafka.Stop, err
	}
	tp := kafka.TopicPartition{Topic: p.topic, Partition: p.at.Partition}
	extents, err := c.cluster.Extents(ctx, []kafka.TopicPartition{tp})
	if err != nil {
		return kafka.Stop, fmt.Errorf("offset %d of %v is out of range; asking for the range: %w", p.next, tp, err)
	}
	log := extents[tp]
	// The log claims to have the offset. Besides a leader change, missing segments in tiered storage
	// can cause that.
	if log.First <= p.next && p.next <= log.End {
		c.outOfRange.Warn(c.opts.Logger, "a broker does not find an offset that its log has, trying again; "+
			"its own log may say why", "partition", tp.String(),
			"offset", p.next, "first", log.First, "end", log.End)
		return kafka.Retry, nil
	}
	gap := &GapError{
		Source: p.source, Topic: p.topic, Partition: p.at.Partition, Wanted: p.next, First: log.First, End: log.End,
	}
	if p.first && p.next < log.First { // retention ran before the first fetch: use the new log start offset
		c.opts.Logger.Info("retention deleted the oldest records of a partition before they were read for the "+
			"first time", "partition", tp.String(), "from", p.next, "first", log.First)
		p.next = log.First
		p.push(&fetched{partition: p})
		return kafka.Retry, nil
	}
	err = c.skip(p, gap)
	if errors.Is(err, gap) {
		err = c.withOtherGaps(ctx, gap)
	}
	if err != nil {
		return kafka.Stop, err
	}
	return kafka.Retry, nil
}

// sameTopic refreshes the metadata, and returns a *RecreatedError if the topic of p has another ID
// than the one that its position belongs to.
func (c *Consumer) sameTopic(ctx context.Context, p *partition) error {
	if err := c.cluster.Refresh(ctx, p.topic); err != nil {
		return fmt.Errorf("offset %d of %s-%d is out of range; looking for the topic: %w",
			p.next, p.topic, p.at.Partition, err)
	}
	topic, err := c.cluster.Topic(ctx, p.topic)
	if err != nil {
		return err
	}
	if id := record.TopicID(topic.ID); id.Replaces(p.start.TopicID) {
		return &RecreatedError{Source: p.source, Topic: p.topic, Partition: -1, Old: p.start.TopicID, New: id}
	}
	return nil
}

// TopicID returns the ID of the topic of a source, or zero if the brokers report none.
func (c *Consumer) TopicID(source int) record.TopicID { return c.ids[source] }
