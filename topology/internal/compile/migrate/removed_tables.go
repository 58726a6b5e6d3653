package migrate

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// An aggregate or a top with a TTL loses its stage Rows when no reader needs old rows any more, as
// after the removal of HAVING. The operator still has the rows. If its readers have changed, it emits
// them all again.

// dropResultTables accepts the removal of such stages.
func (r *backlogRules) dropResultTables() {
	for i := range r.list {
		t := &r.list[i]
		if t.To != "" || len(t.Losses()) == 0 || r.before.Operator(t.From).StateKind != stage.Rows {
			continue
		}
		owner := r.successor(stepname.Owner(t.From))
		if owner != nil && keysExpire(r.now.Operator(owner.To)) && r.before.Backfill == nil {
			r.dropResultTable(t, owner)
		}
	}
}

func (r *backlogRules) dropResultTable(t, owner *Transition) {
	was := r.before.Operator(t.From)
	mayWait := waitingIn(r.graph.Verbs, r.before, t.From) != ordering.Never
	if mayWait && was.Copied {
		return
	}
	unchanged := (&paths{from: r.now, to: r.before}).sameReaders(owner.To, owner.From)
	if !unchanged && !r.resendRows(owner) {
		return
	}

	t.Changes = nil
	t.add("", verb.Dropped, false, "it was removed from the pipeline, and its state follows from state that is kept")
	if mayWait { // results arrive in order, so they seldom do
		check := &waitingRecords{step: cmp.Or(was.SameAs, was.Name), obstacle: "the new pipeline lacks that step"}
		owner.inherited = append(owner.inherited, check)
		t.note("the start checks that no row waits in it")
	}
}

// resendRows makes an operator emit all its rows at the start. It reports false, and does nothing, if
// that would not replace each row in its topics.
func (r *backlogRules) resendRows(owner *Transition) bool {
	is := r.now.Operator(owner.To)
	holder := rowHolderOf(r.now, is)
	lacksValues := emptyFields(owner) != nil || owner.readsHiddenNulls(r.now)
	if holder == nil || drainsAtOnce(is) || lacksValues || !r.onlyMapsFollow(is.Name) {
		return false
	}
	sinks := slices.DeleteFunc(slices.Clone(r.graph.Sinks), func(k dag.SinkNode) bool {
		return !blueprint.Reaches(r.now, is.Name, k.From)
	})
	if slices.ContainsFunc(sinks, func(k dag.SinkNode) bool { return !r.keepsKeys(&k, owner.From) }) {
		return false
	}

	planner := backfillPlanner{before: r.before, now: r.now}
	for _, k := range sinks {
		if k.Deliver != nil || len(k.From) > 1 || len(planner.writers(k.Name)) > 1 {
			owner.warn("", verb.Kept, "the topic "+k.Topic+" has a service or several inputs, "+
				"so a row is written only when it changes; to write all rows, use weir rebuild")
			return true
		}
	}
	owner.timers = &keyTimers{table: holder.KeysTable(), tag: stage.ResendTag}
	owner.note("it writes the rows of all keys that have not expired again")
	return true
}

// onlyMapsFollow reports whether each result of an operator reaches its sinks, under its own key.
func (r *backlogRules) onlyMapsFollow(operator string) bool {
	return !slices.ContainsFunc(r.now.Operators, func(o blueprint.OperatorBlueprint) bool {
		keepsRows := o.Step.Kind == steps.Map && !o.Step.Keys[verb.Left].Given()
		return !keepsRows && blueprint.Reaches(r.now, operator, o.From)
	})
}

// keepsKeys reports whether the topic of k is new, or has the rows of a stored operator under the keys
// that k gives them.
func (r *backlogRules) keepsKeys(k *dag.SinkNode, operator string) bool {
	sameKey := func(stored string) bool { return stored == "" }
	if key := k.Inputs[0].Key; key != nil {
		sameKey = expression.SameSyntax(key.Program.Source())
	}
	hasOtherKeys := func(stream string) bool {
		table, _ := tablePath(r.before, stream)
		return table != operator+stepname.Rows || expansions(r.before, stream) > 0
	}

	return k.Route == nil && !slices.ContainsFunc(r.before.Sinks, func(was blueprint.SinkBlueprint) bool {
		return was.Topic == k.Topic && (!sameKey(was.TableKey) || slices.ContainsFunc(was.From, hasOtherKeys))
	})
}
