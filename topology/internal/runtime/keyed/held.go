package keyed

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
)

// An operator that does not sort by time normally handles each record as it arrives. But sometimes
// it must hold records back, and handle them later in their order of arrival:
//
//   - A lookup gets a sale while its table of shops is still loading.
//   - One record has more results than fit into one part, and the next records must not overtake
//     it.
//   - An edit has set order: arrival, and the state still has records that were waiting to be
//     sorted.
//
// Held records use the same queue as timers, which sorts its items by time, key and a byte string
// called the order. They get the earliest time, record.Beginning, so that they leave first. Every
// order begins with a byte called the class, which tells records from timers (stored.go). For a held
// record, a sequence number and the origin follow if it has an origin of its own. The method buffer
// ends the order of every record with one more sequence number, to make it unique.
//
// Items with the same time leave key by key. While a table is loading (Options.Holds), the records
// of different keys must keep their order too, so the sequence number is added to their time as
// well. The held records of plan version 2 lack it.

// afterHeld returns a time after all held records, and before every event time.
func (o *Operator) afterHeld() int64 {
	if o.opts.Holds != nil && !o.opts.Ordered {
		// This leaves room for the sequence numbers that hold adds to record.Beginning.
		return record.Beginning / 2
	}
	return record.Beginning + 1
}

// holds reports whether r must wait. A record for which Options.Holds returns true waits while the
// table is loading, and after that while earlier records are still held. With Options.Arrival, every
// record waits while others are held.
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
	// planted.Is is false except in test builds that contain a bug on purpose.
	if o.opts.Holds != nil && !planted.Is(planted.ReleaseByKey) {
		at += int64(o.queue.Sequence())
	}
	return o.buffer(r, at, o.arrivalOrder(r))
}

// arrivalOrder returns the order of a held record, without the sequence number that buffer appends.
func (o *Operator) arrivalOrder(r *record.Record) []byte {
	order := append(o.order[:0], recordClass)
	if r.Stamp != nil && r.Stamp.Origin != "" {
		order = append(binary.BigEndian.AppendUint64(order, o.queue.Sequence()), r.Stamp.Origin...)
	}
	return order
}

// isRecord reports whether an order is that of a record. A timer that precedes the records of its
// time has the same class (firstOrder), but its order is only that one byte.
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

// restoreHeldOrigin sets the origin of o.stored, a held record that has left the queue, from its
// order. The caller has removed the sequence number that buffer appended to that order.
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
// operator can promise that. A record can also be queued at a place after its due time, and
// Call.Renewed is the latest such place in the key group. So the result is false until c.Time is
// beyond that.
func (c *Call) InOrder() bool { return c.inOrder && c.Time > c.Renewed() }

// WasSorted reports whether the record was queued for sorting before an edit removed the event time
// of its source. Call it only if the source has no event time now. Its new records then have no
// origin, so a record that leaves the queue with one must be from before the edit.
func (c *Call) WasSorted() bool {
	return c.cause == &c.op.stored && c.cause.Stamp != nil && c.cause.Stamp.Origin != ""
}

// Loading reports whether a table upstream is still loading.
func (c *Call) Loading() bool { return c.op.watermark.Loading }
