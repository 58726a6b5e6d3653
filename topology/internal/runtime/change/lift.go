package change

import (
	"bytes"

	"github.com/weirstream/weir/internal/contracts/traced"
	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A filter or a map is written for single rows, but a table travels as changes, each with an old
// and a new row. This file lifts such an operator to changes: it applies it to both rows, and makes
// changes of the two results. If they have different keys, that is a deletion and an insert.

// Pack returns a change in the memory of b.
func Pack(b *record.Batch, before, after []byte) []byte {
	return Append(b.Alloc(Size(before, after))[:0], before, after)
}

// repack returns a change with the given rows. It returns change itself if that is valid and has
// those rows already, which saves a copy after a filter or a key change. Otherwise it uses the
// memory of b.
func repack(b *record.Batch, change, before, after []byte) []byte {
	if was, is, _ := Rows(change); Same(was, before) && Same(is, after) {
		return change
	}
	return Pack(b, before, after)
}

// Unpack is a step.Func that replaces a change by its new row, or by a tombstone. It drops a final
// change, which only declares that a row will not change again (final.go).
type Unpack struct{}

// Apply implements step.Func.
func (Unpack) Apply(_ *record.Batch, r *record.Record) (keep bool, err error) {
	if IsFinal(r.Value) {
		return false, nil
	}

	_, r.Value, err = Rows(r.Value)
	return err == nil, err
}

// Errors tells where the errors of rows go.
type Errors struct {
	// Reject applies on_error to a new row that has failed.
	Reject step.Reject
	// Failing holds such errors until the checkpoint, so that a later change of the row can cancel
	// them. It may be nil.
	Failing *failing.Rows
	// KeepsFormer is true if a row whose new version fails keeps its previous results until the
	// barrier. If a later version succeeds before then, the readers see one update instead of a
	// deletion and an insert; see former.go. The input must have no final changes, because
	// resumeFormer would turn one into an ordinary update.
	KeepsFormer bool
	// Filtered, unless it is nil, gets each change whose new row has neither a result nor an error.
	// The planner uses it to count the rows that the filter for a NOT NULL column drops.
	Filtered func(*record.Record)
	// Copying is nil unless the operator passes unknown deletions on; see unknown.go.
	Copying *Copying
	// CarriesUnions is true on the way to a sink that copies an Avro union. A change with equal results
	// then passes, because the branch may differ; see package traced.
	CarriesUnions bool
}

// lifted applies an operator to both rows of each change.
type lifted struct {
	verb.Operator
	errs Errors
	// former has the rows whose deletions are put off until the barrier; see former.go.
	former formerRows
	// failed is true if the new row of the current change has an error, and waits is true if that
	// error waits for the barrier.
	failed, waits bool
	// current is the change whose old or new row the wrapped operator is processing.
	current *record.Record
	// retracting is true while the wrapped operator is processing an old row.
	retracting bool
	// out collects the results of the batch. one is the batch of a single row that the wrapped
	// operator gets.
	out, one []record.Record
	// excused is nil unless the pipeline may have ignored (excused) the errors of some rows before
	// an edit. It then computes the results that such rows had, to delete them; see excused.go.
	excused *excusing
	// marksMoves is true if a deletion is marked when its row has only moved to another key or
	// branch. Package netchange can then hold the deletion until the insertion arrives; see
	// movedHeader.
	marksMoves bool
	// apply adds the results of one change to out.
	apply func(*record.Batch, *record.Record) error
}

// Lift returns an operator for changes, which wraps the operator for rows that build returns. The
// wrapped operator must have no state and at most one result for each record. It may change the key
// or choose a branch. A row without a result counts as absent. An error in an old row cancels the
// error that the row had when it was new, unless a checkpoint has reported that.
func Lift(errs Errors, build func(step.Reject) (verb.Operator, error)) (verb.Operator, error) {
	l := new(lifted)
	l.apply = l.change
	return l, l.build(errs, build)
}

// build creates the wrapped operator, with a step.Reject that tells old rows from new ones. The
// error of a new row goes to errs.Reject. An old row has already had its error when it was new, so
// its error only cancels that one. A final change cancels nothing, because its row stays.
func (l *lifted) build(errs Errors, build func(step.Reject) (verb.Operator, error)) (err error) {
	l.errs = errs
	l.Operator, err = build(func(r *record.Record, cause error) error {
		change := l.current
		// l.apply has already decoded this change, so Rows cannot fail.
		before, after, _ := Rows(change.Value)
		if !l.retracting {
			errs.Failing.Begin(change.Group, failing.ID{Key: change.Key, Row: after})
			err := errs.Reject(r, cause)
			l.failed, l.waits = true, errs.Failing.HasHeld()
			return err
		}

		if before != nil && !IsFinal(change.Value) {
			errs.Failing.Retract(change, failing.ID{Key: change.Key, Row: before})
		}
		return nil
	})
	return err
}

// Process implements verb.Operator.
func (l *lifted) Process(b *record.Batch) error {
	in := b.Records
	l.out = l.out[:0]
	for i := range in {
		if err := l.take(b, &in[i]); err != nil {
			return err
		}
	}
	clear(in)
	b.Records, l.out = l.out, in
	return nil
}

// take adds the results of r to out. If the new row fails and its error is held until the barrier,
// putOff may hold back the deletion of the old result too. resumeFormer first checks whether r
// follows such a failed row.
func (l *lifted) take(b *record.Batch, r *record.Record) error {
	if l.former.bytes > 0 {
		if err := l.resumeFormer(b, r); err != nil {
			return err
		}
	}

	first := len(l.out)
	l.current, l.failed, l.waits = r, false, false
	err := l.apply(b, r)
	if err == nil && l.waits {
		l.putOff(r, first)
	}
	return err
}

// change applies the step to the old and the new row of a change. If both results have the same
// key, it emits one change, or nothing if they are equal. Otherwise it emits a deletion of the old
// result, and then an insertion of the new one.
func (l *lifted) change(b *record.Batch, r *record.Record) error {
	before, after, err := Rows(r.Value)
	if err != nil {
		return err
	}
	if IsFinal(r.Value) {
		return l.final(b, r, before)
	}
	if l.errs.Copying != nil && IsUnknownDeletion(r) {
		return l.passUnknown(b, r)
	}

	was, err := l.row(b, r, before, true)
	// An old row without a result may have had one before an edit; see excused.go.
	if err == nil && was.Value == nil && l.excused != nil {
		err = l.deleteExcused(b, r, before)
	}
	if err != nil {
		return err
	}
	is, err := l.row(b, r, after, false)
	if err != nil {
		return err
	}
	// The old result needs a deletion of its own if no new result replaces it under the same key
	// and in the same branch (Side).
	if was.Value != nil && (is.Value == nil || was.Side != is.Side || !bytes.Equal(was.Key, is.Key)) {
		was.Value = repack(b, r.Value, was.Value, nil)
		if l.marksMoves && is.Value != nil {
			MarkMoved(&was)
		}
		l.out, was.Value = append(l.out, was), nil
	}
	if is.Value != nil && (!Same(was.Value, is.Value) || l.errs.CarriesUnions && traced.Has(r)) {
		is.Value = repack(b, r.Value, was.Value, is.Value)
		l.out = append(l.out, is)
	}
	return nil
}

// row returns the operator's result for one row of r. Its value is nil if there is none. retracting
// is true for the old row. It overwrites b.Records with the operator's results.
func (l *lifted) row(b *record.Batch, r *record.Record, row []byte, retracting bool) (record.Record, error) {
	if row == nil {
		return record.Record{}, nil
	}
	l.one = append(l.one[:0], *r)
	l.one[0].Value, l.retracting, b.Records = row, retracting, l.one
	if err := l.Operator.Process(b); err != nil {
		return record.Record{}, err
	}
	if len(b.Records) > 0 {
		return b.Records[0], nil
	}

	// A new row without a result and without an error has been filtered out.
	if l.errs.Filtered != nil && !retracting && !l.failed {
		l.errs.Filtered(r)
	}
	return record.Record{}, nil
}

// RejectRows returns reject for records that hold changes. The rejected record has the new row, or
// the old one if the change deletes it.
func RejectRows(reject step.Reject) step.Reject {
	return func(r *record.Record, cause error) error {
		row := *r
		if r.Value != nil {
			before, after, err := Rows(r.Value)
			if err != nil {
				return err
			}
			row.Value = after
			if after == nil {
				row.Value = before
			}
		}
		return reject(&row, cause)
	}
}
