package migrate

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// otherTable objects to the state of a reader that has moved to another stored table.
func (c *comparison) otherTable(p operatorPair, _ *Transition) string {
	were, are := p.was.Mirrors, p.is.Mirrors
	for side := range min(len(were), len(are)) {
		if table := transitionTo(c.list, are[side]); table.continues && table.From != were[side] {
			return fmt.Sprintf("its state is made from %s, and it now reads %s", p.name(were[side]), p.name(table.To))
		}
	}
	return ""
}

// transitionTo returns the transition of an operator of the pipeline.
func transitionTo(list []Transition, name string) *Transition {
	return &list[slices.IndexFunc(list, func(t Transition) bool { return t.To == name })]
}

// keepTablesWhole gives up each table or reader that would lack rows.
func keepTablesWhole(before, now *blueprint.Blueprint, list []Transition) {
	spreadEmptiness(namesOf(before, now), list, now.Operators)
	refuseIncompleteTables(before, now, list)
	explainMissingRows(before, now, list)
}

// spreadEmptiness gives up the state on one side of a table if the other side starts empty. A reader
// that starts empty would take back rows that it never had, and one that continues while the table
// starts empty would keep rows that nobody takes back.
func spreadEmptiness(names *scriptnames.Names, list []Transition, readers []blueprint.OperatorBlueprint) {
	find := func(name string) *Transition { return transitionTo(list, name) }
	for changed := true; changed; {
		changed = false
		for _, o := range readers {
			for _, name := range o.Mirrors {
				switch reader, table := find(o.Name), find(name); {
				case reader.computedAs != notRecomputable, reader.outlivesTop:
					continue
				case reader.continues && !table.continues:
					reader.giveUp("its state is made from %s, which starts empty", names.Step(name))
				case table.continues && !reader.continues && o.Name == name+stepname.Rows:
					table.giveUp("its stored results cannot continue")
				case table.continues && !reader.continues:
					table.giveUp("%s starts empty and would miss the stored rows", names.Step(o.Name))
				default:
					continue
				}
				changed = true
			}
		}
	}
}

// refuseIncompleteTables reports a table that starts empty behind a source or an operator that continues.
func refuseIncompleteTables(before, now *blueprint.Blueprint, list []Transition) {
	for _, t := range list {
		name := t.To + stepname.Rows
		if t.continues && now.Operator(name) != nil && transitionTo(list, name).From == "" {
			transitionTo(list, name).giveUp("%s continues with its state, so the table would lack its earlier results",
				namesOf(before, now).Step(t.To))
		}
	}
	for _, s := range now.Sources {
		if name := s.Name + stepname.Rows; blueprint.Resumes(before, s.Name) && now.Operator(name) != nil &&
			before.Operator(name) == nil {
			transitionTo(list, name).giveUp("the source continues from its offsets, so the table would lack the earlier rows")
		}
	}
}

// explainMissingRows sets Transition.Resuming of each table that loses its rows permanently.
func explainMissingRows(before, now *blueprint.Blueprint, list []Transition) {
	for i := range list {
		t := &list[i]
		table := now.Operator(t.To)
		if !t.Empty || table.StateKind != stage.Rows {
			continue
		}
		for _, s := range now.Sources {
			if blueprint.Resumes(before, s.Name) && blueprint.Reaches(now, s.Name, table.From) {
				t.Resuming = append(t.Resuming, s.Name)
			}
		}
		for _, other := range list {
			// Such an operator would count the records twice, or drop them as duplicates or as late.
			if other.continues && blueprint.Reaches(now, other.To, table.From) {
				t.Resuming = append(t.Resuming, other.To)
			}
		}
		if len(t.Resuming) > 0 {
			t.note("its input is not read again, so without its state the table lacks each row until that row changes")
		}
	}
}

func (t *Transition) giveUp(reason string, args ...any) {
	*t = Transition{From: t.From, To: t.To, Empty: true, overruled: true}
	t.add("", verb.Incompatible, true, reason, args...)
}
