package topology

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/edit"
	"github.com/weirstream/weir/topology/internal/stage"
	"github.com/weirstream/weir/topology/verb"
)

// sideNode is one input of an operator with two.
type sideNode struct {
	from []string
	// shape is that of the records before the step of the side.
	shape format.Shape
	// key is nil if the records keep their key. scope is that of key, or an empty one.
	key   *KeyChange
	scope *expression.Scope
}

var sideNames = [2]string{"left", "right"}

func newSide(from []string, shape format.Shape, key *KeyChange) sideNode {
	if key == nil {
		return sideNode{from: from, shape: shape, scope: expression.NewScope(shape)}
	}
	return sideNode{from: from, shape: shape, key: key, scope: key.scope}
}

func (s *sideNode) describe() verb.Side {
	side := verb.Side{Name: strings.Join(s.from, ", "), Shape: s.shape}
	if s.key != nil {
		side.Key = s.key.program
	}
	return side
}

// keyMeans returns the key of the side in the words of the sources.
func (s *sideNode) keyMeans() string {
	if s.key == nil {
		return meaning(&s.shape, recordKey)
	}
	return meaningOf(&s.shape, s.key.program)
}

// inputsOf returns the names of the streams that an operator of a pipeline file reads.
func (r *Registry) inputsOf(o OperatorSpec) []string {
	names := slices.Clone(o.From)
	for _, a := range o.Args {
		if v := r.find(a.Name); v != nil && v.Second != nil && a.Get(v.Second.Name).Text != "" {
			names = append(names, a.Get(v.Second.Name).Text)
		}
	}
	return names
}

// resolveSides finds the second input of a verb that has one, and compiles its key. left is the
// shape of the first input. resolveSides reports false if a fault leaves either shape unknown.
func (v *verbCompilation) resolveSides(left format.Shape, compiler *verb.Compiler) bool {
	second, node := v.definition.Second, v.node
	if second == nil {
		return true
	}
	section := v.args.Get(node.Verb)
	with := section.Get(second.Name)
	if !with.Given() {
		return false
	}
	right := v.input(with.Path, with.Text)
	if right == nil || len(node.From) == 0 || slices.ContainsFunc(node.From, func(name string) bool { return v.streams[name] == nil }) {
		return false
	}
	node.sides = []sideNode{
		newSide(node.From, left, node.Key),
		newSide([]string{with.Text}, *right, v.keyChange(section.Path, section.Get(recordKey).Text, right)),
	}
	node.scope = expression.NewJoinScope(left, *right)
	compiler.Sides = [2]verb.Side{node.sides[verb.Left].describe(), node.sides[verb.Right].describe()}
	return true
}

// checkSides reports what an operator with two inputs cannot do with a table on its left.
func (v *verbCompilation) checkSides(path string) {
	left := &v.node.sides[verb.Left]
	if !left.shape.Table {
		return
	}
	if len(left.from) > 1 {
		v.fault(path+".from", "a table cannot be merged with another input; %s", asStream)
	}
	if left.key != nil {
		v.checkRowExpression(path+".key", left.key.program)
	}
	for _, e := range v.node.expressions {
		v.checkRowExpression(e.arg.Path, e.program)
	}
}

// sidesMeaning describes an expression over both sides in the words of the sources.
func (o *OperatorNode) sidesMeaning(p *expression.Program) string {
	both := format.Shape{Made: map[string]string{recordKey: meaning(&o.In, recordKey)}}
	for _, name := range p.Names() {
		if side, field := expression.SideOf(name); side >= 0 {
			both.Made[name] = sideNames[side] + "." + o.sides[side].fieldMeans(field)
		}
	}
	return meaningOf(&both, p)
}

// fieldMeans describes a field of the side, or all fields if field is empty.
func (s *sideNode) fieldMeans(field string) string {
	if field != "" && field != wholeValue {
		return meaning(&s.shape, field) + edit.Describe(s.shape.Made, []string{field})
	}
	means := meaning(&s.shape, wholeValue) + edit.Describe(s.shape.Made, nil)
	if s.shape.Format == format.Row {
		for _, c := range s.shape.Fields.Columns {
			means += "; " + c.Name + " = " + meaning(&s.shape, c.Name)
		}
	}
	return means
}

// completeSides adds what differs for an operator with two inputs to a completed node.
func (v *verbCompilation) completeSides(path string) {
	node, two := v.node, v.node.compiled.TwoInputs
	node.In.Timed = two.Timed
	node.KeyMeans += ", matched with " + node.sides[verb.Right].keyMeans()
	if node.stored.args != nil {
		node.stored.args[secondInputArg] = node.sides[verb.Right].shape.String()
	}
	for _, s := range v.tableSources(node.sides[verb.Right].from[0]) {
		if s.awaited = s.awaited || two.AwaitsTable; two.Preload != nil && s.Time != nil {
			v.preload(path+"."+node.Verb, s, *two.Preload)
		}
	}
	if !two.ByLeftKey {
		return
	}
	left, out := &node.sides[verb.Left].shape, &node.Out
	if out.Fields.Index(out.Key.Name) < 0 {
		delete(out.Made, out.Key.Name)
	}
	out.By, out.Key, out.Made[recordKey] = left.By, left.Key, meaning(left, recordKey)
	if out.Key.Name != "" && out.Fields.Index(out.Key.Name) < 0 {
		out.Made[out.Key.Name] = out.Made[recordKey]
	}
	in := *out
	in.Timed = two.Timed
	node.merge = &stageNode{
		suffix: stepname.Merge, role: RoleMerge, does: "merge the results of the old and the new foreign key of each row",
		state: stage.NewState(stage.Merge, &in), in: in, build: stage.NewMerge,
	}
}

// tableSources returns the sources with table: true whose rows make up a table.
func (v *verbCompilation) tableSources(stream string) (sources []*SourceNode) {
	if o := v.graph.operator(stream); o != nil {
		for _, name := range o.inputs() {
			if in := v.streams[name]; in != nil && in.Table && o.Out.Table {
				sources = append(sources, v.tableSources(name)...)
			}
		}
	} else if s := v.graph.source(stream); s != nil && s.rows != nil {
		sources = append(sources, s)
	}
	return sources
}

// preload sets Timing.Preload of a table with event time. It reports an error if an earlier operator
// needs the opposite.
func (v *verbCompilation) preload(path string, s *SourceNode, wanted bool) {
	switch {
	case s.preloadSetBy == "":
		s.Time.Preload, s.preloadSetBy = wanted, v.node.Name
	case s.Time.Preload != wanted:
		does, doesNot := s.preloadSetBy, v.node.Name
		if wanted {
			does, doesNot = doesNot, does
		}
		v.errorf(verb.Arg{Path: path}, "%s preloads the table %s (at: latest always does), and %s does not; "+
			"set preload: true in %[3]s, or read the topic with a second source", does, s.Name, doesNot)
	}
}

// buildSide returns the builder of the step through which the stream called input enters o.
func (o *OperatorNode) buildSide(side int, input string) func(OperatorContext) (Operator, error) {
	return func(ctx OperatorContext) (Operator, error) {
		return o.compiled.TwoInputs.NewSide(ctx.verbContext(o.Verb, nil, frame(o.sides[side].scope, ctx)), side, input)
	}
}
