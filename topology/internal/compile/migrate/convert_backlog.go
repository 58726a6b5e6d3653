package migrate

import (
	"cmp"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// waitingRecords takes the records of a blueprint.Backlog through an edit.
type waitingRecords struct {
	// step is the stored step that has them.
	step string
	// obstacle, if set, is the reason why no record can continue.
	obstacle string
	// onlyCarried limits the obstacle to the records that an earlier edit has carried.
	onlyCarried bool
	// columns is nil if the values stay as they are. changes is that of the Backlog.
	columns *keyed.Reshaping
	changes bool
	// moves is true if the records need a new queue, because the restore drops theirs.
	moves bool
	// carried is true if their source gets another clock.
	carried bool
	// accumulators is accumulate.Fields.Match for an aggregate that has changed. precede is true if its
	// new accumulators skip all records, and not only those that an earlier edit has marked.
	accumulators []int
	precede      bool
	// refusesMarked is true if no record with such a mark can continue.
	refusesMarked bool
	// edited has the stored accumulators that get another call. A marked record may lack its argument.
	edited []int
}

const earlierEdit = "they are from before an earlier edit"

// backlogError means that an edit needs a checkpoint in which no record waits for a TTL. A graceful
// stop alone does not give one.
type backlogError struct {
	step, obstacle string
	words          scriptnames.StepWords
}

// Error implements error.
func (e backlogError) Error() string {
	return "records are waiting in " + cmp.Or(e.words.Subject, e.step) + " because of a TTL, and " + e.obstacle +
		"; let the job catch up with the old pipeline, stop it again, and then deploy this change"
}

// Step implements scriptnames.Refusal.
func (e backlogError) Step() string { return e.step }

// Worded implements scriptnames.Refusal.
func (e backlogError) Worded(words scriptnames.StepWords) error {
	e.words = words
	return e
}

// OperatorDecides marks an error that a restart would repeat.
func (backlogError) OperatorDecides() bool { return true }

// mayRefuse reports whether a record can make the restore fail. w may be nil.
func (w *waitingRecords) mayRefuse() bool {
	return w != nil && (w.obstacle != "" || w.checksMarks() || w.columns != nil && len(w.columns.Checked) > 0)
}

func (w *waitingRecords) checksMarks() bool { return w.refusesMarked || w.edited != nil }

func (w *waitingRecords) isCarried() bool { return w != nil && w.carried && w.obstacle == "" }

func (w *waitingRecords) isSkipped() bool { return w != nil && w.precede && w.obstacle == "" }

// before returns m with the conversion of the records that stay in their queue. w may be nil.
func (w *waitingRecords) before(m verb.Migration) verb.Migration {
	if w == nil || !w.rewrites() || w.moves {
		return m
	}
	if m.Value == nil {
		m.Value = func(e verb.Entry) ([]byte, bool, error) { return e.Value, true, nil }
	}
	return migration.Chain(keyed.Rewrite(w.rewrite).Migration(nil), m)
}

func (w *waitingRecords) rewrites() bool {
	return w.columns != nil || w.accumulators != nil || w.checksMarks()
}

func (w *waitingRecords) rewrite(r *record.Record) ([]byte, error) {
	if w.accumulators != nil || w.refusesMarked {
		skipped := accumulate.CutSkipped(r)
		if skipped != nil && (w.refusesMarked || !skipped.HasAll(w.edited)) {
			return nil, backlogError{step: w.step, obstacle: earlierEdit}
		}
		if skipped != nil || w.precede {
			r.Headers = append(r.Headers, skipped.HeaderAfter(w.accumulators))
		}
	}
	if w.columns == nil {
		return r.Value, nil
	}
	value, err := w.columns.Records(w.changes)(r)
	if err != nil {
		return nil, backlogError{step: w.step, obstacle: "a value does not fit its new type"}
	}
	return value, nil
}

// convert fails for a record that meets the obstacle, and emits the queue of those that move. w may be nil.
func (w *waitingRecords) convert(c *Converter, walk Walk, emit func(verb.Entry) error) error {
	switch {
	case w != nil && w.obstacle != "":
		return walk(w.step, w.refuse)
	case w == nil || !w.moves:
		return nil
	}

	merge := c.mergeIntoQueue(emit)
	queue := keyed.Rewrite(w.rewrite).Extractor(c.to)
	if err := walk(w.step, func(e verb.Entry) error { return queue.Add(e, merge) }); err != nil {
		return err
	}
	return queue.Finish(merge)
}

func (w *waitingRecords) refuse(e verb.Entry) error {
	waits := false
	err := keyed.Pending(e, func(_ int64, r *record.Record) {
		waits = waits || r != nil && (!w.onlyCarried || keyed.IsCarried(r))
	})
	if waits {
		return backlogError{step: w.step, obstacle: w.obstacle}
	}
	return err
}

// mergeIntoQueue returns emit for the entries of a further queue. One Regrouper merges its items with
// the timers and the records that the step has of its own.
func (c *Converter) mergeIntoQueue(emit func(verb.Entry) error) func(verb.Entry) error {
	if table := keyed.QueueTable(); c.regroupers[table.Name] == nil {
		c.regroupers[table.Name] = table.Regroup(c.to)
	}
	return func(e verb.Entry) error { return c.regroup(e, emit) }
}
