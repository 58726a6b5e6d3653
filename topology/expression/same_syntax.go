package expression

import (
	"reflect"
	"slices"
	"sync"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/parser/lexer"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// An edit that only respells an expression, as from a && b to a and b, must not count as a change.
// This file compares texts by their syntax trees, without checking names or types.

// SameSyntax returns a function that reports whether a text parses to the same tree as source. It
// needs no scope, so it also compares formulas, which are expressions that may call aggregate
// functions, such as last(A.price) > 1.
func SameSyntax(source string) func(text string) bool {
	tree := sync.OnceValue(func() scalar.Node { return ParseFormula(source) })
	return func(text string) bool {
		return SameTokens(text, source) || tree() != nil && reflect.DeepEqual(ParseFormula(text), tree())
	}
}

// hasPipe reports whether source has the operator |.
func hasPipe(source string) bool {
	tokens, _ := lexer.Lex(file.NewSource(source)) // the parser rejects an invalid text later
	return slices.ContainsFunc(tokens, func(t lexer.Token) bool { return t.Is(lexer.Operator, "|") })
}

// ParseFormula returns the unchecked tree of a text that may call aggregate functions, with
// canonical texts in the calls of sql. It returns nil after a syntax error, or if the text has the
// operator |, with which texts of different meaning can have the same tree.
func ParseFormula(source string) scalar.Node {
	// max(prices) and prices | max() have one tree, but in a formula only the first is an aggregate.
	if hasPipe(source) {
		return nil
	}

	// The parser demands a predicate or a list from expr's own count and sum. With a $ before the
	// name, an aggregate call parses as that of an ordinary function.
	isAggregate := func(c CallSite) bool { return c.Commas == 0 && (c.Name == "count" || c.Name == "sum") }
	for _, call := range slices.Backward(FindCalls(source, isAggregate)) {
		source = source[:call.Start] + "$" + source[call.Start:]
	}

	tree, err := parser.Parse(source)
	if err != nil {
		return nil
	}
	ast.Walk(&tree.Node, canonicalSQL{})
	return NewScope(format.Shape{Format: format.JSON}).lower(source, tree.Node)
}

// canonicalSQL is a patch that replaces each SQL text in sql("...") and VARIABLE.sql("...") by its
// canonical spelling. It leaves a text unchanged if TypedSQL refuses it.
type canonicalSQL struct{}

// Visit implements ast.Visitor.
func (canonicalSQL) Visit(node *ast.Node) {
	call, ok := (*node).(*ast.CallNode)
	if !ok {
		return
	}
	if member, ok := call.Callee.(*ast.MemberNode); ok {
		if name, ok := member.Property.(*ast.StringNode); ok {
			call = &ast.CallNode{Callee: &ast.IdentifierNode{Value: name.Value}, Arguments: call.Arguments}
		}
	}

	for _, text := range sqlTexts(call) {
		if e := TypedSQL(text.Value); e != nil {
			text.Value = e.Text
		}
	}
}

// TypedSQL checks a SQL expression in which each field states its type. It returns nil for any other
// text.
func TypedSQL(text string) *expr.Expr {
	undeclared := func(string) (types.Type, error) { return types.Type{}, nil }
	e, _ := bind.Standalone(syntax.Source(text), undeclared)
	return e
}
