package txsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/topiclimits"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
)

// A Writer takes the place of a Kafka producer for all subtasks of an instance. Each subtask builds
// record batches in a lane of its own (lane.go). A finished batch waits in the queue of its
// partition (partition.go), and the sender for the partition's leader takes it from there
// (sender.go).
//
// This file has the state that lanes and senders share, and the manager: the goroutine that finds
// the leaders and starts the senders. A period is the writes of one lane to one transaction.

// Output is a topic to write.
type Output struct {
	Topic      string
	Partitions int32
}

// WriterOptions are what a writer is built from.
type WriterOptions struct {
	// Outputs are those of the plan, in its order.
	Outputs []Output
	// Subtasks is the number of subtasks, each of which gets a lane. The writer calls Wake when a
	// waiting subtask can write or flush again.
	Subtasks int
	Wake     func(subtask int)
	// Acked is called once all writes of a lane for checkpoint n are acknowledged and none is in
	// flight. It runs on a goroutine of the writer or on that of the lane.
	Acked func(subtask int, n record.CheckpointID)
	// Transactional is true if the lanes write in transactions. Otherwise the output of a failed
	// attempt stays visible, and the next attempt writes it again.
	Transactional bool
	// RefusedFor is how long a partition may reject writes before Run fails. 0 means no limit,
	// which suits transactions because they have their own timeout.
	RefusedFor time.Duration
	// Buffer limits the unacknowledged bytes of one lane. The results of one input batch may exceed
	// it.
	Buffer int64
	// Linger is how long an open batch of an idle subtask waits for more records. With
	// transactions, this wait adds no latency: results are invisible until the commit anyway, and
	// the barrier before that commit flushes all batches.
	Linger time.Duration
	// BatchRecords and BatchBytes bound a record batch. BatchBytes is lowered to what fits into one
	// produce request, and Limits may lower it further for a topic.
	BatchRecords, BatchBytes int
	Codec                    wire.Codec
	// RequestTimeout is how long a leader may wait for its replicas.
	RequestTimeout time.Duration
	Logger         *slog.Logger
	// Limits, if not nil, knows which records each topic accepts, and learns more from each batch
	// that a broker refuses (see refusals.go). Without it, such a refusal ends Run with
	// *TooLargeError or *InvalidError.
	Limits *topiclimits.Registry
	// Warn, if not nil, takes the warnings about topics in place of Logger. It receives a warning
	// again every minute while its cause lasts.
	Warn func(string)
}

// Defaults of the options that are zero.
const (
	DefaultBuffer         = 4 << 20
	DefaultBatchRecords   = 2048
	DefaultBatchBytes     = 900_000
	DefaultRequestTimeout = 10 * time.Second
)

func (o *WriterOptions) setDefaults() {
	if o.Buffer == 0 {
		o.Buffer = DefaultBuffer
	}
	if o.BatchRecords == 0 {
		o.BatchRecords = DefaultBatchRecords
	}
	if o.BatchBytes == 0 {
		o.BatchBytes = DefaultBatchBytes
	}
	if o.RequestTimeout == 0 {
		o.RequestTimeout = DefaultRequestTimeout
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Warn == nil {
		o.Warn = func(text string) { o.Logger.Warn(text) }
	}
}

// Writer writes the results of all subtasks of an instance.
type Writer struct {
	cluster *kafka.Cluster
	opts    WriterOptions
	lanes   []*Lane
	// limits has an entry for each output.
	limits []outputLimits
	// requestRoom is the number of bytes of batches that one request may have.
	requestRoom int
	// producer is the producer ID and epoch for writes outside transactions.
	producer wire.Producer
	parts    []*partition
	// failure carries the first fatal error to Run.
	failure chan error
	// lost tells the manager that a partition needs a sender.
	lost  chan struct{}
	slabs slabs
	stats WriterStats
	mu    sync.Mutex // guards the queues of the partitions, the periods, the senders, stale and retryAt
	// senders, by address of the broker.
	senders map[string]*sender
	// stale is true if the manager should refresh the metadata, because no response has named the
	// new leader.
	stale bool
	// retryAt is when the partitions that have failed last may send again.
	retryAt time.Time
	// noMetadata and refused rate-limit recurring warnings.
	noMetadata, refused seldom.Log
}

// outputLimits are the limits of one output's topic.
type outputLimits struct {
	topic *topiclimits.Topic
	// warned is the time of the last warning that results are older than the topic's retention, or nil.
	warned atomic.Pointer[time.Time]
}

// partition is one output partition, guarded by the writer's lock.
type partition struct {
	tp kafka.TopicPartition
	// output is the index of its output.
	output int
	queue  queue
	// lane is the only one that writes here, known from the first batch on.
	lane *Lane
	// sender is the sender for the partition's leader, or nil while the leader is unknown.
	sender *sender
	// late is true if the lane has put off sealing its open batch because the queue was not empty.
	// Its subtask must be woken when the queue becomes empty; see keepsUp.
	late bool
	// last holds the offset of the last acknowledged record of each transaction, until LastOffsets
	// collects it.
	last map[record.Identity]int64
	// refusedSince is when writes began to fail. lookedFor is the last metadata refresh that those
	// failures caused.
	refusedSince, lookedFor time.Time
	// refusal is the last produce error.
	refusal error
}

// NewWriter makes the writer; it does nothing until Run.
func NewWriter(cluster *kafka.Cluster, o WriterOptions) *Writer {
	o.setDefaults()
	w := &Writer{
		cluster: cluster, opts: o, failure: make(chan error, 1), lost: make(chan struct{}, 1),
		senders: map[string]*sender{}, producer: wire.Anonymous(),
	}
	room, isStrict := cluster.RequestRoom()
	w.requestRoom, w.opts.BatchBytes = room, min(o.BatchBytes, room)
	w.stats.outputs = make([]outputStats, len(o.Outputs))
	w.limits = make([]outputLimits, len(o.Outputs))
	registry := cmp.Or(o.Limits, new(topiclimits.Registry))
	for i, out := range o.Outputs {
		w.limits[i].topic = registry.Topic(out.Topic)
		// If the user has set the request limit, a record that exceeds it is refused. Otherwise
		// such a record is sent in a request of its own.
		if isStrict {
			w.limits[i].topic.FitRequests(room)
		}
		for p := range out.Partitions {
			window := maxUnacknowledged
			if !o.Transactional {
				// Allow only one batch in flight. Identify may fail to get a producer ID, and
				// without one a second batch could overtake a failed first one.
				window = 1
			}
			w.parts = append(w.parts, &partition{
				tp: kafka.TopicPartition{Topic: out.Topic, Partition: p}, output: i, queue: queue{window: window},
				last: map[record.Identity]int64{},
			})
		}
	}
	for i := range o.Subtasks {
		w.lanes = append(w.lanes, w.newLane(i))
	}
	return w
}

func (w *Writer) newLane(subtask int) *Lane {
	l := &Lane{writer: w, subtask: subtask, compressor: wire.Compressor{Codec: w.opts.Codec}}
	at := 0
	for _, out := range w.opts.Outputs {
		parts := make([]gathering, out.Partitions)
		for p := range parts {
			parts[p].partition = w.parts[at]
			at++
		}
		l.gather = append(l.gather, parts)
	}
	return l
}

// Identify obtains a producer ID for idempotent writes without transactions. It must be called
// before the first Write. Without idempotence, a batch that timed out could still arrive, and be
// appended after newer results.
func (w *Writer) Identify(ctx context.Context) error {
	req := &sarama.InitProducerIDRequest{Version: 4, TransactionTimeout: time.Minute, ProducerID: -1, ProducerEpoch: -1}
	var resp *sarama.InitProducerIDResponse
	// The last argument selects the errors to retry: the classes below kafka.Fenced are transient.
	err := kafka.Repeat(ctx, "get a producer id", func() (err error) {
		resp, err = kafka.AnyBroker(ctx, w.cluster,
			func(b *sarama.Broker) (*sarama.InitProducerIDResponse, error) { return b.InitProducerID(req) })
		if err == nil && resp.Err != sarama.ErrNoError {
			err = &kafka.Error{Op: "get a producer id", Code: resp.Err}
		}
		return err
	}, func(err error) bool { return kafka.Classify(kafka.InitProducerID, err) < kafka.Fenced })
	if errors.Is(err, sarama.ErrClusterAuthorizationFailed) { // brokers before 3.0 require a separate ACL
		w.opts.Logger.Warn("this user may not write idempotently: grant it IdempotentWrite on the cluster, " +
			"or results may come again behind newer ones")
		return nil
	}
	if err == nil {
		w.producer = wire.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	}
	return err
}

// Lane returns the lane of a subtask.
func (w *Writer) Lane(subtask int) *Lane { return w.lanes[subtask] }

// Run sends batches until ctx ends or an error ends the attempt. It returns the cause, such as
// ErrFenced or a broker's refusal.
func (w *Writer) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		select {
		case err := <-w.failure:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
	g.Go(func() error { return w.manage(ctx, g) })
	return g.Wait()
}

// fail ends Run.
func (w *Writer) fail(err error) {
	select {
	case w.failure <- err:
	default:
	}
}

// leaderPause is the interval between metadata refreshes while a partition has no leader.
const leaderPause = 50 * time.Millisecond

// manage finds the leaders of partitions and keeps a sender for each broker. While a partition has
// no leader, it refreshes the metadata every leaderPause. When a partition loses its sender, it
// refreshes them unless the response has named the new leader. It fails if a partition has rejected
// writes for RefusedFor, or if the metadata request fails permanently.
func (w *Writer) manage(ctx context.Context, g *errgroup.Group) error {
	for {
		var again <-chan time.Time
		if w.assign(ctx, g) {
			again = time.After(leaderPause)
		}
		if err := w.refusing(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-again:
		case <-w.lost:
			if !w.takeStale() {
				continue
			}
		}
		if err := w.cluster.Refresh(ctx, w.topics()...); err != nil && ctx.Err() == nil {
			if kafka.Permanent(err) {
				return fmt.Errorf("metadata of the outputs: %w", err)
			}
			w.noMetadata.Warn(w.opts.Logger, "cannot load the metadata of the outputs, trying again", "error", err)
		} else if err == nil {
			w.noMetadata.Over(w.opts.Logger, "the metadata of the outputs is available again")
		}
	}
}

func (w *Writer) takeStale() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	stale := w.stale
	w.stale = false
	return stale
}

func (w *Writer) topics() []string {
	var all []string
	for _, o := range w.opts.Outputs {
		all = append(all, o.Topic)
	}
	return all
}

// assign gives each unassigned partition to the sender for its leader, and reports whether any
// remain unassigned.
func (w *Writer) assign(ctx context.Context, g *errgroup.Group) (remain bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.parts {
		if p.sender != nil {
			continue
		}
		addr, _, err := w.cluster.Leader(p.tp.Topic, p.tp.Partition)
		if err != nil {
			if p.refusedSince.IsZero() && len(p.queue.batches) > 0 {
				p.refusedSince = time.Now()
			}
			remain = true
			continue
		}
		s := w.senders[addr]
		if s == nil {
			s = newSender(w, addr)
			w.senders[addr] = s
			g.Go(func() error { return s.run(ctx) })
		}
		p.sender = s
		s.kick()
	}
	return remain
}

// refusing returns an error if a partition has rejected writes for RefusedFor. It never does if
// that option is 0.
func (w *Writer) refusing() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.parts {
		if since := time.Since(p.refusedSince); w.opts.RefusedFor > 0 && !p.refusedSince.IsZero() &&
			since >= w.opts.RefusedFor {
			return fmt.Errorf("partition %v has taken no results for %v: %w",
				p.tp, duration.Format(since.Round(time.Second)), w.refusalOf(p))
		}
	}
	return nil
}

// enqueue adds a sealed batch to the queue of p and wakes its sender. It fails if another lane has
// written to p, because the sequence numbers of two lanes would conflict.
func (w *Writer) enqueue(p *partition, b *batch) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.lane == nil {
		p.lane = b.period.lane
	}
	if p.lane != b.period.lane {
		return fmt.Errorf("output partition %v belongs to subtask %d, not to %d", p.tp, p.lane.subtask, b.period.lane.subtask)
	}
	b.period.open++
	p.queue.push(b)
	if p.sender != nil {
		p.sender.kick()
	}
	return nil
}

// keepsUp reports whether p has no unacknowledged batch. Otherwise it arranges to wake the subtask
// when the queue is empty. As with Nagle's algorithm (RFC 896), a fast broker gets small batches
// promptly and a busy one gets fewer requests. One request costs a broker as much as hundreds of
// records.
func (w *Writer) keepsUp(p *partition) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.late = len(p.queue.batches) > 0
	return !p.late
}

// The backoff after a failure is pauseMin plus a random part of pauseSpread. Failures are routine
// at the start of a transaction: a broker verifies the first write to each partition with the
// transaction coordinator (KIP-890). It does so for one request of an identity at a time, and
// rejects the others with NOT_ENOUGH_REPLICAS (19).
const (
	pauseMin    = 5 * time.Millisecond
	pauseSpread = 15 * time.Millisecond
)

// retryTime returns when a partition that has failed now may send again. Partitions that fail
// together get the same time and so stay in one request. With separate times they would retry in
// separate requests. The broker verifies only one of those at a time, so the others would fail
// again. The writer's lock is held.
func (w *Writer) retryTime(now time.Time) time.Time {
	if w.retryAt.Sub(now) < pauseMin {
		w.retryAt = now.Add(pauseMin + rand.N(pauseSpread))
	}
	return w.retryAt
}

// outcome is what came of sending one batch: the offset of its first record, or an error and the
// offset -1.
type outcome struct {
	offset int64
	err    error
	// hinted says that a refusal named the new leader, and the cluster's metadata has it.
	hinted bool
	// messages are the broker's reasons for refusing records, by index in the batch.
	messages map[int]string
}

// answered takes the outcome of one batch, and acts on the verdict that the partition's queue
// returns (see partition.go). A written batch is freed and may complete a period. A retriable
// failure pauses the partition, and may make the manager look for its leader. A fatal one ends Run.
func (w *Writer) answered(p *partition, b *batch, o outcome) {
	w.mu.Lock()
	v, acked := p.queue.answer(b, o.err)
	// A leader that is cut off from its replicas rejects writes forever, unaware that it was
	// replaced. So after refusedLong of retries, look for the leader again, at most once per
	// refusedLong.
	if v == again && !p.refusedSince.IsZero() && time.Since(p.refusedSince) >= refusedLong &&
		time.Since(p.lookedFor) >= refusedLong {
		v, p.lookedFor = refresh, time.Now()
	}
	var settled []record.CheckpointID
	switch v {
	case written:
		w.taken(p)
		if o.offset >= 0 {
			p.last[b.identity] = max(p.last[b.identity], o.offset+int64(b.records)-1)
		}
		for _, a := range acked {
			a.period.open--
		}
		settled = b.period.lane.settle()
	case refresh:
		p.sender = nil
		w.stale = w.stale || !o.hinted
		w.look()
	}
	if v == again || v == refresh {
		p.queue.notBefore = w.retryTime(time.Now())
		w.warn(p, b, o.err)
	}
	if p.sender != nil {
		p.sender.kick() // may differ from the sender of b if the leader has moved
	}
	caughtUp := p.late && len(p.queue.batches) == 0
	p.late = p.late && !caughtUp
	w.mu.Unlock()
	if caughtUp {
		w.opts.Wake(b.period.lane.subtask)
	}
	if v == fatal {
		w.fail(w.ending(p, b, o))
	}
	w.recycle(p, b.period.lane, acked)
	b.period.lane.report(settled)
}

// refusedLong is how long a partition may reject writes before a warning and a metadata refresh.
const refusedLong = 5 * time.Second

// warn records a failed write, and logs a warning once the failures have lasted for refusedLong.
// The caller holds the writer's lock.
func (w *Writer) warn(p *partition, b *batch, err error) {
	if p.refusedSince.IsZero() {
		p.refusedSince = time.Now()
	}
	p.refusal = err
	since := time.Since(p.refusedSince).Round(time.Second)
	if since < refusedLong {
		return
	}
	w.refused.Warn(w.opts.Logger, "a partition refuses writes; the results stay buffered and are retried",
		"partition", p.tp.String(),
		"since", since, "transaction", b.identity.String(), "sequence", b.sequence, "error", err)
}

// taken clears the failure that warn recorded, and logs the end of a long one. The caller holds the
// writer's lock.
func (w *Writer) taken(p *partition) {
	if p.refusedSince.IsZero() {
		return
	}
	if after := time.Since(p.refusedSince); after >= refusedLong {
		w.opts.Logger.Info("a partition accepts writes again", "partition", p.tp.String(),
			"after", after.Round(time.Millisecond))
	}
	p.refusedSince, p.refusal = time.Time{}, nil
}

// recycle frees what acknowledged batches held.
func (w *Writer) recycle(p *partition, l *Lane, acked []*batch) {
	for _, b := range acked {
		size := int64(b.held)
		w.stats.outputs[p.output].records.Add(int64(b.records))
		w.stats.outputs[p.output].bytes.Add(size)
		w.slabs.give(b.slab)
		b.slab, b.data = nil, nil
		// Wake the subtask if this batch has taken its lane below the limit, which ends
		// backpressure.
		if left := l.held.Add(-size); left < w.opts.Buffer && left+size >= w.opts.Buffer {
			w.opts.Wake(l.subtask)
		}
	}
}

// look asks the manager to find senders for the partitions without one.
func (w *Writer) look() {
	select {
	case w.lost <- struct{}{}:
	default:
	}
}

// LastOffset is where the records of a transaction in one partition end.
type LastOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Offset is that of the last record acknowledged.
	Offset int64 `json:"offset"`
}

// LastOffsets returns the last offset that transaction id has written in each partition of a lane,
// and forgets those offsets. Call it after all of the lane's writes to that transaction are
// acknowledged.
func (w *Writer) LastOffsets(subtask int, id record.Identity) []LastOffset {
	w.mu.Lock()
	defer w.mu.Unlock()
	var last []LastOffset
	for _, p := range w.parts {
		if o, ok := p.last[id]; ok && p.lane == w.lanes[subtask] {
			last = append(last, LastOffset{p.tp.Topic, p.tp.Partition, o})
			delete(p.last, id)
		}
	}
	return last
}
