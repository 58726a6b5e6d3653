package migrate

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/verb"
)

// An edit may put nulls into the rows of a top without consent, if the top shows no stored row. A
// later edit can make a table of those rows. The plan therefore lists the columns under the name of
// that table.

// noteHiddenNulls sets t.hiddenNulls.
func (t *Transition) noteHiddenNulls(before, now *blueprint.Blueprint) {
	is := now.Operator(t.To)
	if !t.continues || topOf(is) == nil || now.Operator(t.To+stepname.Rows) != nil {
		return
	}

	t.hiddenNulls = t.earlierNulls(before, is)
	if t.inputs != nil && showsNoStoredRow(now, is) {
		in := t.inputs[verb.Left]
		t.hiddenNulls = append(t.hiddenNulls, without(slices.Concat(in.Added, in.Partial), t.hiddenNulls)...)
	}
}

// earlierNulls returns the columns that the stored plan lists for the table of a top, by their new
// names.
func (t *Transition) earlierNulls(before *blueprint.Blueprint, is *blueprint.OperatorBlueprint) (columns []string) {
	if topOf(is) == nil || len(is.Step.Inputs) == 0 {
		return nil
	}

	listed := blueprint.LackingOf(before)[t.From+stepname.Rows]
	for _, name := range columnNames(is.Step.Inputs[verb.Left]) {
		stored := name
		if t.renamesColumns() {
			stored = t.inputs[verb.Left].StoredName(name)
		}
		if slices.Contains(listed, stored) {
			columns = append(columns, name)
		}
	}
	return columns
}

// renameHiddenNulls gives those columns their new names in the stored plan, because the omitted
// table of owner is made from converted rows.
func (c *comparison) renameHiddenNulls(owner *Transition) {
	lacking := blueprint.Lacking{}
	maps.Copy(lacking, blueprint.LackingOf(c.before))
	lacking[owner.From+stepname.Rows] = owner.earlierNulls(c.before, c.now.Operator(owner.To))
	blueprint.SetLacking(c.before, lacking)
}

// readsHiddenNulls reports whether a result would depend on such a column if the top emitted its
// rows.
func (t *Transition) readsHiddenNulls(now *blueprint.Blueprint) bool {
	return slices.ContainsFunc(t.hiddenNulls, readFromStored(now, now.Operator(t.To), verb.Left).Has)
}
