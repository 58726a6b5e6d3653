package shortcut

import (
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// shareEqual gives an operator with state the results of an earlier one that does the same. Both must
// be parts of one query, so that adding or removing another query changes nothing for them. The
// rule needs the setting compiler.share_operators.
//
// Below, the same subquery is written twice, and runs once.
//
// Example of share_equal:
//
//	INSERT INTO pairs SELECT a.shop, b.shop
//	FROM (SELECT shop, COUNT(*) AS n FROM TUMBLE(orders, ts, INTERVAL '1' HOUR)
//	      GROUP BY shop, window_start, window_end) a
//	JOIN (SELECT shop, COUNT(*) AS n FROM TUMBLE(orders, ts, INTERVAL '1' HOUR)
//	      GROUP BY shop, window_start, window_end) b ON a.n = b.n;
//
// Before:
//
//	pairs-a-group.key <- orders
//	pairs-a-group <- pairs-a-group.key
//	pairs-b-group.key <- orders
//	pairs-b-group <- pairs-b-group.key
//	pairs-join-b <- pairs-a-group, pairs-b-group
//
// After:
//
//	pairs-a-group.key <- orders
//	    keeps no column
//	pairs-a-group <- pairs-a-group.key
//	pairs-join-b <- pairs-a-group
func shareEqual(g *graph, o *dag.OperatorNode) []offer {
	if !g.Settings.ShareOperators || !o.Keyed || !isRepeatable(o) {
		return nil
	}

	for i := 0; g.Operators[i].Name != o.Name; i++ {
		first := &g.Operators[i]
		// first must run itself, and not share the results of a still earlier operator.
		if first.Verb != o.Verb || !g.equal(first.Name, o.Name) || g.Shortcuts.RunsAs(first.Name) != first.Name {
			continue
		}

		s := dag.Shortcut{Operator: o.Name, SameAs: first.Name}
		for side, name := range inputs(o) {
			s.Needs = append(s.Needs, g.origins(inputs(first)[side], name))
		}
		// Allow checks s against the shortcuts so far. Two operators count as parts of one query if
		// their results meet downstream.
		if g.Shortcuts.Allow(&s) && g.meet(first, o) && g.canServe(first, o) {
			return []offer{{Shortcut: s}}
		}
	}
	return nil
}

// equal reports whether the streams a and b are computed in the same way from the same stream. That
// holds if they are one stream, or if they come from repeatable operators with the same arguments
// whose inputs are equal in turn.
func (g *graph) equal(a, b string) bool {
	if a == b {
		return true
	}

	pair := [2]string{a, b}
	if _, known := g.compared[pair]; !known {
		x, y := g.Operator(a), g.Operator(b)
		g.compared[pair] = isRepeatable(x) && isRepeatable(y) && g.sameSpec(x, y) &&
			slices.EqualFunc(inputs(x), inputs(y), g.equal)
	}
	return g.compared[pair]
}

// origins follows two equal streams back to the stream that they share, or to operators with state.
// Two equal operators with state may have stored different things, so their streams are only sure
// to be equal if one takes the results of the other. The caller puts the pair into Shortcut.Needs,
// which makes that a condition of the shortcut. Two different streams are equal only if both come
// from operators, so the loop never meets a source.
func (g *graph) origins(a, b string) [2]string {
	for a != b && !g.Operator(a).Keyed {
		a, b = g.Operator(a).From[0], g.Operator(b).From[0]
	}
	return [2]string{a, b}
}

// isRepeatable reports whether a second copy of o is known to give the same results. For that,
// o must have a built-in verb without branches, read and store no table, and have one input for
// each side. Its SQL must be repeatable too, which a random number is not. o may be nil.
func isRepeatable(o *dag.OperatorNode) bool {
	// A node without a Spec is a branch, which is a further, named output of a verb. Extension
	// marks a verb that the compiler cannot see into.
	if o == nil || o.Spec == nil || o.Op == dag.Extension || len(o.From) > 1 || len(o.Compiled.Branches) > 0 {
		return false
	}
	if o.In.Table || o.Rows != nil || slices.ContainsFunc(o.Sides, func(s dag.SideNode) bool { return s.Shape.Table }) {
		return false
	}
	return !slices.ContainsFunc(o.Programs(), func(p *expression.Program) bool {
		return p != nil && p.SQL() != nil && !p.SQL().Repeatable()
	})
}

// sameSpec reports whether two operators differ only in their names and their inputs.
func (g *graph) sameSpec(a, b *dag.OperatorNode) bool {
	x, y := a.Spec, b.Spec
	samePolicy := x.OnError == y.OnError && x.DeadLetter == y.DeadLetter
	if a.Verb != b.Verb || x.Key != y.Key || x.Table != y.Table || !samePolicy {
		return false
	}
	if a.Sides == nil {
		return sameArguments(x.Args, y.Args, nil)
	}

	// The argument that names the right input may differ. But the names of the two inputs break ties
	// within a millisecond, so they must sort the same way in both operators.
	order := func(o *dag.OperatorNode) int { return strings.Compare(o.From[0], o.Sides[verb.Right].From[0]) }
	second := arguments(a).Get(a.Verb).Get(g.Verbs.Find(a.Verb).Second.Name)
	return order(a) == order(b) && sameArguments(x.Args, y.Args, &second)
}

// sameArguments reports whether two lists of arguments have the same names and texts. It ignores
// the value of except, which is an argument within a, or nil.
func sameArguments(a, b []verb.Arg, except *verb.Arg) bool {
	return slices.EqualFunc(a, b, func(x, y verb.Arg) bool {
		ignored := except != nil && x.Path == except.Path
		return x.Name == y.Name && (ignored || x.Text == y.Text && sameArguments(x.Items, y.Items, except))
	})
}

// canServe reports whether first gives the readers of an equal operator all that they would get
// from it. Both must emit the same typed columns with the same timing, and neither may have a
// sorted copy. o must write no dead letters or late records.
func (g *graph) canServe(first, o *dag.OperatorNode) bool {
	// A sink (nil) or a union could read both operators. It would then get each result once instead of
	// twice, because a plan sends the results of a step to each target once.
	merges := func(reader *dag.OperatorNode) bool { return reader == nil || len(reader.From) > 1 }
	if slices.ContainsFunc(g.readers[o.Name], merges) || o.Out.Format != format.Row || g.writesRejected(o) {
		return false
	}

	// A stamp holds the due time by which a later step sorts a record. first must stamp its results
	// just as o would. A window (FinalRows) is exempt: its result is due at its own time, so a
	// reader that needs no stamp ignores one.
	sameStamps := first.NeedsStamps() == o.NeedsStamps() || o.Compiled.Traits.Results == verb.FinalRows

	// Pace.Immediate means that the verb takes its records on arrival instead of sorting them by time.
	// The results can depend on that.
	return !o.Pace.Copied && !first.Pace.Copied && first.Pace.Immediate == o.Pace.Immediate &&
		sameStamps && slices.Equal(first.Out.Fields.Columns, o.Out.Fields.Columns) &&
		reflect.DeepEqual(g.marks(first), g.marks(o))
}

// marks returns what package rewrite has decided for the steps of o. It clears the input shape
// (In), so that only the decisions are compared.
func (g *graph) marks(o *dag.OperatorNode) (all []dag.Marks) {
	for _, step := range o.StepsToVerb() {
		marks := g.Marks[step]
		marks.In = nil
		all = append(all, marks)
	}
	return all
}

// writesRejected reports whether o or a stateless operator before it may write dead letters or late
// records. Such a record names the operator that has rejected it, so another operator cannot write
// it in that one's place.
func (g *graph) writesRejected(o *dag.OperatorNode) bool {
	return o.WritesRejected() || slices.ContainsFunc(inputs(o), func(name string) bool {
		before := g.Operator(name)
		return isRepeatable(before) && !before.Keyed && g.writesRejected(before)
	})
}
