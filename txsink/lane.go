package txsink

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// Lane is one subtask's handle on the Writer. It accumulates records into batches. The subtask's
// goroutine owns it, except where a comment says otherwise.
type Lane struct {
	writer  *Writer
	subtask int
	// gather has the open batch of each partition, indexed by output and partition. filled lists
	// those that have received records since they were last flushed.
	gather [][]gathering
	filled []*gathering
	// since is when the open batches began to linger (to wait for more records, as with Kafka's
	// linger.ms), or zero if they are not lingering. overdue wakes the subtask when that wait ends.
	since   time.Time
	overdue *time.Timer
	// now is the period to which new records belong.
	now        *period
	compressor wire.Compressor
	// held counts the bytes gathered and not yet acknowledged. Any goroutine changes it.
	held atomic.Int64
	// periods are those not yet acknowledged, oldest first, guarded by the writer's lock.
	periods []*period
}

// gathering is the open batch of one partition.
type gathering struct {
	partition *partition
	slab      *slab
	// identity is the identity of the last batch, and sequence is the next sequence number.
	identity record.Identity
	sequence int32
	// expected estimates the size of the next batch. It is a maximum of recent sizes that decays by
	// half with each batch.
	expected int
	// listed is true while the gathering is in Lane.filled.
	listed bool
}

// period tracks the writes of one lane to one transaction.
type period struct {
	lane     *Lane
	identity record.Identity
	// turn numbers the periods of a lane. Every barrier passes every lane, so periods with the same
	// turn belong to the same transaction.
	turn int
	// Barrier ends the period: it sets closed, and checkpoint to the ID of the barrier.
	checkpoint record.CheckpointID
	closed     bool
	open       int // batches not acknowledged, guarded by the writer's lock
}

// Begin sets the first transaction. It is called once, before the first Write.
func (l *Lane) Begin(first record.Identity) { l.start(first) }

func (l *Lane) start(id record.Identity) {
	turn := 0
	if l.now != nil {
		turn = l.now.turn + 1
	}
	l.now = &period{lane: l, identity: id, turn: turn}
	l.writer.mu.Lock()
	l.periods = append(l.periods, l.now)
	l.writer.mu.Unlock()
}

// Full reports whether the lane applies backpressure, because its unacknowledged bytes have reached
// WriterOptions.Buffer. The subtask is woken when that ends.
func (l *Lane) Full() bool { return l.held.Load() >= l.writer.opts.Buffer }

// Bytes returns the lane's unacknowledged bytes and their limit. Any goroutine may call it.
func (l *Lane) Bytes() (held, limit int64) { return l.held.Load(), l.writer.opts.Buffer }

// Write copies results into the batches of an output. The caller must set each record's Group. The
// record goes to the partition Group modulo the output's partition count, which must belong to this
// lane. Write stops with a *record.RefusedError at the first record that WriterOptions.Limits does
// not allow.
func (l *Lane) Write(output int, records []record.Record) error {
	held, err := l.gatherAll(output, records)
	l.held.Add(int64(held))
	return err
}

// gatherAll does the work of Write, and returns the number of bytes that it has added to batches.
func (l *Lane) gatherAll(output int, records []record.Record) (held int, err error) {
	parts, out := l.gather[output], &l.writer.limits[output]
	n, limits := record.KeyGroup(len(parts)), out.topic.Limits()
	topicBytes, screens := limits.BatchBytes(l.compressor.Codec != wire.None), limits.Screens()
	batchBytes := min(l.writer.opts.BatchBytes, topicBytes)
	for i := range records {
		r := &records[i]
		// most is an upper bound for the encoded bytes of r. alone is true if r needs its own
		// batch.
		g, most, alone := &parts[r.Group%n], wire.Bound(r), false
		// l.screen checks r against the topic's limits. That is needed only if the topic has rules
		// for single records (screens), such as a required key, or if r may exceed its size limit.
		if screens || most+wire.BatchOverhead > topicBytes {
			if alone, err = l.screen(limits, r, i); err != nil {
				return held, err
			}
		}
		// Finish the open batch first if r needs its own, or would exceed the limit of records or
		// bytes.
		if g.slab != nil && (alone || g.slab.Count >= l.writer.opts.BatchRecords || g.slab.Len()+most > batchBytes) {
			if err = l.seal(g); err != nil {
				return held, err
			}
		}
		if g.slab == nil {
			l.begin(g)
			l.writer.warnExpired(out, limits, r)
		}
		before := g.slab.Len()
		if before+most > cap(g.slab.Room()) {
			g.slab = l.writer.slabs.grow(g.slab, before+most)
		}
		g.slab.add(r)
		held += g.slab.Len() - before
		if alone {
			if err = l.seal(g); err != nil {
				return held, err
			}
		}
	}
	return held, nil
}

// begin opens a batch with about the capacity that recent batches needed.
func (l *Lane) begin(g *gathering) {
	g.slab = l.writer.slabs.take(g.expected)
	l.held.Add(int64(g.slab.Len()))
	if !g.listed {
		g.listed = true
		l.filled = append(l.filled, g)
	}
}

// Flush sends the open batches once the linger time has passed. The subtask calls it when idle. A
// partition with unacknowledged batches keeps accumulating, so that a slow leader gets a few large
// batches instead of many small ones. The subtask is woken when all batches of such a partition
// are acknowledged.
func (l *Lane) Flush() {
	if !l.lingers() {
		l.flush((*Writer).keepsUp)
	}
}

// lingers reports whether the open batches should wait for more records. A timer wakes the subtask
// at the end of the linger time.
func (l *Lane) lingers() bool {
	linger := l.writer.opts.Linger
	// A full lane must not wait: its subtask writes no more until some batches are acknowledged.
	if linger == 0 || len(l.filled) == 0 || l.Full() {
		return false
	}
	if !l.since.IsZero() {
		return time.Since(l.since) < linger
	}
	l.since = time.Now()
	if l.overdue == nil {
		l.overdue = time.AfterFunc(linger, func() { l.writer.opts.Wake(l.subtask) })
	} else {
		l.overdue.Reset(linger)
	}
	return true
}

// flush seals the open batch of each partition p for which now(l.writer, p) returns true. The other
// batches stay open and listed in l.filled.
func (l *Lane) flush(now func(*Writer, *partition) bool) {
	l.since = time.Time{}
	late := l.filled[:0]
	for _, g := range l.filled {
		if g.slab != nil && !now(l.writer, g.partition) {
			late = append(late, g)
			continue
		}
		g.listed = false
		if g.slab != nil {
			if err := l.seal(g); err != nil {
				l.writer.fail(err)
			}
		}
	}
	l.filled = late
}

// Barrier ends this lane's writes to the transaction of checkpoint n, and switches to next.
// WriterOptions.Acked is called once all earlier writes are acknowledged.
func (l *Lane) Barrier(n record.CheckpointID, next record.Identity) {
	l.flush(func(*Writer, *partition) bool { return true })
	w := l.writer
	w.mu.Lock()
	l.now.checkpoint, l.now.closed = n, true
	acked := l.settle()
	w.mu.Unlock()
	l.report(acked)
	l.start(next)
}

// seal turns the records in g into a batch and queues it. Within a transaction, the batch has the
// identity of the current period, and sequence numbers start at 0 for each identity. Without
// transactions, the period's identity is zero. The batch then has the writer's idempotent producer
// ID, or none if Writer.Identify has not obtained one.
func (l *Lane) seal(g *gathering) error {
	id := l.now.identity
	if g.identity != id {
		g.identity, g.sequence = id, 0
	}
	producer := l.writer.producer
	if producer.ID >= 0 {
		producer.Sequence = g.sequence
	}
	if !id.IsZero() {
		producer = wire.Producer{ID: id.ProducerID, Epoch: id.Epoch, Sequence: g.sequence, Transactional: true}
	}
	held := g.slab.Len()
	data, err := g.slab.Seal(producer, &l.compressor)
	if err != nil {
		return fmt.Errorf("compress a record batch for %v: %w", g.partition.tp, err)
	}
	b := &batch{
		identity: id, sequence: g.sequence, slab: g.slab, period: l.now, data: data, records: g.slab.Count, held: held,
	}
	g.sequence = sequenceAfter(g.sequence, b.records)
	g.slab, g.expected = nil, max(held, g.expected/2)
	return l.writer.enqueue(g.partition, b)
}

// sequenceAfter returns the sequence number after a batch. Sequence numbers wrap to 0 after 2^31-1,
// even within a batch (org.apache.kafka.common.record.DefaultRecordBatch.incrementSequence).
func sequenceAfter(sequence int32, records int) int32 {
	return int32((int64(sequence) + int64(records)) & 0x7fffffff)
}

// settle removes the leading periods that are closed and fully acknowledged, and returns their
// checkpoints. The caller holds the writer's lock.
func (l *Lane) settle() (acked []record.CheckpointID) {
	for len(l.periods) > 0 && l.periods[0].closed && l.periods[0].open == 0 {
		acked = append(acked, l.periods[0].checkpoint)
		l.periods = l.periods[1:]
	}
	return acked
}

func (l *Lane) report(acked []record.CheckpointID) {
	for _, n := range acked {
		l.writer.opts.Acked(l.subtask, n)
	}
}
