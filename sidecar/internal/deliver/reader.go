package deliver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/decode"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

const (
	// minPrefetch is the least share of kafka.prefetch that a partition gets, in bytes.
	minPrefetch = 64 << 10
	// fetchWait is how long a broker may wait for new records before it responds to a fetch.
	// pausedWait replaces it while a lane is full.
	fetchWait, pausedWait = 500 * time.Millisecond, 50 * time.Millisecond
	// lagPoll is the time between two requests for the end offsets, while a partition is behind.
	lagPoll = time.Second
	// minRetry and maxRetry bound the pause after a failure.
	minRetry, maxRetry = 100 * time.Millisecond, 10 * time.Second
)

// target is the destination of a sink, with the facts that a reader needs about it.
type target struct {
	destination.Target
	to destination.Destination
	// calls is nil unless the destination is a service.
	calls *service.Stats
	// acknowledged tells the Group that a cursor has moved. It is nil unless checkpoints store the
	// cursors.
	acknowledged chan<- struct{}
	// covering returns the checkpoint that has committed the fetched records, or a later one, for
	// destination.Batch.Checkpoint. It is nil if the job does not use transactions.
	covering func() record.CheckpointID
	// table is nil unless the destination gets whole checkpoints.
	table *table
}

// reader delivers those partitions of one sink's topic that belong to this instance.
type reader struct {
	target
	settings   *settings.Settings
	sink       *topology.SinkNode
	logger     *slog.Logger
	partitions []*partition
	schemas    decode.Schemas
	// catalog is the checkpoint store, or nil. It stores the history of each partition, which tells
	// whether the destination lacks records; see loss_notes.go.
	catalog *checkpoint.Catalog
	// historiesLoaded is true once loadHistories has succeeded. It belongs to the goroutine of run.
	historiesLoaded bool
	// lost is set by Group.OnLoss, and may be nil.
	lost func(source string, cause error)
	// flushing is set by Group.Flush.
	flushing atomic.Bool
	// compacted is true while the topic is compacted, although the destination needs every record.
	compacted atomic.Bool
	// keepsTombstones is true while the topic of a keyed destination is known not to be compacted.
	// Compaction then cannot have removed a tombstone, so checkMovedKeys has nothing to check.
	keepsTombstones atomic.Bool
	// retention is nil unless the topic of a keyed destination is known to be compacted. It is then
	// how long the topic keeps its tombstones.
	retention atomic.Pointer[time.Duration]
	// width is the number of the topic's partitions that all instances together deliver. It is set
	// only for a destination that stores its own cursors.
	width int
	// problem is why reading cannot start or continue, or nil.
	problem atomic.Pointer[problem]
	// unreadable and failing limit the rate of two warnings: that reading cannot start or continue,
	// and that a write to the destination fails.
	unreadable, failing seldom.Log
}

func newReader(s *settings.Settings, sink *topology.SinkNode, t target) *reader {
	return &reader{
		target: t, settings: s, sink: sink, logger: s.Logger.With("sink", sink.Name),
		schemas: decode.SchemasOf(sink.SchemaWriters()),
	}
}

// active returns the partitions that are not halted.
func (r *reader) active() []*partition {
	return slices.DeleteFunc(slices.Clone(r.partitions), func(p *partition) bool { return p.halted })
}

// partition returns the partition with a number, which must belong to r.
func (r *reader) partition(number int32) *partition {
	return r.partitions[slices.IndexFunc(r.partitions, func(p *partition) bool { return p.number == number })]
}

func (r *reader) add(cursor record.Position) *partition {
	p := newPartition(r, cursor)
	r.partitions = append(r.partitions, p)
	return p
}

func (r *reader) topicPartitions() (all []kafka.TopicPartition) {
	for _, p := range r.partitions {
		all = append(all, kafka.TopicPartition{Topic: r.sink.Topic, Partition: p.number})
	}
	return all
}

// prefetch returns the bytes that one partition may fetch ahead.
func (r *reader) prefetch() int {
	return max(r.settings.Buffers.Prefetch/len(r.partitions), minPrefetch)
}

// run delivers until ctx ends, and reads again after each failure. It then waits for the requests
// to the destination that are in flight. They use the context calls, so the end of ctx does not
// cancel them.
func (r *reader) run(ctx, calls context.Context) {
	defer r.to.Close()
	delay := backoff.Delay{Min: minRetry, Max: maxRetry, Jitter: true}
	for {
		began := time.Now()
		err := r.read(ctx, calls)
		if ctx.Err() != nil {
			return
		}
		if r.halt(err) {
			continue
		}
		if errors.As(err, new(*destination.UnusableError)) {
			r.problem.Store(r.problem.Load().followedBy(err, ""))
			r.logger.Error(r.Key+" has halted until the job restarts", "topic", r.sink.Topic, "error", err)
			<-ctx.Done()
			return
		}
		// A failure after a long period of reading begins a new series of retries.
		if time.Since(began) > maxRetry {
			delay.Reset()
		}
		if errors.Is(err, destination.ErrMoved) {
			r.logger.Info(r.Key+" continues at the stored offsets", "topic", r.sink.Topic, "because", err)
			delay.Reset()
		} else {
			r.problem.Store(r.problem.Load().followedBy(err, ""))
			r.unreadable.Warn(r.logger, r.Key+" cannot continue; retrying", "topic", r.sink.Topic, "error", err)
		}
		if delay.Sleep(ctx) != nil {
			return
		}
	}
}

// read connects to Kafka, and delivers from the cursors on. It ends when the consumer fails, when
// a cursor that the destination stores changes unexpectedly (destination.ErrMoved), or when ctx ends.
func (r *reader) read(ctx, calls context.Context) error {
	starting, cancel := r.starting(ctx)
	defer cancel()
	cluster, err := kafka.Open(starting, r.settings.Kafka)
	if err != nil {
		return unreadable(err)
	}
	defer cluster.Close()
	if err := r.loadConsents(ctx, cluster); err != nil {
		return err
	}
	if err := r.loadHistories(ctx); err != nil {
		return err
	}
	if err := r.resume(ctx, cluster); err != nil {
		return err
	}
	r.checkCompaction(ctx, cluster)
	return r.consume(ctx, calls, cluster)
}

// consume runs the consumer, a goroutine for each active partition, and the checks of lag and
// compaction, until one of them fails or ctx ends.
func (r *reader) consume(ctx, calls context.Context, cluster *kafka.Cluster) error {
	starting, cancel := r.starting(ctx)
	defer cancel()
	active := r.active()
	c, err := consumer.New(starting, cluster, r.consumerOptions(active))
	if recreated, ok := errors.AsType[*consumer.RecreatedError](err); ok {
		ofTopic := *recreated
		ofTopic.Source = r.sink.Topic
		return fmt.Errorf("%w; restart with --accept-loss=%s to deliver the new topic", unreadable(err), ofTopic.Loss())
	}
	if err != nil {
		return unreadable(err)
	}
	r.problem.Store(nil)
	running, ctx := errgroup.WithContext(ctx)
	for _, p := range active {
		at := record.SourcePartition{Partition: p.number}
		p.markAt = func(offset int64) readmark.Mark { return c.Mark(at, offset) }
	}
	r.startWriters(ctx, calls, running, c, active)
	running.Go(func() error {
		r.measureLag(ctx, cluster)
		return nil
	})
	running.Go(func() error {
		r.watchCompaction(ctx, cluster)
		return nil
	})
	running.Go(func() error { return unreadable(c.Run(ctx)) })
	return running.Wait()
}

// startWriters starts the goroutines that pass the lanes of c to the destination.
func (r *reader) startWriters(
	ctx, calls context.Context, running *errgroup.Group, c *consumer.Consumer, active []*partition,
) {
	if r.table == nil || len(active) == 0 {
		for i, p := range active {
			running.Go(func() error { return p.run(ctx, calls, c.Lane(i)) })
		}
		return
	}
	j := newJoint(r, active)
	for i, q := range j.queues {
		running.Go(func() error { return j.read(ctx, q, c.Lane(i)) })
	}
	running.Go(func() error { return j.run(ctx, calls) })
}

// starting returns the context for a request to Kafka that precedes the fetches.
func (r *reader) starting(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, r.settings.Timeouts.Start, failure.ErrStartTimeout)
}

func unreadable(cause error) error { return fmt.Errorf("the topic cannot be read: %w", cause) }

// consumerOptions gives each partition its own lane, which is a queue of fetched records. A blocked
// partition then holds back no other.
func (r *reader) consumerOptions(active []*partition) consumer.Options {
	s := r.settings
	var cursors []record.Position
	for _, p := range active {
		cursors = append(cursors, p.progress().cursor)
	}
	return consumer.Options{
		Sources: []consumer.Source{
			{Name: r.sink.Name, Topic: r.sink.Topic, AcceptLoss: r.acceptsGap},
		},
		Positions: cursors, Subtasks: len(active), Wake: func(lane int) { signal(active[lane].fetched) },
		Compacted:   func(gap consumer.Gap) error { return active[gap.Subtask].checkGap(gap) },
		Marks:       marksOf(active),
		NewProducer: func(lane int, offset int64) { active[lane].collector.noteStart(offset) },
		Owner: func(_, number int32) int {
			if lane := slices.IndexFunc(active, func(p *partition) bool { return p.number == number }); lane >= 0 {
				return lane
			}
			return consumer.Elsewhere
		},
		Prefetch: r.prefetch(), FetchBytes: int32(min(r.prefetch()/2, consumer.DefaultFetchBytes)), //nolint:gosec // bounded
		MaxWait: fetchWait, PausedWait: pausedWait, Discovery: s.Discovery, MissingAfter: s.Timeouts.Missing,
		Lost: r.lost, Logger: r.logger,
	}
}

// halt takes a partition out of the reader if err concerns only that one and would occur again: the
// records at its cursor are gone, tombstones after it have expired, or a record batch is damaged. It
// reports whether it did.
func (r *reader) halt(err error) bool {
	var number int32
	if gap, ok := errors.AsType[*consumer.GapError](err); ok {
		number, err = gap.Partition, r.explainGap(gap)
	} else if damaged, ok := errors.AsType[*consumer.UnreadableError](err); ok {
		number, err = damaged.Partition, fmt.Errorf("the record batch at offset %d cannot be read: %w",
			damaged.Offset, damaged.Cause)
	} else if expired, ok := errors.AsType[*expiredError](err); ok {
		number, err = expired.gap.At.Partition, expired
	} else {
		return false
	}
	r.haltPartition(number, err)
	return true
}

func (r *reader) haltPartition(number int32, err error) {
	p := r.partition(number)
	p.halted = true
	p.block(err, "")
	r.logger.Error(r.Key+" has halted in a partition", "topic", r.sink.Topic, "partition", number, "error", err)
}

// explainGap describes a cursor that lies outside the log, and names the option that skips the gap.
func (r *reader) explainGap(gap *consumer.GapError) error {
	what := fmt.Sprintf("offsets %d to %d were deleted before they were delivered", gap.Wanted, gap.First-1)
	if gap.Wanted >= gap.First {
		what = fmt.Sprintf("the log was truncated to offset %d, below the cursor %d", gap.End, gap.Wanted)
	}
	return fmt.Errorf("%s; restart with %s to continue after the gap", what, r.partition(gap.Partition).granted().next)
}

// measureLag updates the end offsets while a partition is behind or blocked, until ctx ends. Fetch
// responses cannot provide them, because the consumer does not fetch for a full lane.
func (r *reader) measureLag(ctx context.Context, cluster *kafka.Cluster) {
	behind := func(p *partition) bool {
		now := p.progress()
		return now.cursor.Offset < now.end || now.problem != nil
	}
	for sleep.For(ctx, lagPoll) == nil {
		if slices.ContainsFunc(r.partitions, behind) {
			r.updateEnds(ctx, cluster)
		}
	}
}

// updateEnds leaves the end offsets as they are after an error. The consumer reports failures of
// the brokers.
func (r *reader) updateEnds(ctx context.Context, cluster *kafka.Cluster) {
	ends, _ := cluster.ListOffsets(ctx, r.topicPartitions(), kafka.Latest, kafka.ReadCommitted)
	for _, p := range r.partitions {
		p.noteEnd(ends[kafka.TopicPartition{Topic: r.sink.Topic, Partition: p.number}])
	}
}

// signal puts an element into a channel of capacity one, unless it has one or is nil.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
