package rankings

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/verbs/join"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// SQL gives the right table of a join its key with a top. In plans of version 0, that top emits
// JSON objects, so the join has stored objects, and its results have the type any for each right
// column. In later versions both are typed:
//
//	stored:     (l_id int, r_city any)
//	converted:  (l_id int, r_city string)
//
// ../../../doc.go defines "top".

// convertJoin converts a join whose right table has got its key from a top. The results of the join
// change too, because the columns of that side get their types. The Carrier tells what surrounds a
// row in each place: the envelope of the right side, an update for the stage Merge, or a change of
// a table.
func (c *Conversion) convertJoin(o *blueprint.OperatorBlueprint, right packed.FormerRows) {
	state := new(join.State)
	if o.StateKind != "join" || json.Unmarshal(o.StateSpec, state) != nil {
		return
	}
	right.Carrier, right.Left = packed.InRightSide, state.Values[verb.Left]
	results, selection := joinResults(right.Left, right.To)
	// A join that was compiled from SQL has exactly this selection. Any other was written by hand.
	// It is not converted, so its new input counts as a user's edit of the pipeline.
	if !strings.Contains(o.Does, selection) {
		return
	}

	o.StateArgs[dag.SecondInputArg] = right.To.String()
	o.SetState(state.Reshaped(right.Inputs()))
	c.describeInput(o, verb.Right, right)
	c.reshape(o.Name, state, right)

	// Two stages may store the results: Rows, and Merge, which follows a foreign-key join.
	c.convertStage(o.Name+stepname.Rows, results)
	updates := results
	updates.Carrier = packed.InUpdate
	c.convertStage(o.Name+stepname.Merge, updates)

	if c.plan.Operator(o.Name+stepname.Rows) != nil {
		results.Carrier = packed.InChange
	}
	c.convertReaders(o.Name, results)
}

// joinResults describes the results of a join that selects all columns of both sides. selection is
// the text that the description of such a join contains, as in "select: {l_id: left.l_id, r_city:
// right.r_city}".
func joinResults(left, right keyed.Values) (results packed.FormerRows, selection string) {
	results = packed.FormerRows{
		Form: packed.InAnyColumns,
		From: rowOf(slices.Clone(left.Columns)...), To: rowOf(slices.Concat(left.Columns, right.Columns)...),
	}

	// Each column is a pair of a name and a type.
	var fields []string
	for _, column := range left.Columns {
		fields = append(fields, column[0]+": left."+column[0])
	}
	for _, column := range right.Columns {
		fields = append(fields, column[0]+": right."+column[0])
		results.From.Columns = append(results.From.Columns, [2]string{column[0], row.Any.String()})
	}
	return results, "select: {" + strings.Join(fields, ", ") + "}"
}
