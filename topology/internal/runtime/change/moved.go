package change

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// movedHeader marks the deletion of a row that has only moved to another key. Such a move makes two
// changes, a deletion and an insertion, which may pass different subtasks. With the mark, package
// netchange can hold the deletion until the insertion comes. The results of a marked change inherit
// the mark. It is only a hint: a filter may drop the insertion, and a step may lose the mark.
const movedHeader = record.InternalPrefix + "moved"

// onlyMoved is shared by all records without other headers.
var onlyMoved = []record.Header{{Value: []byte(movedHeader)}}

// MarkMoved declares that the old row of r continues under another key.
func MarkMoved(r *record.Record) {
	if len(r.Headers) == 0 {
		r.Headers = onlyMoved
	} else if !IsMoved(r) {
		// The mark goes first, because other steps look for their own mark in the last header.
		r.Headers = slices.Concat(onlyMoved, r.Headers)
	}
}

// IsMoved reports whether r has the mark of MarkMoved, which it may have inherited from the change
// that it was computed from.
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
