package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// Flusher is a Handler that puts results off, to compute them once for each key. It emits them at
// the barrier, or when it is full. It must not be Ordered.
type Flusher interface {
	// IsFull reports whether the results that are put off have reached their limit. It stays true
	// until Unflushed has returned nil.
	IsFull() bool
	// Unflushed returns the last record of the next key that owes a result, or nil. The record must stay
	// valid until the next record arrives.
	Unflushed() *record.Record
	// Flush emits the result for that record. An error ends the attempt.
	Flush(c *Call, r *record.Record) error
}

// flushedRecords is the number of results in one part, which is about the size of a batch.
const flushedRecords = 1024

// mustFlush reports whether the handler has to emit what it has put off before it takes further
// records.
func (o *Operator) mustFlush() bool { return o.flusher != nil && o.flusher.IsFull() }

// flush appends a part of the results that the handler has put off to b, and reports whether it has.
func (o *Operator) flush(b *record.Batch) (flushed bool, err error) {
	if o.flusher == nil {
		return false, nil
	}

	spare, before := o.out, len(b.Records)
	o.out, o.outBytes = b.Records, 0
	defer func() { b.Records, o.out = o.out, spare }()
	defer step.Recover(&err)
	for len(o.out) < before+flushedRecords && o.outBytes < partBytes {
		r := o.flusher.Unflushed()
		if r == nil {
			break
		}
		c := o.newCall(b, r)
		c.Key, c.Group = r.Key, o.ctx.Group(r)
		c.begin(r)
		if err := o.flusher.Flush(c, r); err != nil {
			return false, err
		}
	}
	return len(o.out) > before, nil
}
