package change

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A guard is a condition under which SQL ignores the error of an expression, because the query
// excludes the row anyway; see compile/dag/excused.go. The error is then excused. An edit can
// remove the guard while the readers still have results from such rows, and this file deletes those
// results when their rows change.

// LiftExcused turns an operator for rows into one for changes, where errors may have been excused
// before an edit. The argument excused is the same operator with all errors excused. If the old row
// of a change fails today, excused computes the result that the row had while a guard still
// applied, and a deletion of that result is emitted.
//
// But the row may have gone to on_error instead, and then had no result. A reader must therefore
// ignore the deletion of a row that it does not have. If some readers cannot, pass true for marked.
// Each such deletion then gets a header, and a SelectExcused before each reader keeps or drops it.
func LiftExcused(
	errs Errors, build func(step.Reject) (verb.Operator, error), excused verb.Operator, marked bool,
) (verb.Operator, error) {
	l := &lifted{excused: &excusing{lifted: lifted{Operator: excused}, marked: marked}}
	l.apply = l.change
	return l, l.build(errs, build)
}

// excusing computes the results that old rows had while their errors were excused.
type excusing struct {
	lifted
	// marked is true if each deletion gets excusedHeader; see LiftExcused.
	marked bool
}

// excusedHeader is the value of the header that marks such a deletion. The next step,
// SelectExcused, removes the header.
const excusedHeader = record.InternalPrefix + "excused"

// SelectExcused is a step.Func that keeps or drops the marked deletions of LiftExcused.
type SelectExcused struct{ Keep bool }

// Apply implements step.Func.
func (s SelectExcused) Apply(_ *record.Batch, r *record.Record) (keep bool, err error) {
	last := len(r.Headers) - 1
	if last < 0 || string(r.Headers[last].Value) != excusedHeader {
		return true, nil
	}

	r.Headers = r.Headers[:last:last]
	return s.Keep, nil
}

// deleteExcused is called if the old row of r has no result. It emits the deletion of the result
// that the row would have with all errors excused, if there is one. The deletion is not combined
// with the new row's result into one update. If the two results were equal, that update would be
// dropped as no change, and a reader that never had the old result would not get the new one.
func (l *lifted) deleteExcused(b *record.Batch, r *record.Record, before []byte) error {
	was, err := l.excused.row(b, r, before, true)
	if was.Value != nil {
		was.Value = Pack(b, was.Value, nil)
		if l.excused.marked {
			was.Headers = append(slices.Clip(was.Headers), record.Header{Value: []byte(excusedHeader)})
		}
		l.out = append(l.out, was)
	}
	return err
}
