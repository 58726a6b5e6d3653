package keyed

import "github.com/weirstream/weir/record"

// A handler can save work by collecting the records of a batch, and then updating each key once. It
// calls Defer for each record, does the work in Finish, and calls ReturnTo before it emits the
// results of a record.

// Finisher is a Handler that leaves work until the end of a batch, to do it once for each key. The
// Operator tests its handler for this interface. Without it, Call.Defer always reports false.
type Finisher interface {
	// Finish does that work. The Operator calls it before it handles any barrier, timer or queued
	// record. An error ends the attempt.
	Finish(c *Call) error
}

// Defer reports whether the record of the call stays valid until a call of Finisher.Finish. If not,
// as in an Ordered operator, the handler must do the work at once. bytes estimates the memory that
// the deferred work and its results take. It counts towards the size of the current part, so that
// the part ends in time.
func (c *Call) Defer(bytes int) bool {
	if c.op.defers {
		c.op.outBytes += bytes
	}
	return c.op.defers
}

// ReturnTo makes c the call of a record whose work was deferred, so that the next results are those
// of r. All results of one record must be emitted together.
func (c *Call) ReturnTo(r *record.Record) {
	if c.op.defers && r != c.cause {
		c.cause, c.emitted = r, 0
		c.Key, c.Group = r.Key, c.op.ctx.Group(r)
		c.begin(r)
	}
}

// finish lets the handler do what it has deferred.
func (o *Operator) finish() error {
	if !o.defers {
		return nil
	}

	err := o.finisher.Finish(&o.call)
	o.defers = false
	return err
}
