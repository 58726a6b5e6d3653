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
// only the first two, an edit can change note without harm. StoredInputs returns the stored columns
// (id, price, note), and ReadFromStored those that are read (id, price).
//
// ../../doc.go defines "blueprint".

// InputArgs are the entries of OperatorBlueprint.StateArgs that describe the inputs, by side.
var InputArgs = [...]string{dag.InputArg, dag.SecondInputArg}

// StoredInputs returns the format and the columns of each input of o, or nil if they are unknown.
// state is the decoded state of o. A stage describes its input there, and an operator in o.Step.
func StoredInputs(o *blueprint.OperatorBlueprint, state verb.State) []keyed.Values {
	if s, ok := state.(*stage.State); ok {
		return []keyed.Values{s.Values}
	}
	return o.Step.Inputs
}

// DescribesInput reports whether the blueprint describes the input records of a step as a part of
// its state. If it does so in both plans, the comparison of the two states also decides whether
// the stored records fit, and how to convert them.
func DescribesInput(o *blueprint.OperatorBlueprint) bool {
	_, described := o.StateArgs[dag.InputArg]
	return described || o.StateKind == stage.Order
}

// ReadFromStored returns the columns of stored rows that can affect a result. The rows are those
// that o, an operator or a stage of now, has stored for one side. If now has no graph, that cannot
// be traced, so all columns count.
//
// The stages Rows and Merge (which ends a foreign-key join) store results of their owner. There,
// the columns count that the owner's readers use. Other steps store input of the owner, and the
// columns count that the owner needs. For example, a top by price whose reader takes only the id
// needs id and price.
func ReadFromStored(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint, side int) needed.Columns {
	switch g, owner := now.Graph(), stepname.Owner(o.Name); {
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
