package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/relation"
)

// With Flink's mini-batch setting, an aggregate emits only the last row of each changed key at a
// checkpoint. That saves work, but is wrong if a reader needs the intermediate rows or their times.
// This file decides which aggregates may do it.

// batches reports whether a group without a window emits only at checkpoints. That applies only to
// a job, not to a local run. The input must be a stream, because the aggregate operator does not
// support it over a table.
func (l *lowering) batches(r *relation.Relation) bool {
	return l.Script.Session.MiniBatch && l.Local == nil && isStream(r.Query.Input) && !slices.Contains(l.unbatched, r)
}

// readStepByStep returns the relations that must not use mini-batches, because skipping their
// intermediate rows could change the rows that an output has in the end. The rows of a mini-batch
// have no event time, and no order among their keys.
func (l *lowering) readStepByStep() (list []*relation.Relation) {
	for _, out := range l.Outputs {
		// The operators of a pipeline file may read these rows by their event time.
		if isOfPipeline(out.Target) && l.timed[out.Relation] {
			list = upstream(list, out.Relation)
		}
	}

	for _, r := range relationsOf(l.Outputs) {
		// PROCTIME() of a changing row is the timestamp of its last change.
		if r.Updating && r.Query != nil && slices.ContainsFunc(r.Columns, relation.Column.ReadsProcTime) {
			list = upstream(list, r)
		}
		if !l.readsByTime(r) {
			continue
		}
		for _, in := range r.Inputs() {
			list = upstream(list, in)
		}
	}
	return list
}

// readsByTime reports whether the rows that r has in the end depend on when, or in which order, the
// rows of its inputs change. That holds for a step that measures time, for an aggregate such as
// LAST_VALUE, for TO_CHANGELOG, for the step that picks the latest of several rows with one key in a
// sink, and for a query that stores PROCTIME() with each row.
func (l *lowering) readsByTime(r *relation.Relation) bool {
	switch {
	case needsTime(r), l.expiry.hasTTL(r), l.expiry.windows.Closes(r), r.Query != nil && arrivalUseOf(r) != nil:
		return true
	case listsChanges(r):
		return true
	case r.Rank != nil:
		return r.Rank.LatestWins && !r.Rank.UniqueKey
	}
	return r.Query != nil && r.Query.Once
}
