package expression

import (
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// Comparison describes a part of an expression that compares a field with a string constant or with
// another field, such as day >= "2026-01-01". Scope.CompareAsTimes uses it to select the comparisons
// that treat their operands as times.
type Comparison struct {
	// Path and OtherPath are names with dots between them. Either OtherPath or Constant is empty.
	Path, OtherPath, Constant string
}

// Comparisons returns the comparisons in an expression. It returns nil if source does not parse.
func Comparisons(source string) (list []Comparison) {
	tree, err := parser.Parse(source)
	if err != nil {
		return nil
	}
	ast.Find(tree.Node, func(node ast.Node) bool {
		if c := comparisonOf(node); c.Path != "" {
			list = append(list, c)
		}
		return false
	})
	return list
}

// comparisonOf returns the zero value for a node that is no Comparison.
func comparisonOf(node ast.Node) Comparison {
	n, ok := node.(*ast.BinaryNode)
	if !ok || !slices.Contains(comparisonOperators, n.Operator) {
		return Comparison{}
	}
	field, other := n.Left, n.Right
	if dottedPath(field) == "" {
		field, other = other, field
	}
	c := Comparison{Path: dottedPath(field), OtherPath: dottedPath(other)}
	if text, ok := other.(*ast.StringNode); ok {
		c.Constant = text.Value
	}
	if c.Path == "" || c.OtherPath+c.Constant == "" {
		return Comparison{}
	}
	return c
}

// dottedPath returns the path of a name or of its members, and "" for any other node.
func dottedPath(node ast.Node) string {
	switch n := node.(type) {
	case *ast.IdentifierNode:
		return n.Value
	case *ast.ChainNode:
		return dottedPath(n.Node)
	case *ast.MemberNode:
		if name, ok := n.Property.(*ast.StringNode); ok && dottedPath(n.Node) != "" {
			return dottedPath(n.Node) + "." + name.Value
		}
	}
	return ""
}
