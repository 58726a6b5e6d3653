package recompute

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// If the table shops has 100 rows and a count over it starts at 0, the next deletion gives -1. If
// the table starts empty and the count stays at 100, each shop counts twice once it changes. This
// file refuses both cases where no backfill has resolved them. OperatorBlueprint.Mirrors lists the
// tables of a reader.
//
// ../../doc.go defines "backfill".

// Without a backfill, a table and its readers either all keep their state or all start empty.
const tableAndReadersStartTogether decision.Rule = "TableAndReadersStartTogether"

// A new table needs its input from the beginning.
const newTableGetsAllRows decision.Rule = "NewTableGetsAllRows"

// keepTablesWhole gives up each table or reader that would lack rows. To give up a step is to discard
// its state and report that as a loss, which needs the user's consent.
func keepTablesWhole(before, now *blueprint.Blueprint, list decision.List) {
	spreadEmptiness(diff.NamesOf(before, now), list, now.Operators)
	refuseIncompleteTables(before, now, list)
	explainMissingRows(before, now, list)
}

// spreadEmptiness gives up the readers of a table that starts empty, and the table of a reader that
// starts empty.
//
// A reader that starts empty would take back rows that it never had, and one that continues while the
// table starts empty would keep rows that nobody takes back. Each loss can cause further ones, so
// the function repeats until nothing changes. That ends, because a step that was given up no longer
// continues.
//
// It exempts a reader that a backfill computes. ComputedAs is NotRecomputable for all others. It also
// exempts the table of a top-1 (OutliveTop), in which the next record of a key replaces the row.
func spreadEmptiness(names *scriptnames.Names, list decision.List, readers []blueprint.OperatorBlueprint) {
	for changed := true; changed; {
		changed = false
		for _, o := range readers {
			for _, name := range o.Mirrors {
				switch reader, table := list.To(o.Name), list.To(name); {
				case reader.ComputedAs() != action.NotRecomputable, action.Has[action.OutliveTop](reader.Actions):
					continue
				case reader.Continues() && !table.Continues():
					reader.GiveUp(tableAndReadersStartTogether, "its state is made from %s, which starts empty", names.Step(name))
				// Here "table" is an operator such as total, and the reader is its own stage
				// total.rows.
				case table.Continues() && !reader.Continues() && o.Name == name+stepname.Rows:
					table.GiveUp(tableAndReadersStartTogether, "%s", reasonOfStage(reader))
				case table.Continues() && !reader.Continues():
					table.GiveUp(tableAndReadersStartTogether, "%s starts empty and would miss the stored rows", names.Step(o.Name))
				default:
					continue
				}
				changed = true
			}
		}
	}
}

// reasonOfStage returns why an operator starts empty together with its stage Rows. It repeats the
// reason of that stage, because the messages about a script show only an operator's first loss.
func reasonOfStage(rows *decision.Transition) string {
	if losses := rows.Losses(); len(losses) > 0 {
		return losses[0].Reason
	}
	return "its stored results cannot continue"
}

// refuseIncompleteTables gives up a new stage Rows whose source or operator continues. An example
// is table: true on a source that resumes from its offsets: the table would lack all earlier rows.
func refuseIncompleteTables(before, now *blueprint.Blueprint, list decision.List) {
	for _, t := range list {
		name := t.To + stepname.Rows
		if t.Continues() && now.Operator(name) != nil && list.To(name).From == "" {
			list.To(name).GiveUp(newTableGetsAllRows,
				"%s continues with its state, so the table would lack its earlier results",
				diff.NamesOf(before, now).Step(t.To))
		}
	}
	for _, s := range now.Sources {
		// The source has stored offsets, and the edit gives it a table.
		if name := s.Name + stepname.Rows; before.Resumes(s.Name) && now.Operator(name) != nil &&
			before.Operator(name) == nil {
			list.To(name).GiveUp(newTableGetsAllRows,
				"the source continues from its offsets, so the table would lack the earlier rows")
		}
	}
}

// explainMissingRows lists, in Resuming of each emptied table, the sources and operators before it
// that continue. They do not send their earlier records again, so the table lacks those rows.
func explainMissingRows(before, now *blueprint.Blueprint, list decision.List) {
	for i := range list {
		t := &list[i]
		table := now.Operator(t.To) // never nil: Plan adds the transitions of removed steps later
		if !t.Empty || table.StateKind != stage.Rows {
			continue
		}
		for _, s := range now.Sources {
			if before.Resumes(s.Name) && now.Reaches(s.Name, table.From) {
				t.Resuming = append(t.Resuming, s.Name)
			}
		}
		for _, other := range list {
			// Reading the sources again would not be enough to fill the table. An operator that keeps
			// its state would count their records twice, or drop them as duplicates or as late.
			if other.Continues() && now.Reaches(other.To, table.From) {
				t.Resuming = append(t.Resuming, other.To)
			}
		}
		if len(t.Resuming) > 0 {
			t.Note("its input is not read again, so without its state the table lacks each row until that row changes")
		}
	}
}
