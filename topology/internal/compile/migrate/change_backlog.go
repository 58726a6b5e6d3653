package migrate

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Records wait for a TTL only in a backlog or near an expiry; see blueprint.Backlog. The rules of this
// file therefore give up no state. They convert such records, or make the restore fail if it finds one.

// backlogRules decides what becomes of those records. It runs after all other rules.
type backlogRules struct {
	before, now *blueprint.Blueprint
	graph       *dag.Graph
	list        []Transition
	// stored is before with the former arguments of its accumulators.
	stored *blueprint.Blueprint
	// bypassed has the reason against the records of a stored operator that a reader would miss or repeat.
	bypassed map[string]string
}

func (c *comparison) keepBacklogs() {
	r := backlogRules{before: c.before, now: c.now, graph: blueprint.GraphOf(c.now), list: c.list, stored: c.stored}
	if r.graph != nil {
		r.convertQueues()
		r.forwardResults()
		r.dropResultTables()
		r.guardNewReaders()
	}
}

func (r *backlogRules) convertQueues() {
	affected := func(t Transition) bool { return r.sorted(t.From) || r.heirOf(&t) != nil }
	if slices.ContainsFunc(r.list, affected) {
		r.findBypassed()
	}

	for i := range r.list {
		switch t := &r.list[i]; {
		case r.heirOf(t) != nil:
			r.handOver(t, r.heirOf(t))
		case r.judgesStage(t):
			r.orderStage(t)
		case !r.sorted(t.From):
			if !t.Empty && r.pairOf(t).queuesOnlyBacklog() {
				t.waiting = r.leftovers(t)
			}
		case r.before.Operator(t.From).StateKind == stage.Order:
			r.orderStage(t)
		case t.finals != nil:
			t.waiting = &waitingRecords{step: t.source(), obstacle: "its table may no longer have their rows"}
		case !t.Empty: // the scan of a backfill replaces the changes that wait in a computed reader
			t.waiting = r.judge(t, t)
		}
	}
}

func (r *backlogRules) sorted(step string) bool {
	_, found := blueprint.BacklogIn(r.before, step)
	return found
}

func (r *backlogRules) findBypassed() {
	wiring := newRewiring(r.before, r.now, r.list)
	for _, t := range r.list {
		if owner := stepname.Owner(t.From); r.sorted(t.From) && wiring.current[owner] != "" {
			wiring.waiting[owner] = ordering.Always
		}
		if heir := r.heirOf(&t); heir != nil {
			wiring.waiting[heir.From] = ordering.Always
		}
	}

	r.bypassed = map[string]string{}
	for _, reader := range wiring.readers(r.before, r.now) {
		if !wiring.moved(reader) {
			continue
		}
		for _, name := range slices.Concat(wiring.crossed(reader)) {
			r.bypassed[name] = r.name(reader.name) + " would miss or repeat them"
		}
	}
}

// orderStage handles a stage that both pipelines have, and that stores nothing but a backlog.
func (r *backlogRules) orderStage(t *Transition) {
	if t.To == "" || r.successor(stepname.Owner(t.From)) == nil {
		return
	}
	if t.misfits() && !r.before.Operator(t.From).Copied && r.refillStage(t) {
		return
	}

	switch losses := t.Losses(); {
	case !t.Empty:
		t.waiting = r.judge(t, t)
		if nulls := t.Nulls(); len(nulls) > 0 && !r.before.Operator(t.From).Copied {
			t.waiting = &waitingRecords{step: t.source(), obstacle: lacks(r.pairOf(t).terms().Column(nulls[0].Field))}
			t.Changes = slices.DeleteFunc(t.Changes, func(c Change) bool { return c.Nulls })
		}
	case len(losses) > 0 && !r.before.Operator(t.From).Copied:
		t.waiting = &waitingRecords{step: t.source(), obstacle: misread}
		t.Empty, t.migrate, t.Changes = false, dropEntries, nil
		t.add("", verb.Kept, false, "the start checks that no record of a backlog waits in it")
	}
}

const misread = "the new pipeline could misread them"

func lacks(field string) string { return "they lack the field " + field }

// judge returns how the records of one stored step reach a step of the pipeline. It returns nil if
// they need nothing beyond the migration of that step.
func (r *backlogRules) judge(from, to *Transition) *waitingRecords {
	was, is := r.before.Operator(from.From), r.now.Operator(to.To)
	o := r.graph.Operator(stepname.Owner(to.To))
	input := blueprint.DescribeInput(r.now, o)
	stored, isBacklog := backlogOf(r.before, from.From)
	if !isBacklog {
		stored = r.sortedRecords(was, is, input)
	}
	drains := drainsAtOnce(is)

	w := &waitingRecords{step: from.source(), changes: stored.Changes, moves: from != to || drains}
	if was.SameAs != "" && from.To == "" {
		w.step = was.SameAs
	}
	r.matchColumns(w, from, to, stored, input)
	if isBacklog {
		r.matchFields(w, to, stored, input)
	}

	w.carried = r.usesTimes(o) && r.getsOtherClock(was, o, stored, input)
	switch {
	case w.carried && !(isBacklog && r.canCarry(was, o)):
		w.obstacle = "their times are those of another clock"
	case isBacklog && !drains && r.pairOf(to).endsTTL():
		w.obstacle = lacksTTL
	case drains && o.Out.Timed && r.hasOrderedReader(o.Name):
		w.obstacle = "the watermark could overtake their results"
	}

	w.obstacle = cmp.Or(w.obstacle, r.bypassed[stepname.Owner(to.From)])
	r.noteLacking(w, from, to)
	if w.obstacle == "" && !w.rewrites() && !w.moves && !w.carried {
		return nil
	}
	return w
}

// matchColumns sets the conversion of the waiting records, or the obstacle to it.
func (r *backlogRules) matchColumns(w *waitingRecords, from, to *Transition, stored, input blueprint.Backlog) {
	was, is := r.before.Operator(from.From), r.now.Operator(to.To)
	judged := from == to && describesInput(was) && describesInput(is) && !r.pairOf(from).queuesOnlyBacklog()
	if stored.Values.Format != "" && !judged {
		w.columns, w.obstacle = r.fit(r.before.Operator(stepname.Owner(to.From)), is, stored, input)
	} else if showsNoStoredRow(r.now, is) { // its migration converts the records
		_, w.obstacle = r.fit(was, is, stored, input)
		if to.inputs != nil && len(to.inputs[0].Partial) > 0 {
			w.obstacle = "their values of " + r.pairOf(to).terms().Column(to.inputs[0].Partial[0]) +
				" may not fit the new type"
		}
	}
}

// drainsAtOnce reports whether a step is an aggregate in which no record waits for a TTL.
func drainsAtOnce(o *blueprint.OperatorBlueprint) bool {
	return o.State != nil && (o.State.Life == nil || o.State.Life.By != aggregate.EventTime)
}

func (r *backlogRules) usesTimes(o *dag.OperatorNode) bool {
	return r.graph.TTLOf(o) > 0 || o.Demand.Sorted || o.In.Timed
}

// hasOrderedReader reports whether the results of an operator wait for the watermark in another one.
func (r *backlogRules) hasOrderedReader(operator string) bool {
	return slices.ContainsFunc(r.graph.Operators, func(o dag.OperatorNode) bool {
		return (waitsForWatermark(&o) || o.Closes()) && blueprint.Reaches(r.now, operator, o.Inputs())
	})
}

func waitsForWatermark(o *dag.OperatorNode) bool {
	return o.Keyed && o.In.Timed && !o.Compiled.Arrival && !o.Pace.Immediate
}

// describesInput reports whether the other rules count on records in the state of a step.
func describesInput(o *blueprint.OperatorBlueprint) bool {
	_, described := o.StateArgs[dag.InputArg]
	return described || o.StateKind == stage.Order
}

// fit returns the conversion of the stored records of an operator, which is nil if they need none, or
// the reason why there is no such conversion.
func (r *backlogRules) fit(
	was, is *blueprint.OperatorBlueprint, stored, input blueprint.Backlog,
) (_ *keyed.Reshaping, obstacle string) {
	p := operatorPair{r.before, r.now, was, is}
	columns, ok := p.reshapeBacklog(stored, input)
	if !ok {
		return nil, "they have " + stored.Values.String() + " in place of " + input.Values.String()
	}

	read := readFromStored(r.now, is, verb.Left)
	for _, name := range slices.Concat(columns.Added, stored.Unread) {
		if read.Has(name) && !slices.Contains(input.Unread, name) {
			return nil, lacks(namesOf(r.before, r.now).Terms(is.Name).Column(name))
		}
	}
	undecoded := read
	for _, name := range stored.Decoded {
		undecoded = undecoded.Without(name)
	}
	if stored.Decoded != nil && !undecoded.IsEmpty() || prunedInFlight(r.before, r.now, was.Name) {
		return nil, "they may lack a field that the old pipeline did not read"
	}

	continues := !stored.Changes && p.continuesRecords(columns, read)
	if len(columns.Casts) > 0 && !stored.Changes {
		p = p.withoutDigits()
	}
	inputs := newColumnPaths(&paths{from: p.before, to: p.now, stopAtAggregates: true})
	readers := &paths{from: p.now, to: p.before, stopAtAggregates: true}
	switch {
	case !continues && !inputs.sameInputs(was.From, is.From, read) && !readers.sameReader(p.is, p.was):
		return nil, misread
	case columns.Changes():
		return columns, ""
	}
	return nil, ""
}

// warnOfBacklogs tells where the results of an edit depend on whether records wait.
func warnOfBacklogs(before *blueprint.Blueprint, list []Transition) {
	for i := range list {
		t := &list[i]
		if _, sorts := blueprint.BacklogIn(before, t.From); !sorts && isArrivalStage(before.Operator(t.From)) {
			continue // its owner has the warnings
		}
		all := slices.Concat(t.inherited, []*waitingRecords{t.waiting})
		if slices.ContainsFunc(all, (*waitingRecords).isCarried) {
			t.warn("", t.Changes[0].Fate, "if records of a backlog wait in it, they come first, "+
				"and the TTL of their keys starts again at the current time")
		}
		if slices.ContainsFunc(all, (*waitingRecords).isSkipped) {
			t.warn("", t.Changes[0].Fate, "if records of a backlog wait in it, its new aggregate functions skip them")
		}
	}
}
