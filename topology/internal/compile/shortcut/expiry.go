package shortcut

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/verbs/retract"
)

// An expired balance stays in the sum of all balances, and the next transfer of its account starts a
// second row. That sum is the same as if the balance had continued. So the credit of a transfer need
// not wait to learn whether its account has expired, and the sum never has a debit without its credit.
//
// This file finds the aggregates whose readers are all of that kind. A reader with a TTL is not: its
// own groups expire by the final rows that it gets.

// totalOf has the function that combines the results of a function over the parts of its input.
var totalOf = map[string]string{"count": "sum", "sum": "sum", "min": "min", "max": "max"}

// markHiddenExpiries sets OperatorNode.ExpiryHidden.
func markHiddenExpiries(g *graph) {
	for i := range g.Operators {
		o := &g.Operators[i]
		o.ExpiryHidden = hasPlainGroups(o) && g.onlyTotalsRead(o, path{start: o.Name})
	}
}

// hasPlainGroups reports whether o groups a stream with a TTL, takes the records of a group in any
// order, and has only the results of its functions as columns.
func hasPlainGroups(o *dag.OperatorNode) bool {
	return o.State != nil && o.State.HasTTL() && o.State.Final && o.Rows != nil && !o.Unpacks && !o.Pace.Copied &&
		o.Compiled.Traits.Pace.Order == pace.AnyBetweenExpiries && o.Compiled.WithFormulas == nil
}

// onlyTotalsRead reports whether each reader at the end of p computes totals of all rows of groups, or
// is a map that cannot fail and leads only to such readers.
func (g *graph) onlyTotalsRead(groups *dag.OperatorNode, p path) bool {
	stream := groups.Name
	if len(p.steps) > 0 {
		stream = p.steps[0].Name
	}

	return !slices.ContainsFunc(g.readers[stream], func(reader *dag.OperatorNode) bool {
		if !isMap(reader) {
			return reader == nil || !computesTotals(reader, groups, p)
		}
		longer := path{slices.Insert(slices.Clone(p.steps), 0, reader), p.start}
		return columnsOf(reader).canFail() || !g.onlyTotalsRead(groups, longer)
	})
}

// computesTotals reports whether o has a single group that never ends, and the same results however
// the records of one key are divided among the rows of groups. p leads from groups to o.
func computesTotals(o, groups *dag.OperatorNode, p path) bool {
	state, retracts := o.Compiled.State.(*retract.State)
	key, isRow := keyParts(o.Key)
	if !retracts || o.Compiled.MakesFinal || len(o.From) > 1 || !isRow || len(key) > 0 {
		return false
	}
	return !slices.ContainsFunc(state.Fields, func(f accumulate.Field) bool { return !isTotal(f, groups, p) })
}

// isTotal reports whether f combines the results of a function of groups, as a sum of counts does. A
// sum of floating-point numbers does not count, because each row is rounded.
func isTotal(f accumulate.Field, groups *dag.OperatorNode, p path) bool {
	argument := p.atStart(argumentOf(f))
	if argument == nil || f.Function == "sum" && !argument.Type.IsInteger() && argument.Type.Kind != types.Decimal {
		return false
	}
	for _, part := range groups.State.Fields {
		if part.Name == fieldOf(argument) {
			return totalOf[part.Function] == f.Function
		}
	}
	return false
}
