package topology

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/args"
	"github.com/weirstream/weir/topology/internal/edit"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// verbCompilation compiles the verb of one operator.
type verbCompilation struct {
	*compilation
	definition *verb.Verb
	node       *OperatorNode
	args       verb.Arg
	// firstFault is the index of the operator's first entry in compilation.faults.
	firstFault int
}

// verbExpression is an expression of an operator's verb.
type verbExpression struct {
	arg     verb.Arg
	program *expression.Program
}

// verb compiles what the operator does, and reports whether that succeeded.
func (c *compilation) verb(path string, o OperatorSpec, node *OperatorNode) bool {
	given := o.args()
	v := verbCompilation{compilation: c, node: node, definition: c.chooseVerb(path, given)}
	if v.definition == nil {
		return false
	}
	given = c.dropForeignOptions(path, v.definition, given)
	node.Verb, v.firstFault = v.definition.Name, len(c.faults)
	before := node.In
	if node.Key = c.keyChange(path, o.Key, &node.In); node.Key != nil {
		if v.definition.CarriesKey {
			c.carryKey(path, node.Key, &node.In)
		}
		rekeyed(&node.In, node.Key)
		node.In.Key = row.Column{} // the name of the key that records had before
	}
	node.scope = expression.NewScope(node.In)
	v.args = args.Check(v.errorf, verb.Arg{Path: path, Items: given}, v.definition.Properties())
	node.spec = checkedSpec(o, v.args)
	id := c.graph.identify(o.From, map[string]bool{})
	compiler := &verb.Compiler{
		Name: node.Name, Args: v.args, In: node.In, Expression: v.expression, Meaning: v.meaning, Errorf: v.errorf,
		HasKey: o.Key != "", Identified: id.unique, Indexes: len(id.flatMaps),
	}
	if !v.resolveSides(before, compiler) {
		return false
	}
	node.compiled = v.definition.Compile(compiler)
	if node.Keyed = node.compiled.State != nil; node.Keyed && o.Key == "" {
		c.fault(path+".key", "is missing, expected the expression that %s is keyed by; key: key keeps the record's key", node.Verb)
	}
	if v.checkBranches(); len(c.faults) == v.firstFault {
		v.checkTableUse(path, o)
		v.checkCombiner()
	}
	if len(c.faults) > v.firstFault {
		return false
	}
	err := checkTraits(&node.compiled)
	if err == nil {
		err = v.complete(o)
	}
	if err != nil {
		c.fault(path, "the verb %s has a defect: %v", node.Verb, err)
		return false
	}
	if node.sides != nil {
		v.completeSides(path)
	}
	if node.compiled.UsesIDs {
		c.graph.number(id)
	}
	node.forgetKey()
	v.addStages(o)
	return true
}

// chooseVerb returns the only verb among given. It reports an error and returns nil otherwise.
func (c *compilation) chooseVerb(path string, given []verb.Arg) *verb.Verb {
	var names []string
	for _, a := range given {
		if v := c.graph.verbs.find(a.Name); v != nil && (v.Form != verb.String || a.Text != "") {
			names = appendNew(names, a.Name)
		}
	}
	slices.Sort(names)
	switch len(names) {
	case 0:
		if v := c.graph.verbs.selectedBy(given); v != nil {
			return v
		}
		c.fault(path, "has no verb, expected one of %s", strings.Join(c.graph.verbs.names(""), ", "))
	case 1:
		return c.graph.verbs.find(names[0])
	default:
		c.fault(path, "has %s, expected one verb; use an operator for each", strings.Join(names, " and "))
	}
	return nil
}

// dropForeignOptions reports the options of other verbs, and returns given without them.
func (c *compilation) dropForeignOptions(path string, v *verb.Verb, given []verb.Arg) []verb.Arg {
	return slices.DeleteFunc(given, func(a verb.Arg) bool {
		owners := c.graph.verbs.names(a.Name)
		if len(owners) == 0 || slices.Contains(owners, v.Name) {
			return false
		}
		if a.Text != "" || a.Items != nil {
			c.fault(path+"."+a.Name, "is not an option of %s, expected it beside %s", v.Name, strings.Join(owners, " or "))
		}
		return true
	})
}

func (v *verbCompilation) hasFault(path string) bool {
	return slices.ContainsFunc(v.faults[v.firstFault:], func(f Fault) bool { return f.Path == path })
}

func (v *verbCompilation) errorf(a verb.Arg, message string, values ...any) {
	if !v.hasFault(a.Path) {
		v.fault(a.Path, message, values...)
	}
}

func (v *verbCompilation) expression(a verb.Arg) verb.Expression {
	if a.Text == "" && v.hasFault(a.Path) {
		return nil
	}
	program := v.compile(a.Path, v.node.scope, a.Text)
	if program == nil {
		if f := &v.faults[len(v.faults)-1]; f.Line == 1 {
			f.Column += a.Offset
		}
		return nil
	}
	v.node.expressions = append(v.node.expressions, verbExpression{a, program})
	return program
}

// programOf returns the program behind an expression of a verb, and nil for nil.
func programOf(e verb.Expression) *expression.Program {
	p, _ := e.(*expression.Program)
	return p
}

func (v *verbCompilation) meaning(e verb.Expression) string {
	return v.node.meaningOf(programOf(e))
}

// meaningOf describes an expression of the verb in terms of the sources. It returns "" for nil.
func (o *OperatorNode) meaningOf(p *expression.Program) string {
	switch {
	case p == nil:
		return ""
	case o.sides != nil:
		return o.sidesMeaning(p)
	}
	return meaningOf(&o.In, p)
}

// complete fills in the node from what the verb has compiled. An error is a defect of the verb.
func (v *verbCompilation) complete(o OperatorSpec) error {
	node, compiled := v.node, &v.node.compiled
	switch {
	case compiled.New == nil:
		return fmt.Errorf("its %T has no New function", *compiled)
	case compiled.PassesValues == (compiled.Output != nil):
		return fmt.Errorf("its %T needs exactly one of PassesValues and Output", *compiled)
	case (node.sides != nil) != (compiled.TwoInputs != nil), node.sides != nil && (compiled.PassesValues || !node.Keyed):
		return fmt.Errorf("its %T needs TwoInputs, with State and Output, exactly if the verb has a second input", *compiled)
	case compiled.KeyMeans != "" && compiled.PassesValues, node.sides != nil && (compiled.KeyMeans != "" || compiled.Branches != nil):
		return fmt.Errorf("its %T needs Output for KeyMeans, and one input for KeyMeans and Branches", *compiled)
	case compiled.PassesValues:
		node.Out = v.yields(o, node, node.In.Format, node.In.Fields)
		node.Out.Objects = node.In.Objects
		node.makes(maps.Clone(node.In.Made))
	case len(compiled.Output.Edits) > 0:
		v.edited(o, compiled.Output.Edits)
	case (compiled.Output.Format == format.Row) != (len(compiled.Output.Columns) > 0):
		return fmt.Errorf("its %T needs Columns exactly if its Format is format.Row", *compiled.Output)
	default:
		v.output(o, compiled.Output)
	}
	if node.Does = compiled.Does; node.Does == "" {
		node.Does = v.describe()
	}
	if !compiled.OnlyExpressions {
		v.reading = append(v.reading, wholeValue)
	}
	node.New = node.build
	if !node.Keyed {
		return nil
	}
	node.KeyedBy, node.KeyMeans = node.Out.KeyedBy(), meaning(&node.In, recordKey)
	return v.describeState()
}

// describe returns the verb with those of its arguments that may be printed and stored.
func (v *verbCompilation) describe() string {
	return args.Describe(v.node.Verb, args.WithoutSecrets(v.args, v.definition.Properties()))
}

// output sets the shape and the lineage of the values that the operator makes.
func (v *verbCompilation) output(o OperatorSpec, out *verb.Output) {
	var schema row.Schema
	made := map[string]string{}
	for _, c := range out.Columns {
		schema.Columns = append(schema.Columns, row.Column{Name: c.Name, Type: c.Type})
		made[c.Name] = v.trace(c.Name, c.Origin)
	}
	if out.Format != format.Row {
		made[wholeValue] = v.trace(wholeValue, out.Origin)
	}
	v.node.Out = v.yields(o, v.node, out.Format, schema)
	v.node.Out.Objects = v.objects(out.Columns)
	v.node.makes(made)
}

// edited sets the shape and the lineage of values that keep the fields which are not edited.
func (v *verbCompilation) edited(o OperatorSpec, edits []verb.Edit) {
	node, made := v.node, edit.Note(v.node.In.Made, edits, v.meaning)
	fields, objects := edit.Shape(&node.In, edits)
	node.Out = v.yields(o, node, node.In.Format, fields)
	node.Out.Objects = objects
	for _, e := range edits {
		if len(e.Path) == 1 && !expression.Attribute(e.Path[0]) {
			delete(made, e.Path[0])
		}
		if edit.NeedsField(e) {
			node.scope.ExpectPath(edit.Path(e.Path).String(), e.Path)
		}
		if e.Value != nil {
			node.outputs = append(node.outputs, output{name: e.Path[0], programs: []*expression.Program{programOf(e.Value)}})
		}
	}
	node.makes(made)
}

// keepsFields reports whether the results of o have the fields of its input, unless those are edited.
func (o *OperatorNode) keepsFields() bool {
	return o.compiled.PassesValues || o.compiled.Output != nil && len(o.compiled.Output.Edits) > 0
}

// objects returns format.Shape.Objects for the columns that are copies of known objects.
func (v *verbCompilation) objects(columns []verb.Column) map[string]row.Schema {
	objects := map[string]row.Schema{}
	for _, c := range columns {
		if o := c.Origin; o != nil && len(o.From) == 1 && programOf(o.From[0]) != nil && o.Means == v.meaning(o.From[0]) {
			maps.Copy(objects, programOf(o.From[0]).Objects(c.Name))
		}
	}
	if len(objects) == 0 {
		return nil
	}
	return objects
}

// trace records the lineage of a result and returns its meaning.
func (v *verbCompilation) trace(name string, origin *verb.Origin) string {
	out := output{name: name}
	if origin == nil || origin.Means == "" {
		origin, out.readsValue = v.anyOrigin(name), !v.node.compiled.OnlyExpressions
	}
	for _, e := range origin.From {
		out.programs = append(out.programs, programOf(e))
	}
	v.node.outputs = append(v.node.outputs, out)
	return origin.Means
}

// anyOrigin returns the origin of a result that may depend on every argument and the whole input.
func (v *verbCompilation) anyOrigin(name string) *verb.Origin {
	origin := &verb.Origin{Means: name + " of " + v.describe()}
	for _, e := range v.node.expressions {
		origin.From = append(origin.From, e.program)
	}
	for _, made := range slices.Sorted(maps.Keys(v.node.In.Made)) {
		origin.Means += "; " + made + " = " + v.node.In.Made[made]
	}
	return origin
}
