package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/check"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// announceNulls adds a change for each column that stored rows lack and the pipeline reads. It notes
// the unread ones for LackingAfter.
func announceNulls(before, now *blueprint.Blueprint, list []Transition) {
	for i := range list {
		t := &list[i]
		is, earlier := now.Operator(t.To), blueprint.LackingOf(before)[t.From]
		p := operatorPair{before, now, before.Operator(t.From), is}
		mayLack := !t.Empty && (t.inputs != nil || earlier != nil) && !p.queuesOnlyBacklog()
		if mayLack && storesRecords(blueprint.VerbsOf(now), is) && !showsNoStoredRow(now, is) {
			t.announceNulls(now, earlier)
		}
		t.noteHiddenNulls(before, now)
	}
}

// announceNulls handles one step. earlier has the columns that earlier changes have added.
func (t *Transition) announceNulls(now *blueprint.Blueprint, earlier []string) {
	is := now.Operator(t.To)
	state, _ := blueprint.StateOf(blueprint.VerbsOf(now), is) // the step would start empty after an error
	inputs := storedInputs(is, state)
	announce := func(field, reason string) {
		t.Changes = append(t.Changes, Change{
			Operator: t.To, Field: field, Fate: verb.New, Nulls: true, Reason: reason + replacedWhen(is),
		})
	}
	for side, values := range inputs {
		read := readFromStored(now, is, side)
		for _, column := range values.Columns {
			name, field := column[0], column[0]
			if len(inputs) > 1 {
				field = dag.SideNames[side] + "." + name
			}
			stored := field
			if t.renamesColumns() {
				stored = t.inputs[side].StoredName(name)
			}

			switch added := t.inputs != nil && t.inputs[side].Lacks(name); {
			case !added && !slices.Contains(earlier, stored):
			case !read.Has(name):
				t.lacking = append(t.lacking, field)
			case added:
				announce(field, "the stored rows lack this field, so the pipeline reads null from them until ")
			default:
				announce(field, "an earlier change added this field or changed its type; if older rows remain, "+
					"the pipeline reads null from them until ")
			}
		}
	}
}

// LackingAfter returns what the checkpoints after the result of Compare must remember. holds reports
// whether a stored step may have entries. Old rows can move on to an empty step, so the columns are
// forgotten only when all steps that lack one are empty.
func LackingAfter(list []Transition, holds func(step string) bool) blueprint.Lacking {
	lacking, held := blueprint.Lacking{}, false
	for i := range list {
		t := &list[i]
		for step, columns := range map[string][]string{t.To: t.lacking, t.To + stepname.Rows: t.hiddenNulls} {
			if columns != nil {
				lacking[step], held = columns, held || holds(StoredAs(t))
			}
		}
	}
	if !held {
		return nil
	}
	return lacking
}

// readFromStored returns the columns that can affect a result, of the rows that an operator or a
// stage of now has stored for one side. Without a graph, all can.
func readFromStored(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint, side int) needed.Columns {
	switch g, owner := blueprint.GraphOf(now), stepname.Owner(o.Name); {
	case g == nil:
		return needed.All()
	case o.StateKind == stage.Rows || o.StateKind == stage.Merge:
		return g.Stream(owner).Demand.Columns
	default:
		return check.TracedColumns(g, g.Operator(owner), side)
	}
}
