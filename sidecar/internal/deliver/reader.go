package deliver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/topology"
)

const (
	// maxCalls is the number of calls that a reader has in flight at most.
	maxCalls = 8
	// minPrefetch is the least share of kafka.prefetch that a partition gets, in bytes.
	minPrefetch = 64 << 10
	// fetchWait is how long a broker may hold a fetch, and pausedWait how long while a lane is full.
	fetchWait, pausedWait = 500 * time.Millisecond, 50 * time.Millisecond
	// lagPoll is the time between two requests for the end offsets, while a partition is behind.
	lagPoll = time.Second
	// minRetry and maxRetry bound the pause after a failure.
	minRetry, maxRetry = 100 * time.Millisecond, 10 * time.Second
)

// reader delivers the local partitions of one sink.
type reader struct {
	settings   *settings.Settings
	sink       *topology.SinkNode
	logger     *slog.Logger
	partitions []*partition
	client     *service.Client
	stats      service.Stats
	throttle   *service.Throttle
	// acknowledged is that of the Group.
	acknowledged chan<- struct{}
	// problem is why the topic cannot be read, or nil.
	problem             atomic.Pointer[problem]
	unreadable, failing seldom.Log
}

func newReader(s *settings.Settings, sink *topology.SinkNode, acknowledged chan<- struct{}) *reader {
	return &reader{
		settings: s, sink: sink, logger: s.Logger.With("sink", sink.Name), acknowledged: acknowledged,
		throttle: service.NewThrottle(sink.Deliver.Endpoint.Timeout, maxCalls, sink.Deliver.Batch),
	}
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

// run delivers until ctx ends. It then waits for the calls in flight, which only calls cancels.
func (r *reader) run(ctx, calls context.Context) {
	r.client = service.NewClient(r.sink.Deliver.Endpoint, maxCalls, &r.stats)
	r.client.Trace(r.settings.Tracer)
	defer r.client.Close()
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
		if time.Since(began) > maxRetry {
			delay.Reset()
		}
		r.problem.Store(r.problem.Load().followedBy(fmt.Errorf("the topic cannot be read: %w", err), ""))
		r.unreadable.Warn(r.logger, "deliver cannot read the topic; retrying", "topic", r.sink.Topic, "error", err)
		if delay.Sleep(ctx) != nil {
			return
		}
	}
}

// read connects to Kafka, and delivers from the cursors on until the consumer fails or ctx ends.
func (r *reader) read(ctx, calls context.Context) error {
	starting, cancel := context.WithTimeoutCause(ctx, r.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	cluster, err := kafka.Open(starting, r.settings.Kafka)
	if err != nil {
		return err
	}
	defer cluster.Close()
	active := slices.DeleteFunc(slices.Clone(r.partitions), func(p *partition) bool { return p.halted })
	c, err := consumer.New(starting, cluster, r.consumerOptions(active))
	if err != nil {
		return err
	}
	r.problem.Store(nil)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for i, p := range active {
		running.Go(func() { p.run(ctx, calls, c.Lane(i)) })
	}
	running.Go(func() { r.measureLag(ctx, cluster) })
	return c.Run(ctx)
}

// consumerOptions gives each partition its own lane, so that a blocked one holds back no other.
func (r *reader) consumerOptions(active []*partition) consumer.Options {
	s := r.settings
	var cursors []record.Position
	for _, p := range active {
		cursors = append(cursors, p.progress().cursor)
	}
	return consumer.Options{
		Sources:   []consumer.Source{{Name: r.sink.Name, Topic: r.sink.Topic, AcceptLoss: settings.AcceptsLoss(s, r.sink.Topic)}},
		Positions: cursors, Subtasks: len(active), Wake: func(lane int) { signal(active[lane].fetched) },
		Owner: func(_, number int32) int {
			if lane := slices.IndexFunc(active, func(p *partition) bool { return p.number == number }); lane >= 0 {
				return lane
			}
			return consumer.Elsewhere
		},
		Prefetch: r.prefetch(), FetchBytes: int32(min(r.prefetch()/2, consumer.DefaultFetchBytes)), //nolint:gosec // bounded
		MaxWait: fetchWait, PausedWait: pausedWait, Discovery: s.Discovery, MissingAfter: s.Timeouts.Missing, Logger: r.logger,
	}
}

// halt takes a partition out of the reader if err concerns only that one and would occur again.
// It reports whether it did.
func (r *reader) halt(err error) bool {
	var number int32
	if gap, ok := errors.AsType[*consumer.GapError](err); ok {
		number, err = gap.Partition, r.explainGap(gap)
	} else if damaged, ok := errors.AsType[*consumer.UnreadableError](err); ok {
		number, err = damaged.Partition, fmt.Errorf("the record batch at offset %d cannot be read: %w", damaged.Offset, damaged.Cause)
	} else {
		return false
	}
	for _, p := range r.partitions {
		if p.number == number {
			p.halted = true
			p.block(err, "")
		}
	}
	r.logger.Error("deliver has halted in a partition", "topic", r.sink.Topic, "partition", number, "error", err)
	return true
}

func (r *reader) explainGap(gap *consumer.GapError) error {
	what := fmt.Sprintf("offsets %d to %d were deleted before they were delivered", gap.Wanted, gap.First-1)
	if gap.Wanted >= gap.First {
		what = fmt.Sprintf("the log was truncated to offset %d, below the cursor %d", gap.End, gap.Wanted)
	}
	return fmt.Errorf("%s; restart with --accept-loss=%s to continue after the gap", what, r.sink.Topic)
}

// measureLag updates the end offsets until ctx ends. Fetches cannot, because a full lane has none.
func (r *reader) measureLag(ctx context.Context, cluster *kafka.Cluster) {
	behind := func(p *partition) bool {
		now := p.progress()
		return now.cursor.Offset < now.end || now.problem != nil
	}
	for sleep.For(ctx, lagPoll) == nil {
		if !slices.ContainsFunc(r.partitions, behind) {
			continue
		}
		// After an error the ends stay as they are. The consumer reports failures of the brokers.
		ends, _ := cluster.ListOffsets(ctx, r.topicPartitions(), kafka.Latest, kafka.ReadCommitted)
		for _, p := range r.partitions {
			p.noteEnd(ends[kafka.TopicPartition{Topic: r.sink.Topic, Partition: p.number}])
		}
	}
}

// signal puts an element into a channel of capacity one, unless it has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
