package inspect

import (
	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/check"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A step may store more columns than anything reads. If a join stores (id, price, note) and selects
// only the first two, an edit can change note without harm. StoredInputs gives the first list, and
// ReadFromStored the second.
//
// ../../doc.go defines "blueprint".

// InputArgs are the entries of OperatorBlueprint.StateArgs that describe the inputs, by side.
var InputArgs = [...]string{dag.InputArg, dag.SecondInputArg}

// StoredInputs returns the format and the columns of each input of o, or nil if they are unknown.
// state is the decoded state of o, which has that description for a stage.
func StoredInputs(o *blueprint.OperatorBlueprint, state verb.State) []keyed.Values {
	if s, ok := state.(*stage.State); ok {
		return []keyed.Values{s.Values}
	}
	return o.Step.Inputs
}

// DescribesInput reports whether the blueprint describes the input records of a step as a part of
// its state. The general rules for stored records then cover them.
func DescribesInput(o *blueprint.OperatorBlueprint) bool {
	_, described := o.StateArgs[dag.InputArg]
	return described || o.StateKind == stage.Order
}

// ReadFromStored returns the columns that can affect a result, of the rows that an operator or a
// stage of now has stored for one side. Without a graph, all can. The stages Rows and Merge store
// results, so the demand of the owner's readers decides. Other steps store input of the owner.
// TracedColumns gives the part that the owner needs, such as id and price for a top by price whose
// reader takes only the id.
func ReadFromStored(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint, side int) needed.Columns {
	switch g, owner := blueprint.GraphOf(now), stepname.Owner(o.Name); {
	case g == nil:
		return needed.All()
	case o.StateKind == stage.Rows || o.StateKind == stage.Merge:
		return g.Stream(owner).Demand.Columns
	default:
		return check.TracedColumns(g, g.Operator(owner), side)
	}
}

// ColumnNames returns the names of the columns in values, each of which is a pair of name and type.
func ColumnNames(values keyed.Values) (names []string) {
	for _, column := range values.Columns {
		names = append(names, column[0])
	}
	return names
}
