package shortcut

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/rewrite"
	"github.com/weirstream/weir/topology/verb"
)

// pruneUnnest lets an UNNEST repeat only those members of a nested column that later steps read. If
// each row had the whole order that its item comes from, the rows would grow with the square of the
// order. The rule applies only if no step stores the rows, so it needs no dag.Shortcut. It takes
// effect only with aligned checkpoints, because unaligned ones store in-flight records.
//
// Example of prune_unnest:
//
//	CREATE TABLE carts (cart ROW<shop BIGINT, prices ARRAY<BIGINT>>)
//	  WITH ('connector' = 'kafka', 'topic' = 'carts', 'format' = 'json');
//	INSERT INTO report SELECT cart.shop, SUM(price) FROM carts, UNNEST(cart.prices) AS u (price)
//	GROUP BY cart.shop;
//
// Before:
//
//	report-unnest-u <- carts
//	report-group.key <- report-unnest-u
//	report-group <- report-group.key
//	report-group.rows <- report-group
//
// After:
//
//	report-unnest-u <- carts
//	    repeats only the members that are read
//	report-group.key <- report-unnest-u
//	    keeps only position, element
//	report-group <- report-group.key
//	report-group.rows <- report-group
func pruneUnnest(g *graph) {
	if !slices.ContainsFunc(g.Operators, func(o dag.OperatorNode) bool { return o.Op == dag.Unnest }) {
		return
	}

	ofInput := map[*dag.OperatorNode]columnReads{}
	for i := range slices.Backward(g.Operators) {
		o, results := &g.Operators[i], columnReads{}
		for _, reader := range g.readers[o.Name] {
			results = results.union(ofInput[reader]) // a sink has no entry, and so reads everything
		}
		ofInput[o] = g.readsOfInput(o, results)
		if results != nil && isUnnest(o) {
			g.pruneCarried(o, results)
		}
	}
}

// pruneCarried sets o.PrunedList if the readers of the UNNEST o need only parts of a nested column.
func (g *graph) pruneCarried(o *dag.OperatorNode, results columnReads) {
	list := o.Expressions[0].Program
	kept, descriptions := map[string][][]string{}, []string{}
	carried := list.CarriedColumns()
	for _, column := range slices.Sorted(maps.Keys(carried)) {
		if paths, isPart := results.partsOf(column, carried[column].Type); isPart && hasMembers(carried[column].Type) {
			kept[column], descriptions = paths, append(descriptions, describePaths(column, paths))
		}
	}
	if len(kept) == 0 {
		return
	}

	o.PrunedList = o.Scope.KeepingMembers(list, kept)
	did := "repeats only " + strings.Join(descriptions, ", ") + ", if checkpoints are aligned"
	g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{Rule: "prune_unnest", Node: o.Name, Did: did})
}

func hasMembers(t types.Type) bool { return t.IsNested() || t.Kind == types.Variant }

// describePaths lists the kept members of a column for weir plan.
func describePaths(column string, paths [][]string) string {
	if len(paths) == 0 {
		return "null for " + column
	}
	var names []string
	for _, path := range paths {
		names = append(names, column+"."+strings.Join(path, "."))
	}
	return strings.Join(names, ", ")
}

// isUnnest reports whether o is an UNNEST that gives typed rows and keeps none.
func isUnnest(o *dag.OperatorNode) bool {
	if !isPlain(o) || o.Op != dag.Unnest || o.Out.Format != format.Row || len(o.Expressions) != 1 || !keepsNoRows(o) {
		return false
	}
	list := o.Expressions[0].Program
	return isTransparent(list) && list.UnnestColumns() != nil && list.SQL().Repeatable()
}

// keepsNoRows reports whether the rows of a step without state just pass through it. The versions of
// a table in event time do not, because a reader can tell two equal versions apart.
func keepsNoRows(o *dag.OperatorNode) bool {
	return o.Order == nil && o.Rows == nil && !o.Pace.Copied && !o.Unpacks && !(o.In.Table && o.In.Timed) &&
		!o.DeletesExcusedRows()
}

// onlyAccumulates reports whether o is an aggregate that neither queues its input rows, nor reacts to
// a change that its expressions do not see; see readInPassing.
func (g *graph) onlyAccumulates(o *dag.OperatorNode) bool {
	if o.Op != dag.Aggregate || len(o.From) != 1 || o.Order != nil || o.Pace.Copied || o.TakesWholeValues() {
		return false
	}
	return g.BacklogStep(o) == "" && !seesRewrites(o, verb.Left)
}

// isTransparent reports whether p.SQL() shows all that p reads. A guard may read further columns.
func isTransparent(p *expression.Program) bool { return p.SQL() != nil && p.Unguarded() == p }

// readsOfInput returns what o and the steps behind it read of the input of o, if those steps read
// the given results.
func (g *graph) readsOfInput(o *dag.OperatorNode, results columnReads) columnReads {
	reads := columnReads{}
	switch {
	case o.WritesRejected():
		return nil
	case isUnnest(o):
		list := o.Expressions[0].Program
		reads.addExpression(list.SQL().Args[0])
		for column, value := range list.CarriedColumns() {
			reads.addColumn(value, column, results)
		}
	case isMap(o) && keepsNoRows(o):
		for _, e := range o.Expressions {
			if isTransparent(e.Program) {
				reads.addColumn(e.Program.SQL(), e.Arg.Name, results)
			} else if reads = reads.union(readsOf(o, e.Program)); reads == nil {
				return nil
			}
		}
	case isFilter(o) && keepsNoRows(o):
		return readsOf(o, o.Programs()...).union(results)
	case g.onlyAccumulates(o):
		return readsOf(o, o.Programs()...)
	default:
		return nil
	}
	return reads
}

// readsOf returns what expressions over the input of o read. An element of programs may be nil.
func readsOf(o *dag.OperatorNode, programs ...*expression.Program) columnReads {
	reads := columnReads{}
	for _, p := range programs {
		if p == nil {
			continue
		}
		if isTransparent(p) {
			reads.addExpression(p.SQL())
			continue
		}

		columns := rewrite.ReadBy(p, o, verb.Left).Names()
		if columns == nil {
			return nil
		}
		for _, column := range columns {
			reads.add(column, memberReads{whole: true})
		}
	}
	return reads
}

// columnReads tells, by column, what is read of a row. It is nil if the whole row may be read.
type columnReads map[string]memberReads

// memberReads tells what is read of one column. Unless whole is set, the column is always read as
// the type as, and only the members at paths matter. No path is empty.
type memberReads struct {
	whole bool
	as    types.Type
	paths [][]string
}

// partsOf returns the sorted paths to the members that are read of a column of type t. isPart is false
// if the whole column is needed. That includes a read as another type, which any member can make fail.
func (c columnReads) partsOf(column string, t types.Type) (paths [][]string, isPart bool) {
	read, isRead := c[column]
	return read.paths, c != nil && (!isRead || !read.whole && read.as == t)
}

func (c columnReads) add(column string, read memberReads) {
	if earlier, isRead := c[column]; isRead {
		read.whole = read.whole || earlier.whole || read.as != earlier.as
		read.paths = slices.Concat(earlier.paths, read.paths)
		slices.SortFunc(read.paths, slices.Compare)
		read.paths = slices.CompactFunc(read.paths, slices.Equal)
	}
	c[column] = read
}

// union adds other to c, and returns the result.
func (c columnReads) union(other columnReads) columnReads {
	if c == nil || other == nil {
		return nil
	}
	for column, read := range other {
		c.add(column, read)
	}
	return c
}

// addExpression adds what e reads.
func (c columnReads) addExpression(e *expr.Expr) {
	if field, path := memberPath(e); field != nil && path == nil {
		c.add(field.Name, memberReads{whole: true})
	} else if field != nil {
		c.add(field.Name, memberReads{as: field.Type, paths: [][]string{path}})
	} else {
		for _, arg := range e.Args {
			c.addExpression(arg)
		}
	}
}

// addColumn adds what e reads if it computes the given column of the results. A mere copy needs only
// the members that are read of that column.
func (c columnReads) addColumn(e *expr.Expr, column string, results columnReads) {
	if paths, isPart := results.partsOf(column, e.Type); isPart && e.Op == expr.Field {
		c.add(e.Name, memberReads{as: e.Type, paths: paths})
	} else {
		c.addExpression(e)
	}
}

// memberPath splits an expression such as cart.customer.city into its field and the names of the
// members. field is nil for any other expression.
func memberPath(e *expr.Expr) (field *expr.Expr, path []string) {
	if e.Op == expr.Field {
		return e, nil
	}
	if !e.Calls("ITEM") || e.Args[0].Type.HasTypedKeys() {
		return nil, nil
	}
	if name := e.Args[1]; name.Op != expr.Literal || name.Type.Kind != types.String {
		return nil, nil
	}
	field, path = memberPath(e.Args[0])
	return field, append(path, e.Args[1].Name)
}
