package expression

import (
	"github.com/expr-lang/expr/parser"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// Parse returns the tree of the expression source, or nil after a syntax error. It assumes that the
// records are JSON without declared fields, and checks neither names nor types.
func Parse(source string) scalar.Node {
	tree, err := parser.Parse(source)
	if err != nil {
		return nil
	}
	return NewScope(format.Shape{Format: format.JSON}).lower(source, tree.Node)
}

// SQLText returns the text inside sql("..."), and reports whether source has that form without guards.
func SQLText(source string) (text string, isSQL bool) {
	tree, err := parser.Parse(source)
	if err != nil || sqlText(tree.Node) == nil {
		return "", false
	}
	return sqlText(tree.Node).Value, true
}

// CallsSQL reports whether source calls sql anywhere, as sum(sql("n")) does. It is exported only
// for Weir's package config.
func CallsSQL(source string) bool {
	return FindCalls(source, func(c CallSite) bool { return c.Name == "sql" }) != nil
}
