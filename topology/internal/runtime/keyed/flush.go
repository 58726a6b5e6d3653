package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// Flusher is a Handler that postpones its results, so that it computes one for each key instead of
// one for each record. The operator makes it emit them at each barrier, and when it is full. The
// operator must not be Ordered.
type Flusher interface {
	// IsFull reports whether the postponed results have reached their limit. It stays true until
	// Unflushed has returned nil.
	IsFull() bool
	// Unflushed returns the last record of the next key that has a postponed result, or nil. The
	// record must stay valid until the next record arrives.
	Unflushed() *record.Record
	// Flush emits the result for that record. An error ends the attempt.
	Flush(c *Call, r *record.Record) error
}

// flushedRecords is the number of results in one part, which is about the size of a batch.
const flushedRecords = 1024

// mustFlush reports whether the handler has to emit its postponed results before it takes further
// records.
func (o *Operator) mustFlush() bool { return o.flusher != nil && o.flusher.IsFull() }

// flush appends a part of the handler's postponed results to b, and reports whether it has appended
// any.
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
