package expression

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// The library expr parses an expression into a syntax tree of its own. This file lowers that tree,
// that is, translates it to one of package scalar, in which each name is resolved. The compiler
// uses the result to see what an expression reads, and whether two expressions are the same.

// Scalar returns the tree of the expression. It is for Weir's compiler, and its type is internal.
func (p *Program) Scalar() scalar.Expr { return scalar.Expr{Root: p.tree, Type: p.result} }

// Scalar returns the tree that Compile would give source. It neither changes s nor reads a secret, so
// frames of s may be running. It is for Weir's compiler, like Program.Scalar.
func (s *Scope) Scalar(source string) (scalar.Expr, error) {
	trial := NewScope(s.shape)
	if s.sides != nil {
		trial = NewJoinScope(s.sides[0].shape, s.sides[1].shape)
	}
	trial.SkipSecrets()
	p, err := trial.Compile(source)
	if err != nil {
		return scalar.Expr{}, err
	}
	return p.Scalar(), nil
}

// Resembles reports whether source has the tree of p, which s has compiled. It does not change s.
func (s *Scope) Resembles(p *Program, source string) bool {
	other, err := s.Scalar(source)
	return err == nil && other.Canonical() == p.Scalar().Canonical()
}

// lowering turns the syntax tree of one expression into a scalar tree.
type lowering struct {
	scope  *Scope
	source string
	// variables are the names that let declares anywhere in the expression.
	variables []string
	// done has the result for each node that has been lowered already.
	done map[ast.Node]scalar.Node
	// verbatim is true where operators keep their spelling, so that "&&" is not replaced by its
	// synonym "and"; see builtin for the reason.
	verbatim bool
	// patched is true for a tree that expr has compiled, which is lowered so that package typed can
	// run it. It is false for the parser's tree, which is lowered for analysis.
	patched bool
}

// lower takes the tree as the parser returns it, before any patch.
func (s *Scope) lower(source string, root ast.Node) scalar.Node {
	return s.newLowering(source, root).node(root)
}

func (s *Scope) newLowering(source string, root ast.Node) lowering {
	l := lowering{scope: s, source: source, done: map[ast.Node]scalar.Node{}}
	ast.Find(root, func(n ast.Node) bool {
		if let, ok := n.(*ast.VariableDeclaratorNode); ok {
			l.variables = append(l.variables, let.Name)
		}
		return false
	})
	return l
}

// markOpaque wraps the tree of p in a scalar.Opaque if expr's virtual machine runs p, under today's
// rules or under the legacy ones. The machine has rules of its own for types, so Weir's compiler may
// compare such a tree, but must not rewrite or evaluate it.
//
// A tree with a variable of let is wrapped too, even if expr's optimizer has removed that part.
// decimalTypes tracks variables by name, so a removed one can still affect the types of other parts.
func (p *Program) markOpaque() {
	isVariable := func(c scalar.Column) bool { return c.Kind == scalar.Variable }
	if !p.simple || !p.Legacy().simple || slices.ContainsFunc(p.Scalar().Columns(), isVariable) {
		p.tree = scalar.Opaque{Syntax: p.tree}
		p.Legacy().tree = p.tree
	}
}

// node lowers n and all nodes below it. n is nil for an omitted part, such as a bound of a slice.
func (l lowering) node(n ast.Node) scalar.Node {
	if n == nil {
		return scalar.Call{Fn: "omitted"}
	}
	// The parser turns a < b < c into two comparisons that share the node b. If c is a decimal, b is
	// converted to one, and that then also applies to the comparison with a. In a < b && b < c it
	// does not. The mark "shared" keeps the two expressions from getting the same tree.
	if shared, ok := l.done[n]; ok {
		return scalar.Call{Fn: "shared", Args: []scalar.Node{shared}}
	}
	lowered := l.leaf(n)
	if lowered == nil {
		lowered = l.composite(n)
	}
	l.done[n] = lowered
	return lowered
}

// leaf lowers a constant, a name or #. It returns nil for a node with children.
func (l lowering) leaf(n ast.Node) scalar.Node {
	if made := patchedLeaf(n); l.patched && made != nil {
		return made
	}
	switch n := n.(type) {
	case *ast.NilNode:
		return scalar.Const{Type: row.Any, Text: "nil"}
	case *ast.BoolNode:
		return scalar.Const{Type: row.Bool, Text: strconv.FormatBool(n.Value)}
	case *ast.IntegerNode:
		return scalar.Const{Type: row.Int, Text: strconv.Itoa(n.Value)}
	case *ast.FloatNode:
		return scalar.Const{Type: row.Float, Text: floatDigits(l.source, n)}
	case *ast.StringNode:
		return scalar.Const{Type: row.String, Text: n.Value}
	case *ast.BytesNode:
		return l.call("bytes", &ast.StringNode{Value: string(n.Value)})
	case *ast.PointerNode:
		return l.call("#" + n.Name)
	case *ast.IdentifierNode:
		return l.column(n.Value)
	}
	return nil
}

// composite lowers a node with children. Except for the member of a column, the result is a
// scalar.Call that is named after the operator or the kind of node. The name of a function gets the
// prefix "expr." if it is built into expr, and "weir." otherwise.
func (l lowering) composite(n ast.Node) scalar.Node {
	switch n := n.(type) {
	case *ast.MemberNode:
		return l.member(n)
	case *ast.UnaryNode:
		return l.call(n.Operator, n.Node)
	case *ast.BinaryNode:
		return l.call(n.Operator, n.Left, n.Right)
	case *ast.ConditionalNode:
		if n.Ternary {
			return l.call("?:", n.Cond, n.Exp1, n.Exp2)
		}
		return l.call("if", n.Cond, n.Exp1, n.Exp2)
	case *ast.BuiltinNode:
		return l.builtin(n)
	case *ast.CallNode:
		if name, arguments := callee(n); name != "" {
			return l.call("weir."+name, arguments...)
		}
		return l.call("apply", append([]ast.Node{n.Callee}, n.Arguments...)...)
	case *ast.ChainNode:
		return l.call("chain", n.Node)
	case *ast.SliceNode:
		return l.call("slice", n.Node, n.From, n.To)
	case *ast.PredicateNode:
		return l.call("predicate", n.Node)
	case *ast.VariableDeclaratorNode:
		return l.call("let", &ast.StringNode{Value: n.Name}, n.Value, n.Expr)
	case *ast.SequenceNode:
		return l.call("sequence", n.Nodes...)
	case *ast.ArrayNode:
		return l.call("list", n.Nodes...)
	case *ast.MapNode:
		return l.call("object", n.Pairs...)
	case *ast.PairNode:
		return l.call("pair", n.Key, n.Value)
	}
	// Only another version of expr can get here. A guess would hide the columns below the node.
	panic(fmt.Sprintf("expression: no lowering for the syntax node %T", n))
}

// synonyms maps an operator to its canonical spelling.
var synonyms = map[string]string{"&&": "and", "||": "or", "!": "not", "?:": "if"}

func (l lowering) call(fn string, arguments ...ast.Node) scalar.Call {
	c := scalar.Call{Fn: fn}
	if !l.verbatim {
		c.Fn = cmp.Or(synonyms[fn], fn)
	}
	for _, n := range arguments {
		c.Args = append(c.Args, l.node(n))
	}
	return c
}

// builtin lowers a function of expr. The optimizer merges all(list, p) && all(list, q) into one loop
// only if both lists are spelled alike, and the merged loop may fail for a record for which the two
// loops do not. So the spelling matters in the list argument of all, any and none, and synonyms are
// not replaced there.
func (l lowering) builtin(n *ast.BuiltinNode) scalar.Node {
	c := scalar.Call{Fn: "expr." + n.Name}
	for i, argument := range n.Arguments {
		inner := l
		inner.verbatim = l.verbatim || i == 0 && slices.Contains([]string{"all", "any", "none"}, n.Name)
		c.Args = append(c.Args, inner.node(argument))
	}
	return c
}

// member lowers an access such as a.b or a[i]. If a is a column and the member has a constant name,
// the result is that column with a longer path. Any other access, and a method, becomes a call.
func (l lowering) member(n *ast.MemberNode) scalar.Node {
	of := l.node(n.Node)
	column, isColumn := of.(scalar.Column)
	name, named := n.Property.(*ast.StringNode)
	if !isColumn || !named || n.Method {
		fn := "member"
		if n.Method {
			fn = "method"
		}
		if n.Optional {
			fn += "?"
		}
		return scalar.Call{Fn: fn, Args: []scalar.Node{of, l.node(n.Property)}}
	}
	id, isName := n.Node.(*ast.IdentifierNode)
	// value.NAME reads only the field NAME, and not the whole value. The empty name is an exception
	// in the tree for analysis, where value[""] counts as a read of the whole value.
	if isName && id.Value == "value" && (name.Value != "" || l.patched) {
		column = scalar.Column{Kind: scalar.Field, Type: l.fieldType(name.Value), ViaValue: true}
	}
	column.Path = append(slices.Clip(column.Path), scalar.Step{Name: name.Value, Optional: n.Optional})
	return column
}

// column resolves a name as Scope.name does: to a variable of let, the record's key, an attribute
// such as offset, a known object (objects.go), or else a field. A column of a row hides a key of
// the same name, unless that is also the name of an attribute.
func (l lowering) column(name string) scalar.Column {
	shape := &l.scope.shape
	c := scalar.Column{Kind: scalar.Field, Path: []scalar.Step{{Name: name}}, Type: l.fieldType(name)}
	_, isObject := shape.Objects[name]
	inRow := shape.Format == format.Row && shape.Fields.Index(name) >= 0
	switch {
	case slices.Contains(l.variables, name):
		c.Kind = scalar.Variable
	case l.patched && l.scope.qualified[name].object != "":
		c.Kind = scalar.Object
	case name == shape.Key.Name && name != "value" && (!inRow || Attribute(name)):
		c.Kind, c.Type = scalar.NamedKey, shape.Key.Type
	case Attribute(name):
		c.Kind, c.Type = scalar.Attribute, row.Any
	case isObject:
		c.Kind = scalar.Object
	}
	return c
}

func (l lowering) fieldType(name string) row.Type {
	if fields := &l.scope.shape.Fields; fields.Index(name) >= 0 {
		return fields.Columns[fields.Index(name)].Type
	}
	return row.Any
}
