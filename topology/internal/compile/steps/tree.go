package steps

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// SQL and the expressions of pipeline files have different syntax trees. This file converts both
// into one small form that JSON can hold. total - 1 becomes:
//
//	{"op": "call", "name": "-", "args": [
//	  {"op": "field", "name": "total"}, {"op": "const", "name": "int:1"}]}
//
// A guard only excuses the errors of an expression, so the tree leaves it out.

// Tree is an expression of either language without its spelling and its guards. Checkpoints store
// it, so renaming an Op or the Name of a node requires a new version of the stored plan's format.
type Tree struct {
	Op   Op     `json:"op"`
	Name string `json:"name,omitempty"`
	// Type is the SQL type. It is empty outside of sql("...").
	Type string `json:"type,omitempty"`
	Args []Tree `json:"args,omitempty"`
}

// Op is the kind of a node.
type Op string

// The kinds of nodes.
const (
	// Field reads a field of the value. In a join, its name begins with the side, as in left.id.
	Field Op = "field"
	// NamedKey reads the record's key under the name of the field that the key was set from. After
	// key: shop, the name shop reads the key.
	NamedKey Op = "key"
	// Attribute reads a part that every record has, such as key, timestamp or the whole value.
	Attribute Op = "attribute"
	// Variable is a name that let declares.
	Variable Op = "variable"
	// Member reads a member of its argument.
	Member Op = "member"
	// Access marks its argument as read in a way that can give another value or error, such as a?.b.
	Access Op = "access"
	// Opaque marks its argument as run by the general interpreter, whose rules for types differ.
	// That is the virtual machine of the library expr; see scalar.Opaque.
	Opaque Op = "opaque"
	Const  Op = "const"
	Cast   Op = "cast"
	Call   Op = "call"
	// Unchecked is SQL whose types are unknown, or the digest of a tree that is too deep. It may read any field.
	Unchecked Op = "unchecked"
)

// Known reports false for the zero value.
func (t Tree) Known() bool { return t.Op != "" }

// Equal reports whether two trees have the same nodes.
func (t Tree) Equal(u Tree) bool {
	return t.Op == u.Op && t.Name == u.Name && t.Type == u.Type && slices.EqualFunc(t.Args, u.Args, Tree.Equal)
}

// Copied returns the name of the field if t is a bare field outside of SQL, and otherwise "". A SQL
// field does not count, because it is read as a stated type.
func (t Tree) Copied() string {
	if t.Op != Field || t.Type != "" {
		return ""
	}
	return t.Name
}

// ReadsKey reports whether t may depend on the key of a record. To be safe, each Attribute other
// than the whole value (dag.WholeValue) counts, and so does an Unchecked node.
func (t Tree) ReadsKey() bool {
	isKey := t.Op == NamedKey || t.Op == Attribute && t.Name != dag.WholeValue
	return isKey || t.Op == Unchecked || slices.ContainsFunc(t.Args, Tree.ReadsKey)
}

// Replace returns a copy of t with some nodes replaced. The callback with is called for each node,
// from the root down. If it returns true, the returned tree takes the place of the node and all
// below it.
func (t Tree) Replace(with func(Tree) (Tree, bool)) Tree {
	if other, replaced := with(t); replaced {
		return other
	}
	t.Args = slices.Clone(t.Args)
	for i, arg := range t.Args {
		t.Args[i] = arg.Replace(with)
	}
	return t
}

// OverSides returns t as an expression of a join, in which a member of a side is one field. The
// Member id of the Field left becomes the Field left.id.
func (t Tree) OverSides() Tree {
	return t.Replace(func(n Tree) (Tree, bool) {
		if n.Op != Member || !slices.Contains(dag.SideNames[:], n.Arg(0).Copied()) {
			return n, false
		}
		return Tree{Op: Field, Name: n.Arg(0).Name + "." + n.Name}, true
	})
}

// Arg returns an argument, or the zero value if t lacks it.
func (t Tree) Arg(i int) Tree {
	if i >= len(t.Args) {
		return Tree{}
	}
	return t.Args[i]
}

func node(op Op, name string, args ...Tree) Tree { return Tree{Op: op, Name: name, Args: args} }

// maxDepth keeps a stored plan within what package json can parse, which is 10,000 levels of
// nesting. A node takes two levels, and the tree of a formula contains other trees.
const maxDepth = 2000

// storable returns t, or its digest if it is deeper than maxDepth.
func storable(t Tree) Tree {
	if t.depth() <= maxDepth {
		return t
	}
	return node(Unchecked, digest.Of(fmt.Appendf(nil, "%q", t)))
}

func (t Tree) depth() int {
	below := 0
	for _, arg := range t.Args {
		below = max(below, arg.depth())
	}
	return below + 1
}

// treeOfProgram converts a compiled expression. A SQL tree has no node for a NamedKey, and shows it
// as a field. The compiled program knows which name that is, and its nodes become NamedKey here.
func treeOfProgram(p *expression.Program) Tree {
	if p.SQL() == nil {
		return treeOfScalar(p.Scalar().Root, false)
	}

	columns := p.Scalar().Columns()
	i := slices.IndexFunc(columns, func(c scalar.Column) bool { return c.Kind == scalar.NamedKey })
	return treeOfSQL(p.SQL()).Replace(func(n Tree) (Tree, bool) {
		isKey := i >= 0 && n.Op == Field && n.Name == columns[i].Name()
		return Tree{Op: NamedKey, Name: n.Name, Type: n.Type}, isKey
	})
}

// treeOfSQL converts a typed SQL expression. An implied conversion gets the name of its explicit
// form, so that both have the same tree. The rules for NaN are left out too.
func treeOfSQL(e *expr.Expr) Tree {
	if e.Calls(implied.NaNAsNull) {
		return treeOfSQL(e.Args[0])
	}
	t := Tree{Op: Call, Name: e.Name, Type: e.Type.String()}
	switch e.Op {
	case expr.Literal:
		t.Op = Const
	case expr.Field:
		t.Op = Field
	case expr.Part:
		t.Op, t.Name = Attribute, strings.ToLower(implied.Explicit(e.Name))
	case expr.Cast:
		t.Op, t.Name = Cast, implied.Explicit(e.Name)
	default:
		t.Name = implied.Explicit(e.Name)
	}
	for _, arg := range e.Args {
		t.Args = append(t.Args, treeOfSQL(arg))
	}
	return t
}

// treeOfScalar converts n, which may be nil. opaque is true if the general interpreter may run n.
// In that interpreter, value.total ignores the declared type of the field total, so value.total and
// total get different trees.
func treeOfScalar(n scalar.Node, opaque bool) Tree {
	switch n := n.(type) {
	case scalar.Const:
		return node(Const, n.Type.String()+":"+n.Text)
	case scalar.Column:
		return treeOfColumn(n, opaque)
	case scalar.Opaque:
		return node(Opaque, "", treeOfScalar(n.Syntax, true))
	case scalar.Call:
		return treeOfCall(n, opaque)
	}
	return Tree{}
}

// treeOfCall converts a call in the language of pipeline files. It unwraps a guard and sql("...").
// opaque is as for treeOfScalar. In a < b < c, the operand b is used twice. The call "shared" marks
// such a second use.
func treeOfCall(c scalar.Call, opaque bool) Tree {
	t := node(Call, c.Fn)
	switch {
	case len(c.Args) == 0:
	case c.Fn == "shared": // the tree has this operand already, and a copy could double its size at each level
		return t
	case c.Fn == "weir.guarded":
		return treeOfScalar(c.Args[0], opaque)
	case c.Fn == "weir.sql":
		// The first argument is the SQL text.
		text, _ := c.Args[0].(scalar.Const)
		if e := expression.TypedSQL(text.Text); e != nil {
			return treeOfSQL(e)
		}
		t.Op = Unchecked
	}
	for _, arg := range c.Args {
		t.Args = append(t.Args, treeOfScalar(arg, opaque))
	}
	return t
}

var columnOps = map[scalar.Kind]Op{
	scalar.Field: Field, scalar.Object: Field, scalar.Attribute: Attribute, scalar.NamedKey: NamedKey,
	scalar.Variable: Variable,
}

// treeOfColumn converts a path. a.b becomes the Member b of the Field a. opaque is as for
// treeOfScalar.
func treeOfColumn(c scalar.Column, opaque bool) Tree {
	t := node(columnOps[c.Kind], c.Name())
	for i, step := range c.Path {
		if i > 0 {
			t = node(Member, step.Name, t)
		}
		if step.Optional {
			t = node(Access, "?", t)
		}
	}
	if opaque && c.ViaValue {
		t = node(Access, dag.WholeValue, t)
	}
	return t
}
