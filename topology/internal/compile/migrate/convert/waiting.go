package convert

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// This file carries out an action.WaitingRecords for the input records in a stored queue. There are
// three cases. If the records stay in their step, they get the new columns in place. If their stage
// is removed, they move to the queue of the next step. If they do not fit, as when they lack a
// column that is now read, the first one fails the restore. An empty queue always passes.
//
// A waiting record may have a mark, which is a header that lists the accumulators that must skip
// it. For example, a SUM(tip) that an edit adds must skip an older record, which has no column tip.

// withWaitingRecords returns m with the conversion of the records that stay in their queue. It
// returns m unchanged if w is nil, if the records need neither new columns nor marks (Rewrites), or
// if they move to another queue.
func withWaitingRecords(w *action.WaitingRecords, m verb.Migration) verb.Migration {
	if w == nil || !w.Rewrites() || w.Moves {
		return m
	}
	if m.Value == nil { // Chain needs a Value, so use one that keeps each entry as it is
		m.Value = func(e verb.Entry) ([]byte, bool, error) { return e.Value, true, nil }
	}
	return migration.Chain(rewriterOf(w).Migration(nil), m)
}

// rewriterOf wraps the function rewrite in a keyed.Rewrite, whose methods apply it to the records
// of a stored queue.
func rewriterOf(w *action.WaitingRecords) keyed.Rewrite {
	return func(r *record.Record) ([]byte, error) { return rewrite(w, r) }
}

// rewrite returns the value of r with the new columns, and updates its mark. With w.Precede, this
// edit marks each record.
//
// A mark from an earlier edit is translated to the new positions of the accumulators. Such a record
// still has the values of an older pipeline. If this edit changes the argument of an accumulator
// (w.Edited), as from sum(a) to sum(b), the record may lack b. So the restore fails unless the mark
// makes all those accumulators skip the record.
func rewrite(w *action.WaitingRecords, r *record.Record) ([]byte, error) {
	// Accumulators has the stored position of each new accumulator. With RefusesMarked, no marked
	// record can continue. CutSkipped removes the mark, and returns nil if r has none.
	if w.Accumulators != nil || w.RefusesMarked {
		skipped := accumulate.CutSkipped(r)
		if skipped != nil && (w.RefusesMarked || !skipped.HasAll(w.Edited)) {
			return nil, backlogError{step: w.Step, obstacle: action.EarlierEdit}
		}
		if skipped != nil || w.Precede {
			r.Headers = append(r.Headers, skipped.HeaderAfter(w.Accumulators))
		}
	}
	if w.Columns == nil {
		return r.Value, nil
	}
	// With Changes, the value has an old and a new row, and both are converted.
	value, err := w.Columns.Records(w.Changes)(r)
	if err != nil {
		return nil, backlogError{step: w.Step, obstacle: "a value does not fit its new type"}
	}
	return value, nil
}

// convertWaiting handles the records that cannot stay in their queue. With w.Obstacle, they do not
// fit the new pipeline, and it fails if there is one. With w.Moves, it converts the records and
// merges them into the queue of the new step. w may be nil.
func convertWaiting(w *action.WaitingRecords, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	switch {
	case w != nil && w.Obstacle != "":
		return walk(w.Step, func(e verb.Entry) error { return refuseEntry(w, e) })
	case w == nil || !w.Moves:
		return nil
	}

	merge := c.mergeIntoQueue(emit)
	queue := rewriterOf(w).Extractor(c.to)
	if err := walk(w.Step, func(e verb.Entry) error { return queue.Add(e, merge) }); err != nil {
		return err
	}
	return queue.Finish(merge)
}

// refuseEntry returns an error if e has a waiting record. Timers, for which r is nil, do not count.
// With w.OnlyCarried, only the records from before an earlier change of the clock count.
func refuseEntry(w *action.WaitingRecords, e verb.Entry) error {
	waits := false
	err := keyed.Pending(e, func(_ int64, r *record.Record) {
		waits = waits || r != nil && (!w.OnlyCarried || keyed.IsCarried(r))
	})
	if waits {
		return backlogError{step: w.Step, obstacle: w.Obstacle}
	}
	return err
}

// refuseUnsentRows carries out action.RefuseUnsentRows. A timer with ResendTag stands for rows that
// an earlier edit has yet to write again. stored has the entries before any conversion.
func refuseUnsentRows(t *decision.Transition, stored Walk) error {
	if !action.Has[action.RefuseUnsentRows](t.Actions) {
		return nil
	}
	return stored(StoredAs(t), func(e verb.Entry) error {
		unsent, err := keyed.HasTimer(e, stage.ResendTag)
		if unsent {
			return backlogError{step: t.From, obstacle: "the previous edit has yet to write them"}
		}
		return err
	})
}
