package check

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// This file has the extra work for a verb with two inputs, such as
//
//	{from: orders, key: shop, join: {with: shops, select: {city: right.city}}}
//
// resolveSides runs before the verb compiles, and provides the names left and right. checkSides and
// completeSides run afterwards.
//
// To preload a table is to treat its initial rows as valid since the beginning of time. That is a
// setting of the source, so all joins that read the table must agree on it.
//
// A lookup is a join that adds the current row of a table to each record of a stream. A row is
// final once it can no longer change.

// newSide returns one input of a join. key is nil if its records keep their keys.
func newSide(from []string, shape format.Shape, key *dag.KeyChange) dag.SideNode {
	if key == nil {
		return dag.SideNode{From: from, Shape: shape, Scope: expression.NewScope(shape)}
	}
	return dag.SideNode{From: from, Shape: shape, Key: key, Scope: key.Scope}
}

// resolveSides finds the second input of a verb that has one, and compiles its key. left is the
// shape of the first input. resolveSides reports false if an error leaves either shape unknown.
func (v *verbCompilation) resolveSides(left format.Shape, compiler *verb.Compiler) bool {
	// definition.Second is the option that names the second input: join.with, for a join.
	second, node := v.definition.Second, v.node
	if second == nil {
		return true
	}
	section := v.args.Get(node.Verb)
	with := section.Get(second.Name)
	// The option is required, so args.Check has reported its absence.
	if !with.Given() {
		return false
	}
	right := v.input(with.Path, with.Text)
	// One of the inputs is missing or has an error, which is reported already.
	if right == nil || len(node.From) == 0 ||
		slices.ContainsFunc(node.From, func(name string) bool { return v.streams[name] == nil }) {
		return false
	}
	node.Sides = []dag.SideNode{
		newSide(node.From, left, node.Key),
		newSide([]string{with.Text}, *right,
			v.keyChange(section.Path, node.Verb, section.Get(dag.RecordKey).Text, right)),
	}
	node.Scope = expression.NewJoinScope(left, *right)
	compiler.Sides = [2]verb.Side{node.Sides[verb.Left].Describe(), node.Sides[verb.Right].Describe()}
	for i := range node.Sides {
		// In a chain of joins, this one learns when the results of the previous one stop changing.
		compiler.Sides[i].FinalAfter = finalAfter(v.graph, node.Sides[i].From[0])
	}
	if file := v.graph.File(with.Text); file != nil {
		compiler.Sides[verb.Right].File = true
		v.checkFileLookup("operators."+node.Name+".key", &node.Sides[verb.Left], file)
	}
	return true
}

// finalAfter returns the time after which the rows of a stream are final, if a join has made them
// and states that time. It returns 0 otherwise.
func finalAfter(g *dag.Graph, stream string) time.Duration {
	o := g.Operator(stream)
	// Look past the filters and maps between the join and the stream.
	for o != nil && o.Rows == nil && o.PassesTable() && len(o.From) == 1 {
		o = g.Operator(o.From[0])
	}
	if o == nil || o.Compiled.TwoInputs == nil {
		return 0
	}
	return o.Compiled.TwoInputs.FinalAfter
}

// checkSides checks a join that may have to take results back. That is a join with a table on its
// left, or one whose results are a table with a row for each matching pair (ByPair). Its
// expressions must give the same result when they run on a row again.
func (v *verbCompilation) checkSides(path string) {
	left := &v.node.Sides[verb.Left]
	if two := v.node.Compiled.TwoInputs; !left.Shape.Table && (two == nil || !two.ByPair) {
		return
	}
	if left.Shape.Table && len(left.From) > 1 {
		v.fault(path+".from", "a table cannot be merged with another input; %s", asStream)
	}
	if right := &v.node.Sides[verb.Right]; right.Shape.Table && right.Key != nil {
		v.checkRowExpression(path+"."+v.node.Verb+".key", right.Key.Program)
	}
	if left.Shape.Table && left.Key != nil {
		v.checkRowExpression(path+".key", left.Key.Program)
	}
	for _, e := range v.node.Expressions {
		v.checkRowExpression(e.Arg.Path, e.Program)
	}
}

// completeSides finishes the node of a join. It sets the event time and the key of the results, and
// adds the right side to the description of the state. It also tells the source tables of that side
// whether they are preloaded, and whether they are Awaited: each attempt reads such a table to its
// end before the join takes records of the stream.
//
// two is what the verb has declared about its inputs. two.Preload tells whether the tables of the
// right side must be preloaded, and is nil if the verb works either way.
func (v *verbCompilation) completeSides(path string) {
	node, two := v.node, v.node.Compiled.TwoInputs
	node.In.Timed = two.Timed
	for _, text := range two.Warnings {
		v.graph.Warnings = append(v.graph.Warnings, written.Fault{Path: path + "." + node.Verb, Message: text})
	}
	// An edit of the key or the columns of the right side must show as a change of the state too.
	// Stored.Args is nil for a verb without keyed state.
	node.KeyMeans += ", matched with " + node.Sides[verb.Right].KeyMeans()
	if node.Stored.Args != nil {
		node.Stored.Args[dag.SecondInputArg] = node.Sides[verb.Right].Shape.String()
	}

	// A lookup of the current row (AwaitsTable) needs all initial rows of the table before it begins.
	// A step that sorts the table would hold them until the watermark passes, and the lookup asks for
	// preloading only to prevent that. If no step sorts them for the lookup (LoadsOnArrival), the
	// setting is left to other joins.
	onArrival := two.AwaitsTable && v.graph.LoadsOnArrival(node.Sides[verb.Right].From[0])
	for _, name := range v.graph.Merged(node.Sides[verb.Right].From).Tables {
		s := v.graph.Source(name)
		s.Awaited = s.Awaited || two.AwaitsTable
		// Preloading concerns only a table with event time.
		if two.Preload != nil && s.Time != nil && !onArrival {
			v.preload(path+"."+node.Verb, s, *two.Preload)
		}
	}
	if two.ByLeftKey || two.ByPair || two.Broadcast {
		rekeyResults(node)
	}
}

// broadcasts reports whether node is a broadcast join. The steps before such a join choose the keys
// of both sides themselves, so the operator does not need the option key.
func broadcasts(node *dag.OperatorNode) bool {
	return node.Compiled.TwoInputs != nil && node.Compiled.TwoInputs.Broadcast
}

// rekeyResults describes results that do not have the join key. With ByPair, a key names one row of
// each side. Otherwise, a result has the key of its left record: an order that is joined by shop
// keeps its order ID.
//
// A foreign-key join of tables (ByLeftKey) also gets the stage Merge. If an order moves to another
// shop, its old and its new result may come from different subtasks, and that stage unites them.
//
// Three fields of a shape describe its key: By has the expression, Key has the name under which
// readers see it, and Made["key"] has its meaning.
func rekeyResults(node *dag.OperatorNode) {
	two := node.Compiled.TwoInputs
	left, out := &node.Sides[verb.Left].Shape, &node.Out
	// With the option key: shop, readers could name the join key as shop. The results have another
	// key, so that name loses its meaning, unless the results also have a field shop.
	if out.Fields.Index(out.Key.Name) < 0 {
		delete(out.Made, out.Key.Name)
	}
	if two.ByPair {
		out.By, out.Key, out.Made[dag.RecordKey] = []string{"pair"}, row.Column{}, "the pair of rows for "+node.KeyMeans
		return
	}
	out.By, out.Key, out.Made[dag.RecordKey] = left.By, left.Key, dag.Meaning(left, dag.RecordKey)
	if out.Key.Name != "" && out.Fields.Index(out.Key.Name) < 0 {
		out.Made[out.Key.Name] = out.Made[dag.RecordKey]
	}
	if !two.ByLeftKey {
		return
	}
	in := *out
	in.Timed = two.Timed
	node.Merge = &dag.StageNode{
		Suffix: stepname.Merge, Role: dag.RoleMerge, Does: "merge the results of the old and the new foreign key of each row",
		State: stage.NewState(stage.Merge, &in), In: in, Build: stage.NewMerge,
	}
	// Rows of the left table can become final, which needs a variant of the stage.
	if left.Final {
		node.Merge.Build = stage.NewFinalMerge
	}
}

// withoutPreloading is the fix that the errors about a preloaded table suggest.
const withoutPreloading = "end the preloading: remove preload: true, or for at: latest " +
	"set time.order: on_demand on the table's sources"

// preload sets Timing.Preload of a table with event time. It reports an error if an earlier operator
// needs the opposite.
func (v *verbCompilation) preload(path string, s *dag.SourceNode, wanted bool) {
	switch {
	case s.PreloadSetBy == "":
		s.Time.Preload, s.PreloadSetBy = wanted, v.node.Name
	case s.Time.Preload != wanted:
		does, doesNot := s.PreloadSetBy, v.node.Name
		if wanted {
			does, doesNot = doesNot, does
		}
		v.errorf(verb.Arg{Path: path}, "%s preloads the table %s, and %s does not; "+
			"set preload: true in %[3]s, or %s", does, s.Name, doesNot, withoutPreloading)
	}
}
