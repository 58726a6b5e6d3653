package waiting

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// For each stored queue, this file asks three questions. Do the records have the columns that the
// new pipeline reads? Do their times come from the same clock as before (a field, or the Kafka
// timestamp)? Will each reader still get them exactly once? The answer is an action.WaitingRecords,
// with a conversion or with an obstacle such as "they lack the field tip".
//
// Take a count by shop with a TTL, and an edit of the map before it. If the edit adds a column that
// nothing reads, the waiting records get null there. If it changes the source's time column to the
// Kafka timestamp, clocks.go decides. If it moves a sink around the count, rewired.go does.
//
// convertQueues picks the case for each step, and planRecords asks the three questions.
//
// ../../doc.go defines "backlog" and "stage".

// planner decides what becomes of waiting records. It needs a plan with a graph.
type planner struct {
	before, now *blueprint.Blueprint
	// graph is that of the new pipeline, and list has the transitions of all steps.
	graph *dag.Graph
	list  decision.List
	// stored is before with the former arguments of its accumulators. If the edit renames p to
	// price, stored has sum(p), and before has sum(price).
	stored *blueprint.Blueprint
	// bypasses has the stored operators whose waiting records a reader would miss or get twice.
	bypasses map[string]bypass
}

// Plan adds the actions for the records that wait in stored steps. It needs the final verdict on
// the state of each step. The graph is nil if the new blueprint was parsed, and not compiled.
//
// guardNewReaders must follow convertQueues, because it also guards the queues that convertQueues
// has handed from a removed stage to another step.
func Plan(c *decision.Comparison) {
	r := planner{before: c.Before, now: c.Now, graph: c.Now.Graph(), list: c.List, stored: c.Stored}
	if r.graph != nil {
		r.bypasses = r.findBypasses()
		r.convertQueues()
		r.forwardResults()
		r.dropResultTables()
		r.guardNewReaders()
		r.guardMovedReaders()
	}
	guardUnsentRows(c)
}

// convertOwnRecords makes the restore apply w to the records that wait in t. w may be nil.
func convertOwnRecords(t *decision.Transition, w *action.WaitingRecords) {
	if w != nil {
		t.Do(action.ConvertWaiting{Records: w})
	}
}

// keepOnlyRecords changes the verdict on a stage Order to kept, and removes the changes reported so
// far, such as a loss. The restore drops the stage's entries, and converts or checks its waiting
// records as w describes.
func keepOnlyRecords(t *decision.Transition, w *action.WaitingRecords, reason string) {
	t.Empty, t.Changes = false, nil
	t.Do(action.DropEntries(), action.ConvertWaiting{Records: w})
	t.Report(verb.Kept, "%s", reason)
}

// convertQueues plans for each stored step what becomes of the input records that may wait in it.
func (r *planner) convertQueues() {
	for i := range r.list {
		switch t := &r.list[i]; {
		// The edit removes a stage Order; see removed_queues.go.
		case r.queueReceiver(t) != nil:
			r.handOver(t, r.queueReceiver(t))
		// A stage Order passes live records on at once, but may hold a backlog; see arrival.go.
		case r.isAffectedStage(t):
			r.planOrderStage(t)
		// No TTL makes records wait here, but some may remain from an earlier edit; see arrival.go.
		// QueuesOnlyBacklog selects the steps that take records on arrival, and store input records
		// nowhere but in their queue.
		case !r.queuesBacklog(t.From):
			if !t.Empty && r.pairOf(t).QueuesOnlyBacklog() {
				convertOwnRecords(t, r.leftovers(t))
			}
		// From here on, the stored step can queue a backlog for a TTL.
		case r.before.Operator(t.From).StateKind == stage.Order:
			r.planOrderStage(t)
		// A backfill computes this step again from its input table. A waiting change may concern a row
		// that has since become final and left that table. The scan would not bring that row, so the
		// restore refuses any waiting record.
		case action.Has[*action.KeepFinalRows](t.Actions):
			convertOwnRecords(t, &action.WaitingRecords{Step: t.Source(), Obstacle: "its table may no longer have their rows"})
		// A step that starts empty needs no conversion. If a backfill computes it again, the scanned
		// rows already include the changes that waited in it.
		case !t.Empty:
			convertOwnRecords(t, r.planRecords(t, t))
		}
	}
}

// queuesBacklog reports whether a stored step can queue a backlog for a TTL. Its queue may be
// empty.
func (r *planner) queuesBacklog(step string) bool {
	_, found := r.before.BacklogIn(step)
	return found
}

// planOrderStage handles a stage Order that both pipelines have, and that stores nothing but a
// backlog. If the edit does not fit its records, it first tries to convert them. Failing that, it
// replaces the reported loss or null column by a check at the restore, because the stage is usually
// empty. A stage with a sorted copy keeps its report, because records do wait in that copy.
func (r *planner) planOrderStage(t *decision.Transition) {
	// If the stage is removed, or its owner does not continue, the verdict so far stands.
	if t.To == "" || r.successor(stepname.Owner(t.From)) == nil {
		return
	}
	if misfits(t) && !r.before.Operator(t.From).Copied && r.refillStage(t) {
		return
	}

	switch losses := t.Losses(); {
	case !t.Empty:
		convertOwnRecords(t, r.planRecords(t, t))
		// The new pipeline reads a column that the records lack. Refuse them at the restore, in
		// place of asking the user to accept nulls.
		if nulls := t.Nulls(); len(nulls) > 0 && !r.before.Operator(t.From).Copied {
			column := r.pairOf(t).Terms().Column(nulls[0].Field)
			convertOwnRecords(t, &action.WaitingRecords{Step: t.Source(), Obstacle: action.Lacks(column)})
			t.Changes = slices.DeleteFunc(t.Changes, func(c decision.Change) bool { return c.Nulls })
		}
	// The stage would lose its state. Keep the stage, and refuse any record that is found in it.
	case len(losses) > 0 && !r.before.Operator(t.From).Copied:
		refusal := &action.WaitingRecords{Step: t.Source(), Obstacle: action.Misread}
		keepOnlyRecords(t, refusal, "the start checks that no record of a backlog waits in it")
	}
}

// planRecords returns how the records of one stored step reach a step of the pipeline. It returns
// nil if they need nothing beyond the migration of that step. from and to differ if the records of
// a removed stage move to the next step; see removed_queues.go.
func (r *planner) planRecords(from, to *decision.Transition) *action.WaitingRecords {
	was, is := r.before.Operator(from.From), r.now.Operator(to.To)
	o := r.graph.Operator(stepname.Owner(to.To))
	input := r.now.DescribeInput(o)
	stored, isBacklog := backlogOf(r.before, from.From)
	if !isBacklog {
		stored = r.sortedRecords(was, is, input)
	}
	// drains is true for an aggregate that never queues records itself, because it has no TTL in event
	// time. It processes all records that the restore gives it at the start, before any new record.
	// Moves tells the restore that the stored queue is dropped, so that the records need a new one.
	drains := inspect.DrainsAtOnce(is)

	w := &action.WaitingRecords{Step: from.Source(), Changes: stored.Changes, Moves: from != to || drains}
	// The removed step has shared the state of an equal one, which therefore has the records.
	if was.SameAs != "" && from.To == "" {
		w.Step = was.SameAs
	}
	r.matchColumns(w, from, to, stored, input)
	if isBacklog {
		r.matchFields(w, to, stored, input)
	}

	// If the edit switches the clock of a source, old and new records cannot be sorted together. The
	// old ones are then "carried": the step processes them before all new ones; see clocks.go.
	w.Carried = r.usesTimes(o) && r.getsOtherClock(was, o, stored, input)
	switch {
	// Only the records of a backlog can be carried, and only if nothing needs their times.
	case w.Carried && !(isBacklog && r.canCarry(was, o)):
		w.Obstacle = "their times are those of another clock"
	// The edit removes the TTL for which the records wait, and the new step would not release them.
	case isBacklog && !drains && r.pairOf(to).EndsTTL():
		w.Obstacle = action.LacksTTL
	// An aggregate that drains its queue at once does not hold the watermark back for it, so a window
	// downstream could close before the results of the queued records arrive.
	case drains && o.Out.Timed && r.hasOrderedReader(o.Name):
		w.Obstacle = "the watermark could overtake their results"
	}

	w.Obstacle = cmp.Or(w.Obstacle, r.bypasses[stepname.Owner(to.From)].effect())
	r.noteLacking(w, from, to)
	// The records stay in their queue as they are.
	if w.Obstacle == "" && !w.Rewrites() && !w.Moves && !w.Carried {
		return nil
	}
	return w
}

// matchColumns sets in w the conversion of the waiting records to the new columns, or the obstacle
// to that. from and to are as for planRecords. stored describes the waiting records, and input the
// new ones.
func (r *planner) matchColumns(
	w *action.WaitingRecords, from, to *decision.Transition, stored, input blueprint.Backlog,
) {
	was, is := r.before.Operator(from.From), r.now.Operator(to.To)
	// If the input is a part of the state's description, package verbstate has compared it already.
	// The exception is a step that stores input records only in its queue (QueuesOnlyBacklog). That
	// queue is usually empty, so the decision is left to this package.
	judged := from == to && inspect.DescribesInput(was) && inspect.DescribesInput(is) &&
		!r.pairOf(from).QueuesOnlyBacklog()
	// Format is empty for a join or a merge, whose backlog has no description of its columns.
	if stored.Values.Format != "" && !judged {
		w.Columns, w.Obstacle = r.conversionOf(r.before.Operator(stepname.Owner(to.From)), is, stored, input)
	} else if inspect.ShowsNoStoredRow(r.now, is) {
		// This is a top whose stored rows never reach a reader again. The migration of its state
		// converts the waiting records too, so only the obstacle is needed here.
		_, w.Obstacle = r.conversionOf(was, is, stored, input)
		// Partial lists the retyped columns in which that migration would replace a value by null if
		// the value does not fit the new type.
		if to.Inputs() != nil && len(to.Inputs()[0].Partial) > 0 {
			w.Obstacle = "their values of " + r.pairOf(to).Terms().Column(to.Inputs()[0].Partial[0]) +
				" may not fit the new type"
		}
	}
}

// usesTimes reports whether the times of its records matter to o, or to a TTL downstream.
// Demand.Sorted is true if an operator downstream may sort a backlog for its TTL.
func (r *planner) usesTimes(o *dag.OperatorNode) bool {
	return r.graph.TTLOf(o) > 0 || o.Demand.Sorted || o.In.Timed
}

// hasOrderedReader reports whether the results of an operator wait for the watermark in another
// one. Closes is true for an operator in which the watermark alone causes results, such as a window.
func (r *planner) hasOrderedReader(operator string) bool {
	return slices.ContainsFunc(r.graph.Operators, func(o dag.OperatorNode) bool {
		return (waitsForWatermark(&o) || o.Closes()) && r.now.Reaches(operator, o.Inputs())
	})
}

// waitsForWatermark reports whether o has state and event time, and does not take its records on
// arrival. Arrival is set by the verb, and Immediate by the compiler where no reader needs the
// order.
func waitsForWatermark(o *dag.OperatorNode) bool {
	return o.Keyed && o.In.Timed && !o.Compiled.Arrival && !o.Pace.Immediate
}

// conversionOf returns the conversion of the stored records of an operator, which is nil if they
// need none, or the reason why there is no such conversion. stored describes those records, and
// input describes the records of the new pipeline.
func (r *planner) conversionOf(
	was, is *blueprint.OperatorBlueprint, stored, input blueprint.Backlog,
) (_ *keyed.Reshaping, obstacle string) {
	p := diff.NewPair(r.before, r.now, was, is)
	columns, ok := reshapeBacklog(p, stored, input)
	if !ok {
		return nil, "they have " + stored.Values.String() + " in place of " + input.Values.String()
	}

	// read has the columns that can affect a result. Added columns are null in the stored records,
	// and Unread ones may be. That does no harm if new records lack the value too (input.Unread).
	read := inspect.ReadFromStored(r.now, is, verb.Left)
	for _, name := range slices.Concat(columns.Added, stored.Unread) {
		if read.Has(name) && !slices.Contains(input.Unread, name) {
			return nil, action.Lacks(diff.NamesOf(r.before, r.now).Terms(is.Name).Column(name))
		}
	}
	// A source may skip the fields that nothing reads. Decoded, if set, lists those that it has kept.
	undecoded := read
	for _, name := range stored.Decoded {
		undecoded = undecoded.Without(name)
	}
	// The records may also lack a field because the old pipeline has pruned it on their way here.
	isPruned := diff.PrunedInFlight(r.before, r.now, was.Name) ||
		!stored.Changes && needsPrunedColumn(p, stored.Values, columns)
	if stored.Decoded != nil && !undecoded.IsEmpty() || isPruned {
		return nil, "they may lack a field that the old pipeline did not read"
	}

	// The columns exist, but must also mean the same. One of three proofs is enough: they have the
	// same values in terms of the sources, the same steps compute them, or this operator and the
	// steps downstream are unchanged, and so treat the records as the old pipeline would have.
	// The first proof is tried only for a stream, and not for the changes of a table (stored.Changes).
	continues := !stored.Changes && continuesRecords(p, columns, read)
	// The conversion handles another precision of a timestamp (Casts), so the comparison ignores
	// it.
	if len(columns.Casts) > 0 && !stored.Changes {
		p = p.WithoutDigits()
	}
	inputs := diff.NewColumnPaths(&diff.Paths{From: p.Before, To: p.Now, StopAtAggregates: true})
	readers := &diff.Paths{From: p.Now, To: p.Before, StopAtAggregates: true}
	switch {
	case !continues && !inputs.SameInputs(was.From, is.From, read) && !readers.SameReader(p.Is, p.Was):
		return nil, action.Misread
	case columns.Changes():
		return columns, ""
	}
	return nil, ""
}

// name returns the name of a step for messages.
func (r *planner) name(step string) string { return diff.NamesOf(r.before, r.now).Step(step) }
