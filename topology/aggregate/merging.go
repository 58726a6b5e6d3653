package aggregate

import (
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// A key may get a thousand records between two barriers. If nothing downstream needs each of its
// rows (verb.Context.Merges), fold.held keeps only the last record of the key, without its value.
// The row is computed only when that record is emitted: at the barrier, or earlier to free memory.
//
// A formula is still evaluated for each record, because on_error applies to each record for which
// it fails. The held record then has the last row that has not failed.

// addAndHold is add for a key whose result is put off.
func (f *fold) addAndHold(b *record.Batch, group record.KeyGroup, r *record.Record, entry []byte) (err error) {
	var row []byte
	// The row is computed at once for a formula (see above), and for a single count(), whose row is
	// only a copy of the counter.
	if f.onlyCounts || f.rows.formulas != nil {
		row, err = f.add(b, group, r, entry)
	} else {
		err = f.accumulate(group, r, entry)
	}
	if err != nil {
		return err
	}

	r.Value = row
	return step.Fatal(f.held.Hold(r))
}

// release appends held results to b. It stops when done reports true, when their values reach the
// given size in bytes, or when it has appended a full chunk of rows (the constant named emitted).
func (f *fold) release(b *record.Batch, bytes int, done func() bool) error {
	for count := 0; count < emitted && bytes > 0 && !done(); count++ {
		if err := f.held.Release(b); err != nil {
			return err
		}

		r := &b.Records[len(b.Records)-1]
		if err := f.complete(b, r); err != nil {
			return err
		}
		bytes -= len(r.Value)
	}
	return nil
}

var errLostEntry = errors.New("the state lacks a key whose row is still to be emitted")

// complete gives a released record the current row of its key, unless it has a row.
//
// Accumulators.Admit has refused each record with which a result would fail, so an error here means
// that the state is corrupt. It ends the attempt. on_error could not apply in any case, because the
// held record has no value for a dead letter.
func (f *fold) complete(b *record.Batch, r *record.Record) error {
	if r.Value != nil {
		return nil
	}
	entry, found, err := f.get(f.ctx.Group(r), r.Key)
	if err != nil {
		return err
	}
	if !found {
		return step.Fatal(fmt.Errorf("key %q: %w", r.Key, errLostEntry))
	}
	if r.Value, err = f.rows.row(b, entry[f.header.size:]); err != nil {
		return step.Fatal(fmt.Errorf("the row of key %q cannot be computed from the state: %w", r.Key, err))
	}
	return nil
}

// mergingPart is ProcessPart for an operator that holds results. While the held results exceed
// their memory limit, it only releases some, and takes no further record. The exception is Process,
// which passes math.MaxInt as bytes because it needs all records processed.
func (o *Operator) mergingPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	held, room := o.fold.held, bytes
	if held.IsFull() && bytes < math.MaxInt {
		room = 0
	}
	if rest, err = o.Each.Part(b, room); err != nil {
		return nil, err
	}
	return rest, o.fold.release(b, bytes, func() bool { return !held.IsFull() })
}

// emitHeld appends a part of the held results to b, and reports whether more remain.
func (f *fold) emitHeld(b *record.Batch) (more bool, err error) {
	if f.held == nil {
		return false, nil
	}
	err = f.release(b, emittedBytes, f.held.IsEmpty)
	return !f.held.IsEmpty(), err
}
