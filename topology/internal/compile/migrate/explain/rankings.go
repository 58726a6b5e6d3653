package explain

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// A top-N over a stream stores whole rows, and cannot get them again. If its query has SELECT *, a
// changed column of the source table can get the edit refused. The user would look at the unchanged
// query and see no cause, so this file adds the cause and the fix to the message.
//
// ../../doc.go defines "top".

// adviseFormerColumns names the changed columns for each ranking (a top) over a stream whose state
// the edit would lose. With SELECT *, the columns change although the text of the query does not.
// The advice is for SQL scripts only, which it recognizes by the compiler setting FollowRenames.
func adviseFormerColumns(c *decision.Comparison) {
	if !c.Now.Settings().FollowRenames {
		return
	}

	for _, p := range c.Pairs {
		t := c.List.To(p.Is.Name)
		own := t.Changes[0]
		// The columns are not the cause if the top loses its state only because another step does
		// (Collateral), or because its key has changed. Nor are they for a top that keeps just the
		// last row of each key and, like an aggregate, may change its columns (EditsAsAggregate).
		if !own.Loses || own.Collateral || t.KeyChanged || inspect.EditsAsAggregate(p.Is) {
			continue
		}

		// changed describes the differing columns in the words of the script (Terms). Note appends
		// a remark to own, the line about the step as a whole.
		stored := rankedColumns(p.Was)
		changed := stored.ChangedColumns(rankedColumns(p.Is), p.Terms())
		if changed == "" {
			continue
		}
		if !strings.Contains(own.Reason, changed) {
			t.Note(changed)
		}

		t.Note("a ranking stores every column that it selects, so keep the former columns and their types, " +
			"and list them in place of any *: " + strings.Join(inspect.ColumnNames(stored), ", "))
	}
}

// rankedColumns returns the columns that a ranking over a stream stores, without the generated
// ones, whose names have a $. The result is empty for any other operator, and for nil. A top with
// Mirrors ranks a table.
func rankedColumns(o *blueprint.OperatorBlueprint) keyed.Values {
	if inspect.TopOf(o) == nil || len(o.Mirrors) > 0 || len(o.Step.Inputs) == 0 {
		return keyed.Values{}
	}

	isGenerated := func(column [2]string) bool { return strings.Contains(column[0], "$") }
	return keyed.Values{Columns: slices.DeleteFunc(slices.Clone(o.Step.Inputs[0].Columns), isGenerated)}
}
