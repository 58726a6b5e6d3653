package change

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// LiftExcused is Lift for an operator whose errors a guard may have excused before an edit. If an old
// row fails, excused computes the result that it had in that case, and that result is deleted.
//
// The row may instead have been rejected. All readers must therefore ignore the deletion of a row
// that they do not have.
func LiftExcused(
	reject step.Reject, build func(step.Reject) (verb.Operator, error), excused verb.Operator,
) (verb.Operator, error) {
	l := &lifted{excused: &lifted{Operator: excused}}
	l.apply = l.change
	return l, l.build(reject, build)
}

// deleteExcused handles an old row without a result. The deletion is a change of its own, because an
// update to an equal row would be dropped, although the readers may lack that row.
func (l *lifted) deleteExcused(b *record.Batch, r *record.Record, before []byte) error {
	was, err := l.excused.row(b, r, before, true)
	if was.Value != nil {
		was.Value = Pack(b, was.Value, nil)
		l.out = append(l.out, was)
	}
	return err
}
