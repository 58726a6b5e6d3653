package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// This file is where the compiler calls a verb. For {key: shop, aggregate: {n: count()}}, it finds
// the verb aggregate, compiles the key, checks the options, and calls the verb's Compile. The verb
// compiles its expressions through callbacks, so the node learns of each one. From the result, this
// file derives the shape of the output: here rows with the column n, keyed by shop.

// verbCompilation compiles the verb of one operator.
type verbCompilation struct {
	*compilation
	definition *verb.Verb
	node       *dag.OperatorNode
	// args has the key of the verb and its options as Items, once args.Check has validated them.
	args verb.Arg
	// firstFault is the index of the operator's first entry in compilation.faults.
	firstFault int
}

// verb compiles the key and the verb of one operator into node, and reports whether that succeeded.
// The key comes first, because the expressions of the verb see the new key. After the verb's
// Compile, the checks run. Only a valid operator then gets its output shape and its stages.
//
// The order of the last calls matters. complete sets node.Out, and completeSides adjusts it for a
// join. mergedKey then sets Compiled.KeyMeans for a merge, which says that the verb makes its own
// keys. resultTypes and forgetKey read that field, and drop the type and the name of the old key.
// addStages comes last, because the stages copy the finished shape.
func (c *compilation) verb(path string, o written.OperatorSpec, node *dag.OperatorNode) bool {
	given := inStoredOrder(o.Args)
	v := verbCompilation{compilation: c, node: node, definition: c.chooseVerb(path, given)}
	if v.definition == nil {
		return false
	}
	given = c.dropForeignOptions(path, v.definition, given)
	node.Verb, v.firstFault = v.definition.Name, len(c.faults)
	node.Op = dag.OpOf(node.Verb)
	// A join needs the shape of its left side as it is before the key change.
	before := node.In
	if node.Key = c.keyChange(path, node.Verb, o.Key, &node.In); node.Key != nil {
		// A verb that emits whole input rows, such as top, would lose their former key. That key
		// therefore becomes a column; see dag/carry.go.
		if v.definition.CarriesKey {
			c.carryKey(path, node.Key, &node.In)
		}
		rekeyed(&node.In, node.Key)
		node.In.Key = row.Column{} // forget the name of the previous key
		node.In.Types.Key = node.Key.Program.StaticType()
	}
	node.Scope = expression.NewScope(node.In)
	v.args = args.Check(v.errorf, verb.Arg{Path: path, Items: given}, v.definition.Properties())
	node.Spec = new(o)
	node.Spec.Args = v.args.Items
	// A call to a service sends an ID by which the service recognizes a retry. The ID comes from
	// the record's offset, which all results of a flat_map share. So if the verb UsesIDs, each
	// flat_map upstream (Numberers) must number its results.
	id := c.graph.Merged(o.From).Identity
	compiler := &verb.Compiler{
		Name: node.Name, Args: v.args, In: node.In, Expression: v.expression, Meaning: v.meaning, Errorf: v.errorf,
		HasKey: o.Key != "", Identified: id.Unique, Indexes: len(id.Numberers), Compares: v.compares,
		Network: c.spec.Network,
	}
	if !v.resolveSides(before, compiler) {
		return false
	}
	node.Compiled = v.definition.Compile(compiler)
	node.In.Timed = node.In.Timed && !node.Compiled.IgnoresEventTime
	merges := v.checkMerge(o)
	node.Keyed = node.Compiled.State != nil
	if o.Key == "" && !merges && needsKey(node) {
		c.fault(path+".key", "is missing, expected the expression that %s is keyed by; key: key keeps the record's key",
			node.Verb)
	}
	v.checkBranches()
	if len(c.faults) == v.firstFault {
		v.checkTableUse(path, o)
		v.checkCombiner()
		v.checkKeyForms(path)
	}
	if len(c.faults) > v.firstFault {
		return false
	}
	err := checkTraits(&node.Compiled)
	if err == nil {
		err = v.complete(o)
	}
	if err != nil {
		c.fault(path, "the verb %s has a defect: %v", node.Verb, err)
		return false
	}
	if node.Sides != nil {
		v.completeSides(path)
	}
	mergedKey(node)
	node.Out.Types = resultTypes(node)
	if node.Compiled.UsesIDs {
		for _, name := range id.Numberers {
			c.graph.Operator(name).Numbered = true
		}
	}
	forgetKey(node)
	v.addStages(o)
	return true
}

// inStoredOrder returns the arguments in the order in which a stored plan describes them: the keys
// below first, and then the others as they are written. One of those keys without a value is absent.
func inStoredOrder(given []verb.Arg) (ordered []verb.Arg) {
	first := []string{"filter", "map", "flat_map", "aggregate", "emit", "ttl", "ttl_time"}
	for _, key := range first {
		if a := (verb.Arg{Items: given}).Get(key); a.Text != "" || len(a.Items) > 0 {
			ordered = append(ordered, a)
		}
	}
	isFirst := func(a verb.Arg) bool { return slices.Contains(first, a.Name) }
	return append(ordered, slices.DeleteFunc(slices.Clone(given), isFirst)...)
}

// chooseVerb returns the only verb among given. Without one, an option may imply the verb, as drop
// implies set. In any other case, it reports an error and returns nil.
func (c *compilation) chooseVerb(path string, given []verb.Arg) *verb.Verb {
	var names []string
	for _, a := range given {
		// A verb that takes a text, such as filter, does not count if that text is empty.
		if v := c.graph.Verbs.Find(a.Name); v != nil && (v.Form != verb.String || a.Text != "") {
			names = dag.AppendNew(names, a.Name)
		}
	}
	slices.Sort(names)
	switch len(names) {
	case 0:
		if v := c.graph.Verbs.SelectedBy(given); v != nil {
			return v
		}
		c.fault(path, "has no verb, expected one of %s", strings.Join(c.graph.Verbs.Names(""), ", "))
	case 1:
		return c.graph.Verbs.Find(names[0])
	default:
		c.fault(path, "has %s, expected one verb; use an operator for each", strings.Join(names, " and "))
	}
	return nil
}

// dropForeignOptions reports the options of other verbs, and returns given without them.
func (c *compilation) dropForeignOptions(path string, v *verb.Verb, given []verb.Arg) []verb.Arg {
	return slices.DeleteFunc(given, func(a verb.Arg) bool {
		owners := c.graph.Verbs.Names(a.Name)
		if len(owners) == 0 || slices.Contains(owners, v.Name) {
			return false
		}
		// An option without a value is dropped silently.
		if a.Text != "" || a.Items != nil {
			c.fault(path+"."+a.Name, "is not an option of %s, expected it beside %s", v.Name, strings.Join(owners, " or "))
		}
		return true
	})
}

// hasFault reports whether this operator has an error at path already.
func (v *verbCompilation) hasFault(path string) bool {
	return slices.ContainsFunc(v.faults[v.firstFault:], func(f written.Fault) bool { return f.Path == path })
}

// errorf reports only the first error at the path of a.
func (v *verbCompilation) errorf(a verb.Arg, message string, values ...any) {
	if !v.hasFault(a.Path) {
		v.fault(a.Path, message, values...)
	}
}

// expression compiles an argument for the verb, and lists it in the node. It returns nil after an
// error.
func (v *verbCompilation) expression(a verb.Arg) verb.Expression {
	// The argument is missing or invalid, and that is reported already.
	if a.Text == "" && v.hasFault(a.Path) {
		return nil
	}
	// The scope asks this callback whether to compare two operands as times; see time_forms.go.
	v.node.Scope.CompareAsTimes(v.refusedAsText)
	program := v.compile(a.Path, v.node.Scope, a.Text)
	if program == nil {
		// The expression may be a part of the written value, as price is of sum(price). Shift the
		// error's column by the text before it, which affects only the expression's first line.
		if f := &v.faults[len(v.faults)-1]; f.Line == 1 {
			f.Column += a.Offset
		}
		return nil
	}
	v.node.Expressions = append(v.node.Expressions, dag.VerbExpression{Arg: a, Program: program})
	return program
}

// meaning is the callback that gives a verb the meaning of one of its expressions.
func (v *verbCompilation) meaning(e verb.Expression) string {
	return v.node.MeaningOf(dag.ProgramOf(e))
}

// complete sets the output shape, the description and the state of the node. The shape has three
// cases: the verb passes values on (filter), edits single fields (set), or makes new values (map).
// An error means that the declarations of the verb contradict each other.
func (v *verbCompilation) complete(o written.OperatorSpec) error {
	node, compiled := v.node, &v.node.Compiled
	switch {
	case compiled.New == nil:
		return fmt.Errorf("its %T has no New function", *compiled)
	case compiled.PassesValues == (compiled.Output != nil):
		return fmt.Errorf("its %T needs exactly one of PassesValues and Output", *compiled)
	// A verb declares TwoInputs exactly if it has a second input. Such a verb must have state and
	// make its own values.
	case (node.Sides != nil) != (compiled.TwoInputs != nil), node.Sides != nil && (compiled.PassesValues || !node.Keyed):
		return fmt.Errorf("its %T needs TwoInputs, with State and Output, exactly if the verb has a second input", *compiled)
	// A verb that makes its own keys (KeyMeans) must make its own values too. A verb with two
	// inputs can have neither such keys nor branches.
	case compiled.KeyMeans != "" && compiled.PassesValues,
		node.Sides != nil && (compiled.KeyMeans != "" || compiled.Branches != nil):
		return fmt.Errorf("its %T needs Output for KeyMeans, and one input for KeyMeans and Branches", *compiled)
	case compiled.PassesValues:
		node.Out = v.yields(o, node, node.In.Format, node.In.Fields)
		node.Out.Objects = node.In.Objects
		v.makes(node, maps.Clone(node.In.Made))
	case len(compiled.Output.Edits) > 0:
		v.edited(o, compiled.Output.Edits)
	case (compiled.Output.Format == format.Row) != (len(compiled.Output.Columns) > 0):
		return fmt.Errorf("its %T needs Columns exactly if its Format is format.Row", *compiled.Output)
	default:
		v.output(o, compiled.Output)
	}
	node.Does = compiled.Does
	if node.Does == "" {
		node.Does = v.describe()
	}
	node.New = node.Build
	if !node.Keyed {
		return nil
	}
	node.KeyedBy, node.KeyMeans = node.Out.KeyedBy(), dag.Meaning(&node.In, dag.RecordKey)
	return v.describeState()
}

// describe returns the verb with those of its arguments that may be printed and stored.
func (v *verbCompilation) describe() string {
	shown := args.WithoutSecrets(v.args, v.definition.Properties())
	// Leave out the options that affect no stored value.
	if state, ok := v.node.Compiled.State.(dag.Abridger); ok {
		shown.Items = slices.DeleteFunc(shown.Items, func(a verb.Arg) bool { return state.Undescribed(a.Name) })
	}

	does := args.Describe(v.node.Verb, shown)
	for _, p := range v.node.Programs() {
		// An error of a SQL expression counts only for a row that meets its guard, and is otherwise
		// ignored; see dag/excused.go. Leave the guards out, so that an edit of only a guard does
		// not change the description.
		if p != nil && p != p.Unguarded() {
			does = strings.ReplaceAll(does, p.Written(), p.Source())
		}
	}
	return does
}

// output sets the shape and the meanings of the results for a verb that makes new values, such as
// map. Rows get a meaning for each column. Any other format gets one for the whole value.
func (v *verbCompilation) output(o written.OperatorSpec, out *verb.Output) {
	var schema row.Schema
	made := map[string]string{}
	for _, c := range out.Columns {
		schema.Columns = append(schema.Columns, row.Column{Name: c.Name, Type: c.Type})
		made[c.Name] = v.trace(c.Name, c.Origin)
	}
	if out.Format != format.Row {
		made[dag.WholeValue] = v.trace(dag.WholeValue, out.Origin)
		v.traceElements(made)
	}
	v.node.Out = v.yields(o, v.node, out.Format, schema)
	v.node.Out.Objects = v.objects(out.Columns)
	v.makes(v.node, made)
}

// edited sets the shape and the meanings of the results for a verb such as set, which changes
// single fields and keeps the others. An edit here is the change of one field.
func (v *verbCompilation) edited(o written.OperatorSpec, edits []verb.Edit) {
	node, made := v.node, edit.Note(v.node.In.Made, edits, v.meaning)
	fields, objects := edit.Shape(&node.In, edits)
	node.Out = v.yields(o, node, node.In.Format, fields)
	node.Out.Objects = objects
	for _, e := range edits {
		// The field is replaced or dropped, so its former meaning no longer holds.
		if len(e.Path) == 1 && !expression.Attribute(e.Path[0]) {
			delete(made, e.Path[0])
		}
		// Dropping or masking a field that no record has is probably a typo, so the job watches for
		// it.
		if edit.NeedsField(e) {
			node.Scope.ExpectPath(edit.Path(e.Path).String(), e.Path)
		}
		if e.Value != nil {
			node.Outputs = append(node.Outputs, dag.OutputField{
				Name: e.Path[0], Programs: []*expression.Program{dag.ProgramOf(e.Value)},
			})
		}
	}
	v.makes(node, made)
}

// objects returns the known members of each column that only copies an object. After map: {buyer:
// right} downstream of a join, buyer has the members of right, so buyer.name keeps its type.
func (v *verbCompilation) objects(columns []verb.Column) map[string]row.Schema {
	objects := map[string]row.Schema{}
	for _, c := range columns {
		// A column is a copy if it comes from one expression, and has the same meaning as that.
		if o := c.Origin; o != nil && len(o.From) == 1 && dag.ProgramOf(o.From[0]) != nil && o.Means == v.meaning(o.From[0]) {
			maps.Copy(objects, dag.ProgramOf(o.From[0]).Objects(c.Name))
		}
	}
	if len(objects) == 0 {
		return nil
	}
	return objects
}

// trace adds the result column called name to the node's Outputs, with the expressions that it is
// computed from. origin is the verb's account of that, and may be nil. trace returns the column's
// meaning.
func (v *verbCompilation) trace(name string, origin *verb.Origin) string {
	out := dag.OutputField{Name: name}
	// The verb has not told what the result depends on. That may include the raw input value,
	// unless the verb reads values only through its expressions.
	if origin == nil || origin.Means == "" {
		origin, out.ReadsValue = v.anyOrigin(name), !v.node.Compiled.OnlyExpressions
	}
	for _, e := range origin.From {
		out.Programs = append(out.Programs, dag.ProgramOf(e))
	}
	v.node.Outputs = append(v.node.Outputs, out)
	return origin.Means
}

// anyOrigin returns the origin of a result that may depend on every argument and the whole input.
// Its meaning quotes the verb and the meanings of the input, so an edit of either changes it.
func (v *verbCompilation) anyOrigin(name string) *verb.Origin {
	origin := &verb.Origin{Means: name + " of " + v.describeResults()}
	for _, e := range v.node.Expressions {
		origin.From = append(origin.From, e.Program)
	}
	for _, made := range slices.Sorted(maps.Keys(v.node.In.Made)) {
		origin.Means += "; " + made + " = " + v.node.In.Made[made]
	}
	return origin
}

// needsKey reports whether an operator that is no merge must have the option key. A verb with state does,
// with two exceptions. A broadcast join computes its own keys. A verb that handles each row of a table
// alone keeps the row's key.
func needsKey(node *dag.OperatorNode) bool {
	perRow := len(node.Edits()) > 0 || node.Compiled.Async || node.Compiled.Traits.StoresResults
	editsRows := node.In.Table && perRow
	return node.Keyed && !editsRows && !broadcasts(node)
}
