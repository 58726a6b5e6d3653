package recompute

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/verb"
)

// If an edit adds the column note to the input of a join, the stored rows get null there. Results
// from those rows then have a null that the data never had. So the user must agree if the column is
// read. If it is not, checkpoints remember it, because a later edit may start to read it.
//
// ../../doc.go defines "top".

// A pipeline that reads a column which stored rows lack starts only with --accept-nulls.
const storedRowsHaveTheColumnsInUse decision.Rule = "StoredRowsHaveTheColumnsInUse"

// announceNulls adds a change for each column that stored rows lack and the pipeline reads. It
// notes the unread ones in action.RememberNulls, and the next edit gets them from
// Blueprint.Lacking. It skips two kinds of steps. One stores records only while it sorts a
// backlog, and the package named waiting checks those records. The other is a top that never emits
// a stored row again; see noteHiddenNulls.
func announceNulls(before, now *blueprint.Blueprint, list decision.List) {
	for i := range list {
		t := &list[i]
		is, earlier := now.Operator(t.To), before.Lacking()[t.From]
		p := diff.NewPair(before, now, before.Operator(t.From), is)
		// Inputs has the conversion of each side's stored rows, and is nil if this edit needs none.
		mayLack := !t.Empty && (t.Inputs() != nil || earlier != nil) && !p.QueuesOnlyBacklog()
		if mayLack && inspect.StoresRecords(now.Verbs(), is) && !inspect.ShowsNoStoredRow(now, is) {
			announceNullsOf(t, now, earlier)
		}
		noteHiddenNulls(t, before, now)
	}
}

// announceNullsOf handles one step. earlier has the columns that its rows may lack because of
// earlier edits. For a join, those names include the side, as in left.note.
func announceNullsOf(t *decision.Transition, now *blueprint.Blueprint, earlier []string) {
	is := now.Operator(t.To)
	// StateOf cannot fail here: such a step would start empty, and announceNulls skips those.
	state, _ := blueprint.StateOf(now.Verbs(), is)
	inputs := inspect.StoredInputs(is, state)
	announce := func(field, reason string) {
		t.Break(storedRowsHaveTheColumnsInUse, decision.Change{
			Operator: t.To, Field: field, Fate: verb.New, Nulls: true, Reason: reason + inspect.ReplacedWhen(is),
		})
	}
	for side, values := range inputs {
		// read has the columns that can affect a result. A column is a pair of name and type.
		read := inspect.ReadFromStored(now, is, side)
		for _, column := range values.Columns {
			name, field := column[0], column[0]
			if len(inputs) > 1 {
				field = dag.SideNames[side] + "." + name
			}
			// earlier has the names from before this edit.
			stored := field
			if t.RenamesColumns() {
				stored = t.Inputs()[side].StoredName(name)
			}

			switch added := t.Inputs() != nil && t.Inputs()[side].Lacks(name); {
			// The stored rows have this column.
			case !added && !slices.Contains(earlier, stored):
			// Nothing reads the column, so it is only remembered for a later edit.
			case !read.Has(name):
				t.Do(action.RememberNulls{Columns: append(action.Get[action.RememberNulls](t.Actions).Columns, field)})
			case added:
				announce(field, "the stored rows lack this field, so the pipeline reads null from them until ")
			default:
				announce(field, "an earlier change added this field or changed its type; if older rows remain, "+
					"the pipeline reads null from them until ")
			}
		}
	}
}

// A top that keeps only the last row of each key never emits a stored row again, so an edit may add
// null columns to those rows without --accept-nulls. A later edit can make a table of the rows,
// which would show the nulls. Checkpoints therefore list the columns under the name that this table
// would have, such as latest.rows.

// noteHiddenNulls makes the plan remember such columns. Suppose that a query for the last order of
// each shop gains the column note. Each new order replaces the stored one, so nobody sees its null.
// If a second edit counts those rows by note, the nulls show.
//
// The columns are the added ones, and those in which a value that does not fit the new type becomes
// null (Partial).
func noteHiddenNulls(t *decision.Transition, before, now *blueprint.Blueprint) {
	is := now.Operator(t.To)
	// This concerns only a top that keeps its rows and has no table of its results. The nulls in
	// such a table would not be hidden.
	if !t.Continues() || inspect.TopOf(is) == nil || now.Operator(t.To+stepname.Rows) != nil {
		return
	}

	hidden := earlierNulls(t, before, is)
	if t.Inputs() != nil && inspect.ShowsNoStoredRow(now, is) {
		in := t.Inputs()[verb.Left]
		hidden = append(hidden, diff.Without(slices.Concat(in.Added, in.Partial), hidden)...)
	}
	if hidden != nil {
		t.Do(action.RememberHiddenNulls{Columns: hidden})
	}
}

// earlierNulls returns the columns that the stored plan lists for the table of a top, by their new
// names.
func earlierNulls(
	t *decision.Transition, before *blueprint.Blueprint, is *blueprint.OperatorBlueprint,
) (columns []string) {
	if inspect.TopOf(is) == nil || len(is.Step.Inputs) == 0 {
		return nil
	}

	listed := before.Lacking()[t.From+stepname.Rows]
	for _, name := range inspect.ColumnNames(is.Step.Inputs[verb.Left]) {
		stored := name
		if t.RenamesColumns() {
			stored = t.Inputs()[verb.Left].StoredName(name)
		}
		if slices.Contains(listed, stored) {
			columns = append(columns, name)
		}
	}
	return columns
}

// renameHiddenNulls replaces the stored plan's list for the table of owner by the result of
// earlierNulls. The checkpoint does not have that table (omitted_tables.go). The restore makes it
// from the converted rows of owner, so its columns already have their new names.
func renameHiddenNulls(c *decision.Comparison, owner *decision.Transition) {
	lacking := blueprint.Lacking{}
	maps.Copy(lacking, c.Before.Lacking())
	lacking[owner.From+stepname.Rows] = earlierNulls(owner, c.Before, c.Now.Operator(owner.To))
	c.Before.SetLacking(lacking)
}
