package waiting

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that an edit adds SUM(tip) beside COUNT(*), while records without the column tip wait in
// a backlog. Had they been processed a moment earlier, the new sum would not have seen them either.
// So the edit need not be refused. Each record gets a mark, a header that tells the sum to skip it,
// and the count still takes it; see accumulate.Skipped.
//
// A mark names accumulators by position. If the record still waits at the next edit, that edit must
// update the mark, or refuse the record.
//
// ../../doc.go defines "stage" and "backlog".

// matchFields notes in w how the accumulators of an aggregate have changed. It removes the obstacle
// of w if the records can continue with a mark. to is the step that gets the records. stored
// describes them, and input describes the new records. RefusesMarked makes the restore fail for a
// record that an earlier edit has marked.
func (r *planner) matchFields(w *action.WaitingRecords, to *decision.Transition, stored, input blueprint.Backlog) {
	was, is := r.before.Operator(stepname.Owner(to.From)), r.now.Operator(stepname.Owner(to.To))
	// Only an aggregate has State.
	if was.State == nil || is.State == nil {
		return
	}

	// If the new step queues no backlog, later edits do not update the marks of its records. A marked
	// record could then stay in it with outdated positions, so it is refused. The exception is a step
	// that processes all its queued records at the start (DrainsAtOnce).
	if _, stays := backlogOf(r.now, to.To); !stays && !inspect.DrainsAtOnce(r.now.Operator(to.To)) {
		w.RefusesMarked = true
		return
	}

	were, are := was.Accumulators(), is.Accumulators()
	// sources has the index of the stored accumulator that each one continues. It is negative for a
	// new accumulator.
	sources := are.Match(were)
	if !slices.Equal(were, are) {
		w.Accumulators = sources
		for i, field := range are {
			if source := sources[i]; source < 0 {
				w.RefusesMarked = w.RefusesMarked || r.mayFailIfEmpty(is.Name, field)
			} else if !were[source].SameCall(field) {
				// The call changes, as from sum(a) to sum(b). A marked record may lack b, so it
				// continues only if this accumulator skips it.
				w.Edited = append(w.Edited, source)
			}
		}
	}

	columns, converts := reshapeBacklog(diff.NewPair(r.before, r.now, was, is), stored, input)
	// The code above is for the marks of earlier edits. New marks are needed only if the records do
	// not fit as they are (Obstacle). Marks help only if the columns can be converted, and if the
	// new accumulators can safely skip the records.
	if w.Obstacle == "" || !converts || !r.allowsSkipping(was, is, sources) {
		return
	}
	// The conversion would give the records other columns. That is ruled out if a call of the
	// aggregate reads whole rows, because the call would see the difference. Names returns nil then.
	if columns.Changes() {
		if r.graph.Operator(is.Name).NeededColumns(verb.Left).Names() == nil {
			return
		}
		w.Columns = columns
	}
	// Precede makes the new accumulators skip all waiting records.
	w.Obstacle, w.Accumulators, w.Precede = "", sources, true
}

// allowsSkipping reports whether each accumulator that continues reads a stored record as it did
// before, and no expression can fail while a new one is empty. sources is as in matchFields.
func (r *planner) allowsSkipping(was, is *blueprint.OperatorBlueprint, sources []int) bool {
	// If the edit renames the column p to price, was has sum(price) already. r.stored still has sum(p),
	// which names the column that the waiting records have.
	were := r.stored.Operator(was.Name).Accumulators()
	for i, field := range is.Accumulators() {
		if sources[i] < 0 && r.mayFailIfEmpty(is.Name, field) {
			return false
		}
		if sources[i] >= 0 && !were[sources[i]].SameCall(field) {
			return false
		}
	}
	return true
}

// mayFailIfEmpty reports whether an expression may fail on the result of an accumulator that has
// skipped all records. A count is then 0, so total / n fails. The result of any other function is
// taken to be null. The search follows that value through the operators downstream. A formula
// within the aggregate (UsedBy) is assumed to fail.
func (r *planner) mayFailIfEmpty(aggregate string, field accumulate.Field) bool {
	if field.UsedBy != "" {
		return true
	}

	fields := provenance.EmptyFields{field.Name: provenance.BecomesNull}
	f, _ := accumulate.Parse(field.Function)
	if f == accumulate.Count || f == accumulate.CountDistinct || f == accumulate.ApproxDistinct {
		fields[field.Name] = provenance.BecomesDefault
	}

	for _, o := range r.graph.Operators {
		if !r.now.Reaches(aggregate, o.Inputs()) {
			continue
		}
		for _, e := range o.Expressions {
			result := fields.Of(e.Program)
			if result == provenance.Failing {
				return true
			}
			// An operator with state may turn nulls into a value, as count(x) turns them into 0.
			if result == provenance.BecomesNull && o.Keyed {
				result = provenance.BecomesDefault
			}
			// The column that e computes keeps its worst outcome. From best to worst, the outcomes
			// are Unaffected, BecomesNull, BecomesDefault and Failing.
			fields[e.Arg.Name] = max(fields[e.Arg.Name], result)
		}
	}
	return false
}

// refillStage tries to keep the records of a stage Order whose input has changed so much that the
// earlier phases of the comparison report a loss or a null column. It reports whether they can be
// kept. The stage must hold only a backlog, and its records must fit the owner of the stage after a
// conversion, or with marks. The restore then drops the stage's entries, and puts the records into
// a new queue.
func (r *planner) refillStage(t *decision.Transition) bool {
	stored, isBacklog := backlogOf(r.before, t.From)
	// The records stay in their step, so t is both the step that has them and the one that gets them.
	w := cmp.Or(r.planRecords(t, t), &action.WaitingRecords{Step: t.Source()})
	if w.Obstacle != "" || !isBacklog {
		return false
	}

	owners := r.pairOf(t).Owners()
	input := r.now.DescribeInput(r.graph.Operator(owners.Is.Name))
	w.Moves = true // asks the restore for a new queue, because keepOnlyRecords drops the stored one
	w.Columns, w.Obstacle = r.conversionOf(owners.Was, owners.Is, stored, input)
	r.matchFields(w, t, stored, input)
	if w.Obstacle != "" {
		return false
	}

	r.noteLacking(w, t, t)
	keepOnlyRecords(t, w, "any records that wait in it are converted")
	return true
}
