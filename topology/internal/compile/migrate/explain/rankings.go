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

// adviseFormerColumns names the changed columns of each refused ranking over a stream in a script.
// With SELECT *, they change although the text of the query does not. The setting FollowRenames
// serves to recognize a script.
func adviseFormerColumns(c *decision.Comparison) {
	if !blueprint.SettingsOf(c.Now).FollowRenames {
		return
	}

	for _, p := range c.Pairs {
		t := c.List.To(p.Is.Name)
		own := t.Changes[0]
		// The columns are not the cause if the top only falls with another step (Collateral), has
		// another key, or keeps just the last row and accepts the edits of an aggregate.
		if !own.Loses || own.Collateral || t.KeyChanged || inspect.EditsAsAggregate(p.Is) {
			continue
		}

		// changed describes the differing columns in the words of the script (Terms). Note appends
		// a remark to own, the line about the step as a whole.
		stored := rankedColumns(p.Was)
		changed := stored.ChangedColumnsIn(rankedColumns(p.Is), p.Terms())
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
