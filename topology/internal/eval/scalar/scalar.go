// Package scalar is the tree of a checked expression, without the syntax that it was written in. It
// tells the rest of the compiler which columns an expression reads, and whether two expressions
// compute the same. Package expression builds the tree; see docs/internals/compiler.md.
//
// Pipeline files write expressions in the language of the library expr. Weir evaluates the simple
// ones itself, and leaves the others to that library's virtual machine, called expr's machine.
package scalar

import "github.com/weirstream/weir/topology/row"

// Expr is a checked expression.
type Expr struct {
	Root Node
	// Type is the type of a column that stores the results. It may be less precise than the values
	// are: value.total is of type any even if the field total is declared as an int.
	Type row.Type
}

// Node is a [Column], a [Const], a [Call] or an [Opaque].
type Node interface {
	appendColumns(list []Column) []Column
	// appendText appends the canonical text. opaque is true below an Opaque.
	appendText(text []byte, opaque bool) []byte
}

// Column reads a part of the record.
type Column struct {
	Kind Kind
	// Path has the name of the column, and then the names of the members below it.
	Path []Step
	// Type is the declared type of the column that Path[0] names.
	Type row.Type
	// ViaValue is true for a Field that is written as value.NAME.
	ViaValue bool
}

// Kind tells what the name of a [Column] refers to.
type Kind string

// The kinds of columns.
const (
	// Field is a column of a row or a member of a JSON value.
	Field Kind = "field"
	// Object is a field whose members have known types, such as a side of a join.
	Object Kind = "object"
	// Attribute is a name that every record has, such as key, timestamp or the whole value.
	Attribute Kind = "attribute"
	// NamedKey is the record's key under the name of the field that it was set from.
	NamedKey Kind = "key"
	// Variable is a name that let declares. It counts as a column, because expr's machine also loads
	// a JSON member with that name.
	Variable Kind = "variable"
)

// Step is one name of a path.
type Step struct {
	Name string
	// Optional is true if the name follows the operator ?. and not a plain dot.
	Optional bool
}

// Const is a literal.
type Const struct {
	Type row.Type
	// Text is the value. A float has the digits of its literal, because 1.5 and 1.50 are different
	// decimals.
	Text string
}

// Call applies an operator, a function or another construct of the language to its arguments.
//
// Fn is an operator such as "+", a built-in function of expr such as "expr.len", or a function of
// Weir such as "weir.decimal". Other constructs have names of their own. "member" is a[b] or a.b,
// and "member?" is a?.b. "chain" wraps a series of accesses that has a ?. in it. "shared" wraps the
// second use of a node that the parser uses twice, such as b in a < b < c. "if" has a condition and
// its two results.
type Call struct {
	Fn   string
	Args []Node
}

// Opaque is an expression that expr's machine runs. The machine has rules of its own: for example,
// value.total ignores the declared type of total and fails for a tombstone. Syntax therefore serves
// only to list and compare, and must not be rewritten or evaluated.
type Opaque struct {
	Syntax Node
}

// Columns returns each use of a column, in the order of the source text.
func (e Expr) Columns() []Column { return e.Root.appendColumns(nil) }

// Name returns the first name of the path.
func (c Column) Name() string { return c.Path[0].Name }

func (c Column) appendColumns(list []Column) []Column { return append(list, c) }

func (Const) appendColumns(list []Column) []Column { return list }

func (o Opaque) appendColumns(list []Column) []Column { return o.Syntax.appendColumns(list) }

func (c Call) appendColumns(list []Column) []Column {
	for _, arg := range c.Args {
		list = arg.appendColumns(list)
	}
	return list
}
