package keyed

import "github.com/weirstream/weir/record"

// LastDue returns a time after which none of the records is due that wait in the operator now.
func (o *Operator) LastDue() (_ int64, err error) {
	if o.lastDue < record.EndOfTime {
		return o.lastDue, nil
	}
	// The queue was restored with records, whose times only its trees know.
	for !o.queue.Ready() && err == nil {
		err = o.queue.Absorb()
	}
	if err != nil {
		return 0, err
	}
	return o.queue.Last()
}

// HasHandled reports whether the queue has no record or timer for the given time or an earlier one.
func (o *Operator) HasHandled(due int64) bool { return o.queue.Ready() && o.queue.Next() > due }
