package reorder

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// Two records of one partition keep their order if they have the same key in each step that scatters
// records. This file takes two records with the same key in a stream, and follows them upstream. In
//
//	deduplicate by shop -> map: {store: shop} -> key: [store, day]
//
// they have the same store and day, and so had the same shop.

// pair is what is known about two records.
type pair struct {
	// equal has the paths at which they are equal; see steps.KeyRoot.
	equal [][]string
	// needsKey is true if a step downstream scatters them by the keys that they have here.
	needsKey bool
	// parted is true if such a step may have got them with different keys.
	parted bool
}

var wholeKey = []string{steps.KeyRoot}

func sameKey() pair { return pair{equal: [][]string{wholeKey}} }

// has reports whether the records are equal at a path.
func (p pair) has(path []string) bool {
	return slices.ContainsFunc(p.equal, func(outer []string) bool {
		return len(outer) <= len(path) && slices.Equal(outer, path[:len(outer)])
	})
}

func (p pair) hasAll(paths [][]string) bool {
	return !slices.ContainsFunc(paths, func(path []string) bool { return !p.has(path) })
}

// together reports whether the records are known to take the same way from here on.
func (p pair) together() bool { return !p.parted && (!p.needsKey || p.has(wholeKey)) }

func isOfKey(path []string) bool { return path[0] == steps.KeyRoot }

// before returns the pair before a key change, which may be nil.
func (p pair) before(k *dag.KeyChange) pair {
	if k == nil {
		return p
	}

	was := pair{equal: slices.DeleteFunc(slices.Clone(p.equal), isOfKey), parted: p.parted}
	if p.has(wholeKey) {
		was.equal = append(was.equal, steps.KeptPaths(k.Program)...)
	} else if p.needsKey {
		read := readBy(k.Program)
		was.needsKey = slices.ContainsFunc(read, isOfKey)
		was.parted = was.parted || !was.hasAll(slices.DeleteFunc(read, isOfKey))
	}
	return was
}

// unknown stands for a part in which no two records are known to be equal.
var unknown = []string{"\x00unknown"}

// readBy returns the parts of a record on which the result of e depends.
func readBy(e *expression.Program) (parts [][]string) {
	for _, path := range e.Paths() {
		if len(path) == 0 { // the whole value
			path = unknown
		}
		parts = append(parts, path)
	}
	for _, name := range e.Names() {
		if name == dag.RecordKey {
			parts = append(parts, wholeKey)
		} else if expression.Attribute(name) && name != dag.WholeValue {
			parts = append(parts, unknown)
		}
	}
	return parts
}

// reachesVerbInOrder reports whether the records of one key and partition reach the verb of o in order.
func (a *analysis) reachesVerbInOrder(o *dag.OperatorNode) bool {
	return a.inputsInOrder(o, sameKey().before(keyOf(o)))
}

// inputsInOrder is inOrder for the inputs of o together. Two ways from one topic have no common order.
// That also keeps the search from visiting a stream twice.
func (a *analysis) inputsInOrder(o *dag.OperatorNode, p pair) bool {
	return !a.rejoins(o) && !slices.ContainsFunc(o.From, func(from string) bool { return !a.inOrder(from, p) })
}

// inOrder reports whether a pair of records from one partition has a defined order in a stream.
func (a *analysis) inOrder(stream string, p pair) bool {
	o := a.graph.Operator(stream)
	switch {
	case p.parted:
		return false
	case o == nil:
		return p.together() || a.hasDeclaredKey(stream, p)
	case a.scattersByLookupKey(o):
		return false
	}

	p.equal = a.equalInputs(o, p.equal)
	p.needsKey = p.needsKey || scatters(o)
	p = p.before(keyOf(o))
	// The step gives the records of each of its keys an order of its own.
	if (o.FollowsTime() || a.corrects(o)) && p.together() {
		return true
	}
	return a.inputsInOrder(o, p)
}

// hasDeclaredKey reports whether the records are equal in all columns from which the producer of a
// source makes its keys.
func (a *analysis) hasDeclaredKey(source string, p pair) bool {
	columns := a.graph.KeyColumns[source]
	return columns != nil && !slices.ContainsFunc(columns, func(column string) bool {
		paths := steps.KeptPathsOf(column)
		return paths == nil || !p.hasAll(paths)
	})
}

// scattersByLookupKey reports whether the optimizer may route the records of a broadcast lookup by
// another key than their own.
func (a *analysis) scattersByLookupKey(o *dag.OperatorNode) bool {
	return slices.ContainsFunc(a.graph.Shortcuts, func(s *dag.Shortcut) bool {
		return s.Operator == o.Name && s.Pairing != nil && s.Pairing.Key[verb.Left] != nil && !s.Pairing.KeepsOrder
	})
}

// keyOf returns the key change before the verb of o, or nil.
func keyOf(o *dag.OperatorNode) *dag.KeyChange {
	if o.Sides != nil {
		return o.Sides[verb.Left].Key
	}
	return o.Key
}

// equalInputs returns the paths at which two records are equal, if their results of o's verb are equal
// at the given ones.
func (a *analysis) equalInputs(o *dag.OperatorNode, results [][]string) (inputs [][]string) {
	for _, path := range results {
		edits := func(e verb.Edit) bool { return e.Path[0] == path[0] }
		switch {
		// Code of the user may give its results other keys.
		case isOfKey(path) && o.Op == dag.Extension && o.Compiled.Traits.Results == verb.AnyResults &&
			!o.Compiled.Traits.OnlyReads:
		case isOfKey(path), o.KeepsFields() && !slices.ContainsFunc(o.Edits(), edits):
			inputs = append(inputs, path)
		default:
			inputs = append(inputs, a.keptBy(o, path)...)
		}
	}
	return inputs
}

// keptBy returns the paths into the input of o that a part of one of its result columns keeps.
func (a *analysis) keptBy(o *dag.OperatorNode, path []string) (kept [][]string) {
	e := a.expressionOf(o, path[0])
	if e == nil {
		return nil
	}
	if copied, isCopy := steps.CopiedPath(e); isCopy {
		kept = [][]string{slices.Concat(copied, path[1:])}
	} else if len(path) == 1 {
		kept = steps.KeptPaths(e)
	}
	if o.Sides != nil || o.Compiled.Traits.OnlyReads {
		return ofLeftSide(kept)
	}
	return kept
}

// expressionOf returns the expression whose value a column of o has, or nil.
func (a *analysis) expressionOf(o *dag.OperatorNode, column string) *expression.Program {
	i := slices.IndexFunc(o.Outputs, func(out dag.OutputField) bool { return out.Name == column })
	if i < 0 || len(o.Outputs[i].Programs) != 1 {
		return nil
	}

	e := o.Outputs[i].Programs[0]
	switch {
	case e == nil:
	case o.Op == dag.Project, o.Op == dag.Join, o.Compiled.Traits.OnlyReads:
		return e
	// The first argument of an UNNEST is the list, and the others are carried into each row.
	case o.Op == dag.Unnest && column != expr.ElementField && column != expr.PositionField:
		return expression.NewScope(o.In).UnnestSources(e)[column]
	case o.Keyed && steps.Of(a.graph, o).PassesOn(column):
		return e
	}
	return nil
}

// ofLeftSide returns the paths that lead into the left input of a join, without the name of that side.
func ofLeftSide(paths [][]string) (left [][]string) {
	for _, path := range paths {
		// SQL writes left.event as one name.
		switch side, field := expression.SideOf(path[0]); {
		case side != verb.Left:
		case field != "":
			left = append(left, slices.Concat([]string{field}, path[1:]))
		case len(path) > 1:
			left = append(left, path[1:])
		}
	}
	return left
}
