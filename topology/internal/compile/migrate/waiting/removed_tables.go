package waiting

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// An aggregate or a top with a TTL loses its stage Rows when no reader needs old rows any more, as
// after the removal of HAVING. The operator still has the rows. If its readers have changed, it
// emits them all again.
//
// This is the opposite of recompute/omitted_tables.go:
//
//	stored:  total -> total.rows -> having -> sink
//	now:     total ------------------------> sink
//
// The sink's topic lacks the groups that HAVING has dropped, and should now get them. A backfill
// cannot send them, because it scans a stage Rows and the new pipeline has none.
//
// ../../doc.go defines "top", "stage" and "backfill".

// dropResultTables tries dropResultTable for each removed stage Rows that is still reported as a
// loss, if its owner continues and has keys that expire. It tries none if the checkpoint was taken
// during a backfill, when even unchanged readers may lack rows that the scan has yet to send.
func (r *planner) dropResultTables() {
	for i := range r.list {
		t := &r.list[i]
		if t.To != "" || len(t.Losses()) == 0 || r.before.Operator(t.From).StateKind != stage.Rows {
			continue
		}
		owner := r.successor(stepname.Owner(t.From))
		if owner != nil && inspect.KeysExpire(r.now.Operator(owner.To)) && r.before.Backfill == nil {
			r.dropResultTable(t, owner)
		}
	}
}

// dropResultTable marks the removed stage Rows t as dropped without a loss, so that the edit needs
// no consent of the user. It does so if the readers of its owner are unchanged, or if resendRows
// accepts the edit. The removal remains a loss if rows may wait in a sorted copy of t.
func (r *planner) dropResultTable(t, owner *decision.Transition) {
	was := r.before.Operator(t.From)
	mayWait := inspect.WaitingIn(r.graph.Verbs, r.before, t.From) != ordering.Never
	if mayWait && was.Copied {
		return
	}
	unchanged := (&diff.Paths{From: r.now, To: r.before}).SameReaders(owner.To, owner.From)
	if !unchanged && !r.resendRows(owner) {
		return
	}

	t.Changes = nil
	t.Report(verb.Dropped, "it was removed from the pipeline, and its state can be computed from the state that remains")
	// Results reach the stage in order and seldom wait there, so a check at the restore is enough.
	// An Obstacle makes the restore fail only if it finds a record. If the stage has shared the state
	// of an equal step (SameAs), that step has the records.
	if mayWait {
		check := &action.WaitingRecords{Step: cmp.Or(was.SameAs, was.Name), Obstacle: "the new pipeline lacks that step"}
		owner.DoAlso(action.InheritWaiting{Records: check})
		t.Note("the start checks that no row waits in it")
	}
}

// resendRows makes an operator emit all its rows at the start, by a timer for each key. It reports
// false, and does nothing, if the operator cannot do that, or if the new records would not
// overwrite each old row in the output topics. If a topic feeds a service or has several inputs, it
// sends nothing either, but warns and reports true.
func (r *planner) resendRows(owner *decision.Transition) bool {
	is := r.now.Operator(owner.To)
	// holder is nil unless the operator can make the current row of each key from its state. An
	// aggregate without a TTL in event time (DrainsAtOnce) is refused too, because it runs no
	// timers.
	holder := inspect.RowHolderOf(r.now, is)
	// A new accumulator or a new column has no value yet in the stored rows.
	lacksValues := owner.EmptyFields() != nil || readsHiddenNulls(owner, r.now)
	if holder == nil || inspect.DrainsAtOnce(is) || lacksValues || !r.onlyMapsFollow(is.Name) {
		return false
	}
	sinks := slices.DeleteFunc(slices.Clone(r.graph.Sinks), func(k dag.SinkNode) bool {
		return !r.now.Reaches(is.Name, k.From)
	})
	if slices.ContainsFunc(sinks, func(k dag.SinkNode) bool { return !r.keepsKeys(&k, owner.From) }) {
		return false
	}

	for _, k := range sinks {
		// Deliver is set if the records of the topic are posted to a service, which would get rows a
		// second time. The other two tests find a topic that several streams write, in which a resent
		// row could overwrite a newer one of another stream.
		if k.Delivers() || len(k.From) > 1 || len(inspect.SinksOfSameTopic(r.now, k.Name)) > 1 {
			warnOfUnsentRows(owner, sinks, k.Topic)
			return true
		}
	}
	owner.Do(action.WakeKeys{Table: holder.KeysTable(), Tag: stage.ResendTag})
	owner.Note("it writes the rows of all keys that have not expired again")
	return true
}

// warnOfUnsentRows warns of each topic of sinks. An operator emits to all its readers, so one topic
// that must not get the rows again keeps them from the others too. obstacle names that topic.
func warnOfUnsentRows(owner *decision.Transition, sinks []dag.SinkNode, obstacle string) {
	var topics []string
	for _, k := range sinks {
		topics = dag.AppendNew(topics, k.Topic)
	}
	for _, topic := range topics {
		owner.Warn("", verb.Kept, "the topic "+topic+" gets a row only when it changes, because "+obstacle+
			" has a service or several inputs; to write all rows, use weir rebuild")
	}
}

// onlyMapsFollow reports whether all steps downstream of an operator are maps that set no key. Each
// result of the operator then reaches its sinks, under its own key.
func (r *planner) onlyMapsFollow(operator string) bool {
	return !slices.ContainsFunc(r.now.Operators, func(o blueprint.OperatorBlueprint) bool {
		keepsRows := o.Step.Kind == steps.Map && !o.Step.Keys[verb.Left].Given()
		return !keepsRows && r.now.Reaches(operator, o.From)
	})
}

// keepsKeys reports whether rows that the operator emits again would replace its old rows in the
// topic of k. That holds if the topic is new. Otherwise each stored sink of the topic must have the
// same key expression as k, and must have read the stage Rows of the stored operator through
// stateless steps alone.
//
// The result is false for a sink that computes its topic (Route), and if a stored step has turned
// one row into several (Expansions).
func (r *planner) keepsKeys(k *dag.SinkNode, operator string) bool {
	sameKey := func(stored string) bool { return stored == "" }
	if key := k.Inputs[0].Key; key != nil {
		sameKey = expression.SameSyntax(key.Program.Source())
	}
	hasOtherKeys := func(stream string) bool {
		table, _ := inspect.TablePath(r.before, stream)
		return table != operator+stepname.Rows || inspect.Expansions(r.before, stream) > 0
	}

	return k.Route == nil && !slices.ContainsFunc(r.before.Sinks, func(was blueprint.SinkBlueprint) bool {
		return was.Topic == k.Topic && (!sameKey(was.TableKey) || slices.ContainsFunc(was.From, hasOtherKeys))
	})
}

// readsHiddenNulls reports whether the results of a top would depend on hidden nulls if it emitted
// its stored rows. An edit that adds a column leaves it null in the stored rows. Those nulls are
// called hidden while no reader gets these rows; see action.RememberHiddenNulls.
func readsHiddenNulls(t *decision.Transition, now *blueprint.Blueprint) bool {
	hidden := action.Get[action.RememberHiddenNulls](t.Actions).Columns
	return slices.ContainsFunc(hidden, inspect.ReadFromStored(now, now.Operator(t.To), verb.Left).Has)
}

// A job can stop before it has written all rows that resendRows has scheduled. The next edit must
// not drop those timers. It must not add a stage Rows to the operator either: that stage would
// start with all rows marked as already emitted, so the remaining ones would never be written.

// guardUnsentRows makes the restore fail if it finds such a timer, when the edit adds the table
// (Comparison.Omitted) or leaves the operator unable to run the timer. DrainsAtOnce is true for an
// aggregate without a TTL in event time.
func guardUnsentRows(c *decision.Comparison) {
	for _, t := range c.List.Continuing() {
		was, is := c.Before.Operator(t.From), c.Now.Operator(t.To)
		// Only an operator that resendRows would have accepted can have such timers.
		if was == nil || is == nil || !inspect.KeysExpire(was) || inspect.DrainsAtOnce(was) {
			continue
		}
		if c.Omitted[t.From+stepname.Rows] != nil || !inspect.KeysExpire(is) || inspect.DrainsAtOnce(is) {
			t.Do(action.RefuseUnsentRows{})
		}
	}
}
