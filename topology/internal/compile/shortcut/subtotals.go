package shortcut

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/verbs/windowed"
)

// foldBeforeSets pre-aggregates each batch before an UNNEST copies its rows for grouping sets. It
// groups by all columns of those sets together, and the UNNEST copies the partial results. The
// window stores the same state either way, so the rule applies at once and offers no dag.Shortcut.
//
// SQL computes ROLLUP by copying each row once for each grouping set. Below, a batch with 1,000
// orders of 10 shops would become 2,000 rows. Adding up each shop first leaves 20.
//
// Example of fold_before_sets:
//
//	INSERT INTO pairs SELECT shop, COUNT(*) FROM TUMBLE(orders, ts, INTERVAL '1' HOUR)
//	GROUP BY window_start, window_end, ROLLUP (shop);
//
// Before:
//
//	pairs-unnest-sets <- orders
//	pairs-group <- pairs-unnest-sets
//
// After:
//
//	pairs-unnest-sets <- orders
//	    pre-aggregates each batch for pairs-group
//	pairs-group <- pairs-unnest-sets
func foldBeforeSets(g *graph) {
	for i := range g.Operators {
		o := &g.Operators[i]
		window := g.onlyReader(o)
		// o must be the UNNEST that copies the rows, and its only reader must be a window that can
		// take partial results in their place.
		if !copiesRows(o) || !mergesInAnyOrder(window) || !treatsCopiesAlike(window) {
			continue
		}

		o.Subtotals = &dag.Subtotals{Window: window.Name, By: keyColumns(window)}
		did := "adds up the finest groups of each batch first, if checkpoints are aligned"
		g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{Rule: "fold_before_sets", Node: window.Name, Did: did})
	}
}

// copiesRows reports whether o is an UNNEST of a constant, over a stream, so that every row gets
// the same copies. No reader may need the index of each copy (Numbered), because the rule turns off
// the step that numbers them (lower/subtotals.go). o must have no sorted copy either, whose readers
// need the single rows in the order of time.
func copiesRows(o *dag.OperatorNode) bool {
	if !isPlain(o) || o.Op != dag.Unnest || o.In.Table || o.Numbered || o.Pace.Copied || len(o.Expressions) != 1 {
		return false
	}
	list := o.Expressions[0].Program
	// UnnestColumns is nil unless the expression calls UNNEST_ROWS. Args[0] is the list that it
	// unpacks.
	return list.UnnestColumns() != nil && list.SQL().Args[0].Constant() && list.SQL().Repeatable()
}

// mergesInAnyOrder reports whether o is a window that can merge pre-aggregated results (Combiner)
// without sorting them first. The copies for all grouping sets get the same partial result, under
// different keys, so the window's functions must allow that too (SharesPartials). It must
// read its input only through its expressions, and not as whole values (TakesWholeValues), because
// treatsCopiesAlike examines only those. o may be nil.
func mergesInAnyOrder(o *dag.OperatorNode) bool {
	if o == nil || len(o.From) != 1 || o.Order != nil || o.TakesWholeValues() || o.Pace.Copied {
		return false
	}
	state, isWindow := o.Compiled.State.(*windowed.State)
	return isWindow && o.Compiled.Combiner != nil && o.Compiled.Combiner.Enabled && state.SharesPartials()
}

// treatsCopiesAlike reports whether the key of the aggregate o reads only columns, and its
// functions get the same arguments from each copy of a row. The copies differ only in the element
// and the position that UNNEST adds, so no argument may read those.
func treatsCopiesAlike(o *dag.OperatorNode) bool {
	differs := func(e dag.VerbExpression) bool {
		return !readsOnlyColumns(o, e.Program.SQL(), expr.PositionField, expr.ElementField)
	}
	return o.Key != nil && readsOnlyColumns(o, o.Key.Program.SQL()) && !slices.ContainsFunc(o.Expressions, differs)
}

// readsOnlyColumns reports whether the value of e depends only on input columns of o, and on none of
// the excluded ones. It reports false if e is nil.
func readsOnlyColumns(o *dag.OperatorNode, e *expr.Expr, excluded ...string) bool {
	return e != nil && e.Repeatable() && !e.Contains(func(part *expr.Expr) bool {
		if part.Op == expr.Field {
			return o.In.Fields.Index(part.Name) < 0 || slices.Contains(excluded, part.Name)
		}
		return part.Op == expr.Part
	})
}

// keyColumns returns the input columns that the key of o reads.
func keyColumns(o *dag.OperatorNode) (names []string) {
	for _, c := range o.In.Fields.Columns {
		if !readsOnlyColumns(o, o.Key.Program.SQL(), c.Name) {
			names = append(names, c.Name)
		}
	}
	return names
}
