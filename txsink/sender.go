package txsink

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
)

// sender produces to one broker. It combines the ready batches of the broker's partitions in one
// request, because a broker processes one request per connection at a time.
type sender struct {
	writer *Writer
	addr   string
	wake   chan struct{}
	out    atomic.Int32 // requests without an answer
	// conn is the connection now in use; it belongs to the sender's goroutine.
	conn *kafka.Conn
	// broken is the connection on which a request has failed.
	broken atomic.Pointer[kafka.Conn]
	// first is the index in Writer.parts of the partition that the next request begins with.
	first int
}

// batchFields bounds the bytes that a batch adds to a request, besides its data and topic name.
const batchFields = 16

func newSender(w *Writer, addr string) *sender {
	return &sender{writer: w, addr: addr, wake: make(chan struct{}, 1)}
}

// kick makes run look for ready batches. It never blocks.
func (s *sender) kick() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// sending is one batch in a request.
type sending struct {
	partition *partition
	batch     *batch
}

// run is the sender's goroutine. It sends requests while batches are ready, and otherwise sleeps
// until a kick or the end of a backoff. It returns when ctx ends.
func (s *sender) run(ctx context.Context) error {
	defer s.drop()
	for ctx.Err() == nil {
		req, sent, wait := s.collect(time.Now())
		if len(sent) > 0 {
			s.send(ctx, req, sent)
			continue
		}
		var later <-chan time.Time
		if wait > 0 {
			later = time.After(wait)
		}
		select {
		case <-ctx.Done():
		case <-s.wake:
		case <-later:
		}
	}
	return context.Cause(ctx)
}

// collect builds the next request, or returns how long to wait for a partition that is backing off.
// A request has one transactional ID. collect chooses the oldest transaction with a ready batch, so
// that newer transactions cannot starve a lagging partition.
func (s *sender) collect(now time.Time) (*wire.ProduceRequest, []sending, time.Duration) {
	if s.out.Load() >= kafka.MaxRequests {
		return nil, nil, 0
	}
	w := s.writer
	w.mu.Lock()
	defer w.mu.Unlock()
	oldest, wait := s.oldest(now)
	if oldest == nil {
		return nil, nil, wait
	}
	req := &wire.ProduceRequest{
		TransactionalID: oldest.identity.TransactionalID, Timeout: int32(w.opts.RequestTimeout / time.Millisecond),
	}
	var sent []sending
	size := 0
	for i := range w.parts {
		at := (s.first + i) % len(w.parts)
		p := w.parts[at]
		if p.sender != s {
			continue
		}
		// Periods with the same turn belong to the same transaction, and a lower turn is older.
		ready := p.queue.ready(now)
		if ready == nil || ready.period.turn != oldest.turn {
			continue
		}
		size += batchFields + len(p.tp.Topic) + len(ready.data)
		// The request is full. Its first batch is always taken, so that a large one is not stuck.
		if size > w.requestRoom && len(sent) > 0 {
			s.first = at // begin the next request with this partition, so that none starves
			break
		}
		b := p.queue.next(now)
		req.Batches = append(req.Batches, wire.PartitionBatch{Topic: p.tp.Topic, Partition: p.tp.Partition, Data: b.data})
		sent = append(sent, sending{p, b})
	}
	return req, sent, 0
}

// oldest returns the period of the oldest transaction that has a batch ready for this broker. If
// there is none, wait is the time until the next backoff ends, or 0 if no partition is backing off.
// The caller holds the writer's lock.
func (s *sender) oldest(now time.Time) (oldest *period, wait time.Duration) {
	for _, p := range s.writer.parts {
		if p.sender != s {
			continue
		}
		if b := p.queue.ready(now); b != nil {
			if oldest == nil || b.period.turn < oldest.turn {
				oldest = b.period
			}
		} else if at, ok := p.queue.resumes(); ok && (wait == 0 || at.Sub(now) < wait) {
			wait = max(at.Sub(now), time.Millisecond)
		}
	}
	return oldest, wait
}

var errNoAnswer = errors.New("the response does not mention the partition")

// send sends one request, whose response is handled on another goroutine. If ctx ends during the
// call, the connection is closed, because it may be blocked on an unresponsive broker.
func (s *sender) send(ctx context.Context, req *wire.ProduceRequest, sent []sending) {
	conn, err := s.connection()
	if err != nil {
		s.failed(sent, err)
		return
	}
	stop := context.AfterFunc(ctx, conn.Cut)
	defer stop()
	s.out.Add(1)
	err = conn.Produce(req, func(resp *wire.ProduceResponse, err error) {
		if err != nil {
			s.broken.Store(conn)
			s.failed(sent, err)
		} else {
			s.answered(sent, resp)
		}
		s.out.Add(-1)
		s.kick()
	})
	if err != nil {
		s.out.Add(-1)
		s.broken.Store(conn)
		s.failed(sent, err)
	}
}

// connection returns the connection, a new one after a failure.
func (s *sender) connection() (*kafka.Conn, error) {
	if s.conn != nil && s.broken.Load() == s.conn {
		s.drop()
	}
	if s.conn != nil {
		return s.conn, nil
	}
	conn, err := s.writer.cluster.Conn(kafka.Produce, s.addr)
	if err == nil {
		s.conn = conn
	}
	return conn, err
}

func (s *sender) drop() {
	if s.conn != nil {
		s.writer.cluster.Drop(s.conn)
		s.conn = nil
	}
}

// failed handles a request that got no response.
func (s *sender) failed(sent []sending, err error) {
	size := 0
	for _, x := range sent {
		size += len(x.batch.data)
	}
	err = kafka.ExplainProduce(err, size)
	for _, x := range sent {
		s.writer.stats.retry(err)
		s.writer.answered(x.partition, x.batch, outcome{offset: -1, err: err})
	}
}

// answered passes the outcome of each batch in a response to the writer. A refusal may name the
// partition's new leader, which is then stored in the cluster's metadata.
func (s *sender) answered(sent []sending, resp *wire.ProduceResponse) {
	for _, x := range sent {
		got := resp.Partition(x.partition.tp.Topic, x.partition.tp.Partition)
		switch {
		case got == nil:
			s.writer.answered(x.partition, x.batch, outcome{offset: -1, err: errNoAnswer})
		case got.Code != int16(sarama.ErrNoError):
			err := &kafka.Error{Op: "produce", Code: sarama.KError(got.Code)}
			s.writer.stats.retry(err)
			s.writer.answered(x.partition, x.batch, outcome{
				-1, err, s.writer.cluster.Learn(got, resp.Brokers), got.RecordErrors,
			})
		default:
			s.writer.answered(x.partition, x.batch, outcome{offset: got.Offset})
		}
	}
}

func hasCode(err error, code sarama.KError) bool { return errors.Is(err, code) }
