package migrate

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/verb"
)

// Records that wait for an aggregate over a stream may not fit its new accumulators. They then count as
// records from before the edit, which only the accumulators that continue take; see accumulate.Skipped.

// matchFields completes w for the step of to, and lifts the obstacle of fit where that rule applies.
func (r *backlogRules) matchFields(w *waitingRecords, to *Transition, stored, input blueprint.Backlog) {
	was, is := r.before.Operator(stepname.Owner(to.From)), r.now.Operator(stepname.Owner(to.To))
	if was.State == nil || is.State == nil {
		return
	}

	if _, stays := backlogOf(r.now, to.To); !stays && !drainsAtOnce(r.now.Operator(to.To)) {
		w.refusesMarked = true // no later edit would renew the marks
		return
	}

	were, are := blueprint.Accumulators(was), blueprint.Accumulators(is)
	sources := are.Match(were)
	if !slices.Equal(were, are) {
		w.accumulators = sources
		for i, field := range are {
			if source := sources[i]; source < 0 {
				w.refusesMarked = w.refusesMarked || r.mayFailIfEmpty(is.Name, field)
			} else if !were[source].SameCall(field) {
				w.edited = append(w.edited, source)
			}
		}
	}

	columns, converts := operatorPair{r.before, r.now, was, is}.reshapeBacklog(stored, input)
	if w.obstacle == "" || !converts || !r.allowsSkipping(was, is, sources) {
		return
	}
	if columns.Changes() {
		if r.graph.Operator(is.Name).NeededColumns(verb.Left).Names() == nil { // a call takes whole rows
			return
		}
		w.columns = columns
	}
	w.obstacle, w.accumulators, w.precede = "", sources, true
}

// allowsSkipping reports whether each accumulator that continues reads a stored record as it did before,
// and whether the others may be empty in a row.
func (r *backlogRules) allowsSkipping(was, is *blueprint.OperatorBlueprint, sources []int) bool {
	were := blueprint.Accumulators(r.stored.Operator(was.Name))
	for i, field := range blueprint.Accumulators(is) {
		if sources[i] < 0 && r.mayFailIfEmpty(is.Name, field) {
			return false
		}
		if sources[i] >= 0 && !were[sources[i]].SameCall(field) {
			return false
		}
	}
	return true
}

// mayFailIfEmpty reports whether an expression may fail for the result of an accumulator without records.
func (r *backlogRules) mayFailIfEmpty(aggregate string, field accumulate.Field) bool {
	if field.UsedBy != "" {
		return true
	}

	fields := provenance.EmptyFields{field.Name: provenance.BecomesNull}
	f, _ := accumulate.Parse(field.Function)
	if f == accumulate.Count || f == accumulate.CountDistinct || f == accumulate.ApproxDistinct {
		fields[field.Name] = provenance.BecomesDefault
	}

	for _, o := range r.graph.Operators {
		if !blueprint.Reaches(r.now, aggregate, o.Inputs()) {
			continue
		}
		for _, e := range o.Expressions {
			result := fields.Of(e.Program)
			if result == provenance.Failing {
				return true
			}
			if result == provenance.BecomesNull && o.Keyed { // it may count the nulls
				result = provenance.BecomesDefault
			}
			fields[e.Arg.Name] = max(fields[e.Arg.Name], result)
		}
	}
	return false
}

// refillStage moves the records of a stage Order into a new queue of that stage, if they fit its owner
// or can count as records from before the edit. It reports whether it does.
func (r *backlogRules) refillStage(t *Transition) bool {
	stored, isBacklog := backlogOf(r.before, t.From)
	w := cmp.Or(r.judge(t, t), &waitingRecords{step: t.source()})
	if w.obstacle != "" || !isBacklog {
		return false
	}

	owners := r.pairOf(t).owners()
	input := blueprint.DescribeInput(r.now, r.graph.Operator(owners.is.Name))
	w.moves = true
	w.columns, w.obstacle = r.fit(owners.was, owners.is, stored, input)
	r.matchFields(w, t, stored, input)
	if w.obstacle != "" {
		return false
	}

	r.noteLacking(w, t, t)
	t.waiting, t.Empty, t.migrate, t.Changes = w, false, dropEntries, nil
	t.add("", verb.Kept, false, "any records that wait in it are converted")
	return true
}
