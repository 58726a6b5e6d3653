package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// Flusher is a Handler that puts results off until the barrier, to compute them once for each key. It
// must not be Ordered.
type Flusher interface {
	// Unflushed returns the last record of the next key that owes a result, or nil. The record must stay
	// valid until the next record arrives.
	Unflushed() *record.Record
	// Flush emits the result for that record. An error ends the attempt.
	Flush(c *Call, r *record.Record) error
}

// flush appends a part of the results that the handler has put off to b, and reports whether it has.
func (o *Operator) flush(b *record.Batch) (flushed bool, err error) {
	h, flushes := o.handler.(Flusher)
	if !flushes {
		return false, nil
	}

	spare := o.out
	o.out, o.outBytes = b.Records, 0
	defer func() { b.Records, o.out = o.out, spare }()
	defer step.Recover(&err)
	for len(o.out) < flushedRecords && o.outBytes < partBytes {
		r := h.Unflushed()
		if r == nil {
			break
		}
		c := o.newCall(b, r)
		c.Key, c.Group = r.Key, o.ctx.Group(r)
		c.begin(r)
		if err := h.Flush(c, r); err != nil {
			return false, err
		}
	}
	return len(o.out) > 0, nil
}

// flushedRecords is the number of results in one part, which is about the size of a batch.
const flushedRecords = 1024
