package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// When an edit removes a stage Order, its records move to the queue of the step that they were waiting
// for. That step is the heir. It handles them in their order, before any newer record of their key.

// heirOf returns the heir of a stored step, or nil.
func (r *backlogRules) heirOf(t *Transition) *Transition {
	was := r.before.Operator(t.From)
	if t.To != "" || was == nil || was.StateKind != stage.Order {
		return nil
	}

	owner := r.before.Operator(stepname.Owner(was.Name))
	switch _, err := blueprint.StateOf(nil, was); {
	case err != nil, owner == nil:
		return nil
	case r.sorted(was.Name):
		return r.successor(owner.Name)
	case was.Copied, was.Step.Arrival: // see RemovedArrivalSteps
		return nil
	case owner.State != nil:
		return r.successor(owner.Name)
	}
	return r.heirBehind(owner)
}

// sortsFor returns the only reader of o, if o does nothing but sort records by the key of that reader.
func sortsFor(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) *blueprint.OperatorBlueprint {
	if !o.Step.PassesAll() || b.Operator(o.Name+stepname.Order) == nil {
		return nil
	}

	operators, sinks := readers(b, o.Name)
	if len(operators) != 1 || len(sinks) > 0 {
		return nil
	}
	if reader := operators[0]; len(reader.From) == 1 && sortsByKeyOf(b, o, reader) {
		return reader
	}
	return nil
}

// sortsByKeyOf reports whether the stage Order of sorter has the keys of reader.
func sortsByKeyOf(b *blueprint.Blueprint, sorter, reader *blueprint.OperatorBlueprint) bool {
	if sorter.Step.Partial { // a released plan has only the texts of keys
		order := b.Operator(sorter.Name + stepname.Order)
		return order.Key == reader.Key && order.KeyMeans == reader.KeyMeans
	}
	key := sorter.Step.Keys[verb.Left]
	return key.Given() && !key.Tree.ReadsKey() && key.Same(reader.Step.Keys[verb.Left])
}

// beforeSorting replaces each stream that only sorts by its inputs.
func beforeSorting(b *blueprint.Blueprint, streams []string) []string {
	return blueprint.Skipping(b, streams, func(o *blueprint.OperatorBlueprint) bool { return sortsFor(b, o) != nil })
}

// followsSorter reports whether the input of o is an operator that only sorts for it.
func followsSorter(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return slices.ContainsFunc(o.From, func(name string) bool {
		input := b.Operator(name)
		return input != nil && sortsFor(b, input) != nil && !input.Step.Arrival
	})
}

// heirBehind is heirOf for the stage of an operator without state.
func (r *backlogRules) heirBehind(sorter *blueprint.OperatorBlueprint) *Transition {
	reader := sortsFor(r.before, sorter)
	if reader == nil || reader.KeyForm != blueprint.CanonicalKeyForm {
		return nil
	}

	heir := r.successor(reader.Name)
	hasQueue := reader.Step.Kind == steps.Over || reader.Step.Kind == steps.Match
	if heir == nil || !hasQueue {
		return nil
	}
	if o := r.graph.Operator(heir.To); o.In.Timed && !o.Compiled.Arrival {
		return nil
	}
	return heir
}

// successor returns the transition that continues with the state of a stored step, or nil.
func (r *backlogRules) successor(step string) *Transition {
	if i := slices.IndexFunc(r.list, func(t Transition) bool { return t.continues && t.From == step }); i >= 0 {
		return &r.list[i]
	}
	return nil
}

// handOver gives the records of a removed stage to its heir. A stage that sorts nearly always has
// records, so an obstacle leaves its removal a loss. For a backlog, the restore looks for records.
func (r *backlogRules) handOver(t, heir *Transition) {
	records := r.judge(t, heir)
	if records.obstacle != "" && !r.sorted(t.From) {
		t.note("its records cannot move on, because " + records.obstacle)
		return
	}

	heir.inherited = append(heir.inherited, records)
	if r.before.Operator(t.From).Copied { // the loss also stands for that of the sorted copy
		return
	}
	t.Changes = nil
	t.add("", verb.Dropped, false, "%s takes over any records that wait in it", r.name(heir.To))
}

// LosesQueue reports whether t gives up a removed stage Order, which stores only waiting records.
func LosesQueue(t *Transition) bool { return t.wasQueue && len(t.Losses()) > 0 }

// sortedRecords describes the records in a stage that sorts. input describes those that reach its heir.
func (r *backlogRules) sortedRecords(
	order, heir *blueprint.OperatorBlueprint, input blueprint.Backlog,
) (stored blueprint.Backlog) {
	state, _ := blueprint.StateOf(nil, order) // heirOf has checked it
	if s, ok := state.(*stage.State); ok {
		stored.Values, stored.Changes = s.Values, s.Changes
	}

	stored.Unread = blueprint.LackingOf(r.before)[order.Name]
	stored.Dated = sourcesOf(r.before, order.Name)
	if carriesEventTimes(r.now, heir.From) || (operatorPair{r.before, r.now, order, heir}).staysOnKafkaTime() {
		stored.Dated = input.Dated
	}
	return stored
}
