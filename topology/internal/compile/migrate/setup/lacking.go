package setup

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/convert"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
)

// Suppose that an edit adds a column "note" that nothing reads yet. The stored rows get null there.
// A later edit that reads the column would see those nulls, and needs the user's consent. So each
// checkpoint lists such columns. recompute/nulls.go finds them, and this file collects them for the
// new plan.

// LackingAfter returns, by step, the columns that are null in old rows after the transitions in
// list. A top without a stage Rows may have such nulls in rows that it never emits again
// (RememberHiddenNulls). Those columns are listed under the name that the stage would have, because
// an edit that adds the stage would show the nulls.
//
// holds reports whether a stored step may have entries. The result is nil if all steps that lack a
// column are empty. If only some are, those stay in the result too, because old rows can still move
// to them from the other steps.
func LackingAfter(list decision.List, holds func(step string) bool) blueprint.Lacking {
	lacking, held := blueprint.Lacking{}, false
	for i := range list {
		t := &list[i]
		byStep := map[string][]string{
			t.To:                 action.Get[action.RememberNulls](t.Actions).Columns,
			t.To + stepname.Rows: action.Get[action.RememberHiddenNulls](t.Actions).Columns,
		}
		for step, columns := range byStep {
			if columns != nil {
				// StoredAs is the name under which the checkpoint has the entries of t.
				lacking[step], held = columns, held || holds(convert.StoredAs(t))
			}
		}
	}
	if !held {
		return nil
	}
	return lacking
}
