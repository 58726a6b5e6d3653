package change

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A row that moves to another key makes two changes, which may pass different subtasks. The one that
// takes the row from its old key can have a mark, and its results inherit that. The mark is a hint: a
// filter may drop the other change, and a step may lose the mark.
const movedHeader = record.InternalPrefix + "moved"

// onlyMoved is shared by all records without other headers.
var onlyMoved = []record.Header{{Value: []byte(movedHeader)}}

// MarkMoved declares that the old row of r continues under another key.
func MarkMoved(r *record.Record) {
	if len(r.Headers) == 0 {
		r.Headers = onlyMoved
	} else if !IsMoved(r) {
		r.Headers = slices.Concat(onlyMoved, r.Headers) // other steps expect their header at the end
	}
}

// IsMoved reports whether r or its cause has the mark of MarkMoved.
func IsMoved(r *record.Record) bool {
	return slices.ContainsFunc(r.Headers, func(h record.Header) bool { return string(h.Value) == movedHeader })
}

// LiftMarking turns an operator for rows into one for changes. If the operator gives the two rows
// of an update different keys, it marks the old row as one that continues under another key.
func LiftMarking(errs Errors, build func(step.Reject) (verb.Operator, error)) (verb.Operator, error) {
	l := &lifted{marksMoves: true}
	l.apply = l.change
	return l, l.build(errs, build)
}
