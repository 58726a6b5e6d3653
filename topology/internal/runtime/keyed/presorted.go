package keyed

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// An Ordered operator normally queues each record until the watermark passes it. That is wasted
// work if the upstream operator already emits its results in the order of the queue, which
// verb.Context.Presorted declares.
//
// A record that is due at t then acts as the watermark t, since no earlier record can follow. If no
// item of the queue is due by t, the record bypasses the queue: it goes straight to the handler.
// All other records are buffered as usual. So the records of a restored queue are handled first,
// and the stored state has the same format with and without this shortcut.
//
// In this file, as in Call.LastOfStep, a step is a run of records with the same key and due time.
// It is not a step of the plan.

// bypass tells whether the record of a call has bypassed the queue.
type bypass struct {
	active bool
	// lastOfStep is true if no further record of the key has the same due time.
	lastOfStep bool
}

// catchUp handles the items that precede the first of the records, and decides whether that record
// bypasses the queue.
func (o *Operator) catchUp(b *record.Batch, records []record.Record) error {
	o.bypass = bypass{}
	due := records[0].Due()
	// No record bypasses the queue in these cases:
	//   - The watermark has not passed record.Beginning. Until then, in-flight records, held records
	//     and the initial rows of tables arrive, and need not be in order.
	//   - The watermark is record.Beginning+1. A backfill keeps it there, so that later changes wait
	//     for its scan of the stored rows.
	//   - The record is behind the watermark, or the queue is not ready after a restore.
	if w := o.watermark.Time; w <= record.Beginning+1 || due < w || !o.queue.Ready() {
		return nil
	}
	next := o.queue.Next()
	if next < due {
		fired := 0
		if _, err := o.fireAll(b, o.queue, due, &fired, o.watermark); err != nil {
			return step.Fatal(err)
		}
		next = o.queue.Next()
	}
	// The handler may ask whether its record is the last of a step, which only the following record
	// tells. So a record is buffered if it is the last of its batch, or if the following one has no
	// key and will be rejected.
	if next > due && len(records) > 1 && records[1].Key != nil {
		sameStep := records[1].Due() == due && bytes.Equal(records[1].Key, records[0].Key)
		o.bypass = bypass{active: true, lastOfStep: !sameStep}
	}
	return nil
}

// arriveOrdered buffers a record of an Ordered operator, unless it bypasses the queue. A record
// that bypasses it is buffered after all if the handler calls Call.Resume.
func (o *Operator) arriveOrdered(r *record.Record) error {
	c := &o.call
	// The time of a carried record is from a replaced clock, and cannot be sorted with the others.
	if c.Carried() {
		return o.buffer(r, carriedPlace, o.arrivalOrder(r))
	}
	if o.bypass.active {
		c.inOrder = true
		// With NewValues, no result copies an input record, so buffer drops the headers that Weir's
		// steps add for each other. The handler must see the same record here.
		if o.opts.NewValues {
			r.Headers = record.PublicHeaders(r.Headers)
		}
		if err := o.handler.Record(c, r); err != nil || len(c.resume) == 0 {
			return err
		}
	}
	// The order sorts the items of one time and key. Its first byte puts records before timers.
	order := append(o.order[:0], recordClass)
	if r.Value == nil && o.placesTombstones() {
		order = append(order, tombstoneSortKey...)
	} else if o.opts.SortKey != nil {
		var err error
		if order, err = o.opts.SortKey(order, r); err != nil {
			return err
		}
	}
	// Columns that nothing reads need not be stored.
	if o.ctx.Prune != nil {
		o.ctx.Frame.Load(r)
		r.Value = o.ctx.Prune(c.Batch, r.Value)
	}
	return o.buffer(r, c.Time, r.AppendOrigin(order, o.ctx.Sources))
}

// passRun is a fast path for a handler that only passes its records on (Options.Passes). The record
// in[*done] is known to bypass the queue. passRun emits it and the following ones that do so too,
// without calling the handler, and advances *done. It leaves the last such record to the usual
// path. It also stops once the results have the given number of bytes.
func (o *Operator) passRun(b *record.Batch, in []record.Record, done *int, bytes int) {
	// The usual path validates records, and rejects one without a key.
	if o.validator != nil || in[*done].Key == nil {
		return
	}
	c, next := &o.call, o.queue.Next()
	c.op, c.Batch, c.order = o, b, nil
	c.due = record.NoTime
	for ; *done+2 < len(in) && o.outBytes < bytes; *done++ {
		r := &in[*done]
		// The caller goes on with the record at which this loop stops, as one that bypasses the
		// queue. So the loop passes r only if the next record meets the conditions of catchUp too.
		// One of those is that a record with a key follows it, which is the one at *done+2.
		if due := in[*done+1].Due(); due < o.watermark.Time || due >= next || in[*done+2].Key == nil {
			return
		}
		c.cause, c.Key, c.emitted = r, r.Key, 0
		c.Pass(r.Value)
	}
}
