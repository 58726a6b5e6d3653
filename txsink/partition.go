package txsink

import (
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
)

// maxUnacknowledged limits the in-flight batches of a partition. The broker must remember all of
// them to detect duplicates.
const maxUnacknowledged = kafka.MaxRequests

// batch is a sealed record batch on its way to one partition.
type batch struct {
	identity record.Identity
	// sequence is the sequence number of the first record. It is 0 in the first batch of an identity
	// on this partition. slab is the pooled memory in which the batch was built.
	sequence int32
	slab     *slab
	period   *period
	// data is the encoded batch, in the slab's memory. held is the number of bytes that it counts
	// against the lane's buffer.
	data          []byte
	records, held int
	// done is true once the broker has acknowledged the batch.
	done bool
}

// queue orders the batches of one output partition. It is a state machine without I/O:
//
//   - The first batch of an identity is sent alone. A partition accepts any first sequence number
//     from an unknown producer, so a second batch could overtake a lost first one.
//   - Counting from the oldest unacknowledged batch, only the first window batches may be sent, even
//     if some later ones are acknowledged already. The broker remembers only a producer's last few
//     batches, and could otherwise not recognize the oldest as a duplicate if it is resent.
//   - A batch of the next transaction waits until all batches of the current one are acknowledged.
//   - After a failure, nothing is sent until every in-flight batch has its response. The
//     unacknowledged batches are then resent in order. The broker detects duplicates by their
//     sequence numbers.
type queue struct {
	// window is the number of batches at the front of the queue that may be sent; see above.
	window  int
	batches []*batch
	// sent counts the leading batches that have been sent, including those acknowledged out of
	// order.
	sent int
	// inFlight counts the batches that await a response. failed is true from a failure until the
	// resending begins.
	inFlight int
	failed   bool
	// stopped is set by a fatal answer: nothing is sent any more, the attempt is about to end.
	stopped bool
	// notBefore is when the next try may be made after a failure.
	notBefore time.Time
}

func (q *queue) push(b *batch) { q.batches = append(q.batches, b) }

// next returns the batch to send now and counts it as sent, or nil.
func (q *queue) next(now time.Time) *batch {
	b := q.ready(now)
	if b != nil {
		q.sent++
		q.inFlight++
	}
	return b
}

// ready returns the batch that may be sent now, or nil. Unlike next, it does not mark the batch as
// sent. After a failure, it waits for all requests in flight and for the backoff, and then starts
// again at the first unacknowledged batch.
func (q *queue) ready(now time.Time) *batch {
	if q.stopped {
		return nil
	}
	if q.failed {
		if q.inFlight > 0 || now.Before(q.notBefore) {
			return nil
		}
		q.failed, q.sent = false, 0
	}
	for q.sent < len(q.batches) && q.batches[q.sent].done {
		q.sent++
	}
	if q.sent == len(q.batches) || q.sent >= q.window {
		return nil
	}
	b := q.batches[q.sent]
	// Send nothing behind an unacknowledged batch with sequence 0, or behind a batch of another
	// producer identity. The broker's check of sequences could not keep those in order.
	if q.sent > 0 && (q.batches[0].sequence == 0 && !q.batches[0].done || q.batches[q.sent-1].identity != b.identity) &&
		!planted.Is(planted.WriteAhead) {
		return nil
	}
	return b
}

// verdict is the action that a produce response requires.
type verdict uint8

const (
	again   verdict = iota // the batches are sent again after a pause
	refresh                // the same, after finding the current leader
	written                // the batch is acknowledged
	fatal                  // the attempt must end
)

// answer takes the outcome of b. acked are the batches that are now acknowledged in order.
func (q *queue) answer(b *batch, err error) (v verdict, acked []*batch) {
	q.inFlight--
	class := kafka.Classify(kafka.ProduceBatch, err)
	if class == kafka.OK {
		b.done = true
		return written, q.pop()
	}
	// behind is true if an earlier batch has failed or is not acknowledged yet. Only then is a gap
	// in the sequence numbers to be expected.
	behind := q.failed || q.batches[0] != b
	q.failed = true
	switch {
	case class == kafka.Retry:
		return again, nil
	case class == kafka.Refresh:
		return refresh, nil
	case behind && hasCode(err, sarama.ErrOutOfOrderSequenceNumber):
		// The broker lacks an earlier batch. That batch is sent again, and b after it.
		return again, nil
	default:
		q.stopped = true
		return fatal, nil
	}
}

// resumes returns when a failed partition may send again. ok is false if the queue has not failed,
// is stopped, or has batches in flight, whose responses will wake the sender.
func (q *queue) resumes() (at time.Time, ok bool) {
	return q.notBefore, q.failed && !q.stopped && q.inFlight == 0
}

// pop removes the batches from the front that are acknowledged.
func (q *queue) pop() []*batch {
	n := 0
	for n < len(q.batches) && q.batches[n].done {
		n++
	}
	acked := q.batches[:n]
	q.batches = append([]*batch(nil), q.batches[n:]...)
	q.sent = max(0, q.sent-n)
	return acked
}
