package tracing

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/report/seldom"
)

const (
	// maxQueued is the number of spans that may wait, and maxBatch the number in one request.
	maxQueued, maxBatch = 2048, 512
	// sendEvery is the longest time that a span waits for others.
	sendEvery = time.Second
	// flushTimeout bounds the sending of the last spans at a stop.
	flushTimeout = time.Second
)

// Tracer samples, queues and sends spans. Any goroutine may use it. A nil Tracer samples nothing.
type Tracer struct {
	sample            float64
	exporter          *exporter
	logger            *slog.Logger
	queue             chan *Span
	exported, dropped atomic.Int64
	// failing limits the rate of the warnings about failed requests.
	failing seldom.Log
}

// New returns a tracer. It sends nothing before Start.
func New(o Options, logger *slog.Logger) *Tracer {
	return &Tracer{sample: o.Sample, exporter: newExporter(o), logger: logger, queue: make(chan *Span, maxQueued)}
}

// Sample returns a new span, or nil if the operation is not to be traced. A valid traceparent header
// makes that decision, and becomes the parent. Without one, Options.Sample is the probability.
func (t *Tracer) Sample(name string, traceparent []byte) *Span {
	if t == nil {
		return nil
	}
	switch parent, sampled, ok := parseTraceparent(traceparent); {
	case ok && sampled:
		return parent.Child(name)
	case !ok && rand.Float64() < t.sample:
		return NewTrace(name)
	}
	return nil
}

// Record queues a finished span, or drops it if the queue is full. The caller must not change it
// afterwards.
func (t *Tracer) Record(s *Span) {
	select {
	case t.queue <- s:
	default:
		t.dropped.Add(1)
	}
}

// Counts returns the number of spans that the collector has accepted, and of those that are lost.
func (t *Tracer) Counts() (exported, dropped int64) { return t.exported.Load(), t.dropped.Load() }

// Start sends spans until stop is called. stop waits at most a second for the last ones.
func (t *Tracer) Start() (stop func()) {
	if t == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	stopping := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { t.run(ctx, stopping) })
	return func() {
		close(stopping)
		limit := time.AfterFunc(flushTimeout, cancel)
		running.Wait()
		limit.Stop()
		cancel()
		t.exporter.close()
	}
}

// run collects spans from the queue, and sends them when a batch is full and every sendEvery. When
// stopping is closed, it sends the spans that are queued at that moment, and returns.
func (t *Tracer) run(ctx context.Context, stopping <-chan struct{}) {
	tick := time.NewTicker(sendEvery)
	defer tick.Stop()
	batch := make([]*Span, 0, maxBatch)
	for {
		select {
		case s := <-t.queue:
			batch = t.add(ctx, batch, s)
		case <-tick.C:
			batch = t.send(ctx, batch)
		case <-stopping:
			for range len(t.queue) {
				batch = t.add(ctx, batch, <-t.queue)
			}
			t.send(ctx, batch)
			return
		}
	}
}

// add appends a span to the batch, and sends a full batch.
func (t *Tracer) add(ctx context.Context, batch []*Span, s *Span) []*Span {
	batch = append(batch, s)
	if len(batch) < maxBatch {
		return batch
	}
	return t.send(ctx, batch)
}

// send makes one attempt to export the batch, and returns it empty.
func (t *Tracer) send(ctx context.Context, batch []*Span) []*Span {
	if len(batch) == 0 {
		return batch
	}
	accepted, err := t.exporter.export(ctx, batch)
	t.exported.Add(int64(accepted))
	t.dropped.Add(int64(len(batch) - accepted))
	if err != nil {
		t.failing.Warn(t.logger, "could not send spans to the trace collector; they are dropped", "error", err)
	}
	clear(batch)
	return batch[:0]
}
