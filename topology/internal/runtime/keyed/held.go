package keyed

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
)

// An operator that does not sort by time normally handles each record as it arrives. But sometimes
// it must hold records back, and handle them later in their order of arrival:
//
//   - A lookup gets an order while its table of shops is still loading.
//   - One record has more results than fit into one part, and the next records must not overtake
//     it.
//   - An edit has set order: arrival, and the state still has records that were waiting to be
//     sorted.
//
// Held records use the same queue as timers, which sorts its items by time, key and a byte string
// called the order. They get the earliest time, record.Beginning, so that they leave first. Their
// order has a sequence number, followed by the origin if the record has one of its own.
//
// Items with the same time leave key by key. While a table is loading (Options.Holds), the records
// of different keys must keep their order too, so the sequence number is added to their time as
// well. Releases with plan version 2 did not add it.

// afterHeld returns a time after all held records, and before every event time.
func (o *Operator) afterHeld() int64 {
	if o.opts.Holds != nil && !o.opts.Ordered {
		// This leaves room for the sequence numbers that hold adds to record.Beginning.
		return record.Beginning / 2
	}
	return record.Beginning + 1
}

// holds reports whether r must wait. With Options.Holds, a selected record waits while the table is
// loading, and after that while earlier records are still held. With Options.Arrival, every record
// waits while others are held.
func (o *Operator) holds(r *record.Record) bool {
	if o.opts.Holds != nil {
		return (o.watermark.Loading || o.holding()) && o.opts.Holds(r)
	}
	return o.opts.Arrival && o.holding()
}

// holding reports whether the queue may have held records. A queue that is not ready after a
// restore cannot tell, so it counts as having some.
func (o *Operator) holding() bool { return !o.queue.Ready() || o.queue.Next() < o.afterHeld() }

// hold queues the record of the call behind the other held records of its key.
func (o *Operator) hold(r *record.Record) error {
	at := record.Beginning
	if o.opts.Holds != nil && !planted.Is(planted.ReleaseByKey) {
		at += int64(o.queue.Sequence())
	}
	return o.buffer(r, at, o.arrivalOrder(r))
}

// arrivalOrder returns the order of a held record, without its last sequence number.
func (o *Operator) arrivalOrder(r *record.Record) []byte {
	order := append(o.order[:0], recordClass)
	if r.Stamp != nil && r.Stamp.Origin != "" {
		order = append(binary.BigEndian.AppendUint64(order, o.queue.Sequence()), r.Stamp.Origin...)
	}
	return order
}

// isRecord reports whether an order is that of a record. The length tells it from firstOrder, which
// has the same class.
func isRecord(order []byte) bool { return len(order) > sequenceSize && order[0] == recordClass }

// hasArrivalOrder reports whether the order of a record has a sequence number after its class, as
// that of a held record or a backlog does. An Ordered operator without a sort key has the origin
// there. The first two bytes of a sequence number are zero. Those of an origin are not, because it
// begins with the name of its source, or has the partition -1.
func hasArrivalOrder(order []byte) bool { return order[1] == 0 && order[2] == 0 }

// renumbered returns the order with which a queued record is held behind all others.
func (o *Operator) renumbered(order []byte) []byte {
	rest := order[1:]
	if hasArrivalOrder(order) {
		rest = rest[sequenceSize:]
	}
	o.order = append(binary.BigEndian.AppendUint64(append(o.order[:0], recordClass), o.queue.Sequence()), rest...)
	return o.order
}

// restoreHeldOrigin gives o.stored the origin in the order of its item. The order lacks its
// last sequence number.
func (o *Operator) restoreHeldOrigin(order []byte) {
	if len(order) > 1+sequenceSize {
		o.stored.Stamp = o.stamps.New(o.stored.Due(), order[1+sequenceSize:])
	}
}

// releaseBuffered turns the records that the operator has buffered while it was Ordered into held
// ones. They then come first, and do not wait for the watermark. Only records take sequence numbers,
// so a queue with nothing but timers is not read.
func (o *Operator) releaseBuffered() (err error) {
	if !o.queue.Sequenced() {
		return nil
	}
	for from := record.Beginning + 1; from < record.EndOfTime && err == nil; {
		from, err = o.queue.MoveToFront(from, record.EndOfTime, isRecord, o.renumbered)
	}
	return err
}

// InOrder reports whether every later record of the key is due at c.Time or later. Only an Ordered
// operator can promise that. The result is also false until c.Time is beyond Call.Renewed, because
// up to that time a record may wait at a place after its due time.
func (c *Call) InOrder() bool { return c.inOrder && c.Time > c.Renewed() }

// WasSorted is for a source that has no event time now. It reports whether the record was queued
// before an edit, while the source still had event time. Only then does a record leave the queue
// with an origin.
func (c *Call) WasSorted() bool {
	return c.cause == &c.op.stored && c.cause.Stamp != nil && c.cause.Stamp.Origin != ""
}

// Loading reports whether a table upstream is still loading.
func (c *Call) Loading() bool { return c.op.watermark.Loading }
