package check

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
)

// With key: shop and last(price), the records of one shop may come from several partitions. Kafka
// orders records only within a partition, so two runs can end with different prices. A sum has no
// such problem. This file warns of operators that depend on the order, as last does.

// arrivalOrder warns about an operator whose results depend on the order of its input, if that
// order is undefined. That is so after a key change, when the records of a key may come from several
// partitions, and no event time sorts them.
//
// There is no warning if the operator has the option "order". Nor is there one if the operator was
// generated from a SQL script, because the SQL compiler gives its own warning.
func (l *linter) arrivalOrder(o *dag.OperatorNode) {
	switch {
	// The problem needs a stream without event time, a key change, and a verb that depends on
	// order.
	case o.In.Timed, o.In.Table, !o.Lineage.Rekeyed, !followsOrder(o):
	case o.Spec.Arg(ordering.Option).Given():
	case l.options.Generated != nil && l.options.Generated(o.Name):
	default:
		l.warn("operators."+o.Name, "its results depend on the order of arrival if a key has records in several "+
			"partitions; give the source time: {disorder: 5s} to sort them, or set order: arrival to accept that")
	}
}

// followsOrder reports whether the results of o depend on the order of the records of a key, which
// the verb declares with ByArrival. It leaves out deduplicate (DropsRepeats), whose duplicates are
// usually equal.
func followsOrder(o *dag.OperatorNode) bool {
	traits := &o.Compiled.Traits
	return traits.Pace.Order == pace.ByArrival && !traits.DropsRepeats && !picksOnlyItsKey(o)
}

// picksOnlyItsKey reports whether o picks only values that all records of a key share, as first(day)
// does with the key [shop, day].
func picksOnlyItsKey(o *dag.OperatorNode) bool {
	// Picks lists the values whose order matters, such as day for first(day). nil means that the
	// verb has no such list.
	picks := o.Compiled.Traits.Pace.Picks
	if picks == nil || o.Key == nil {
		return false
	}

	parts := keyParts(o.Key.Program.Scalar().Root)
	varies := func(n scalar.Node) bool { return !slices.Contains(parts, pathOf(n)) }
	return !slices.ContainsFunc(picks.Args, varies)
}

// keyParts returns the paths of the columns that a key contains unchanged. For [shop, lower(city)],
// that is only shop. In the tree n, a "pair" is one member of an object, and an Opaque node
// stands for an expression that the library expr runs, whose tree is in the field Syntax.
func keyParts(n scalar.Node) (paths []string) {
	switch n := n.(type) {
	case scalar.Column:
		return []string{pathOf(n)}
	case scalar.Opaque:
		return keyParts(n.Syntax)
	case scalar.Call:
		if n.Fn == "list" || n.Fn == "object" || n.Fn == "pair" {
			for _, arg := range n.Args {
				paths = append(paths, keyParts(arg)...)
			}
		}
	}
	return paths
}

// pathOf identifies the column that n is. It returns "" for any other node.
func pathOf(n scalar.Node) string {
	switch n := n.(type) {
	case scalar.Column:
		return fmt.Sprint(n.Path)
	case scalar.Opaque:
		return pathOf(n.Syntax)
	}
	return ""
}
