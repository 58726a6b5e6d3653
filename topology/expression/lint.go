package expression

import (
	"regexp"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"github.com/weirstream/weir/sql/syntax"
)

// Usage describes the parts of an expression that are valid but often not what the author meant.
type Usage struct {
	// Variables are the attributes of the record, such as topic, that the expression reads. The
	// attribute value is listed only if it is used whole, not as in value.NAME.
	Variables []string
	// Members are the names that the expression reads as value.NAME or value["NAME"].
	Members []string
	// Hyphenated are subtractions without spaces that look like one name, such as user-id.
	Hyphenated []string
	// Clock reports whether the expression calls now(), or reads the clock inside sql("...").
	Clock bool
	// Numeric reports whether the expression consists of numbers and arithmetic operators only.
	Numeric bool
	// Date is an unquoted date such as 2026-11-30, which is evaluated as a subtraction.
	// It is empty if the expression has none.
	Date string
}

// Lint analyzes the syntax of an expression. The result is empty if source does not parse.
func Lint(source string) Usage {
	tree, err := parser.Parse(source)
	if err != nil {
		return Usage{}
	}
	l := linter{source: []rune(source)}
	ast.Walk(&tree.Node, &l)
	l.usage.Numeric = isNumeric(tree.Node)
	for _, id := range l.variables {
		if !slices.Contains(l.usage.Variables, id.Value) {
			l.usage.Variables = append(l.usage.Variables, id.Value)
		}
	}
	return l.usage
}

// linter gathers the Usage of one expression.
type linter struct {
	source []rune
	usage  Usage
	// variables has each place where an attribute such as topic is read.
	variables []*ast.IdentifierNode
}

var (
	leadingDate       = regexp.MustCompile(`^(19|20)\d\d-(0\d|1[0-2])-[0-3]\d\b`)
	leadingHyphenated = regexp.MustCompile(`^\w+(-\w+)+`)
)

// textAt returns the start of the source text at a node, enough for a date or a name.
func (l *linter) textAt(n ast.Node) string {
	const enough = 128
	from := min(n.Location().From, len(l.source))
	return string(l.source[from:min(from+enough, len(l.source))])
}

// Visit implements ast.Visitor. The children of a node are visited before the node.
func (l *linter) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.IdentifierNode:
		if Attribute(n.Value) {
			l.variables = append(l.variables, n)
		}
		if name := leadingHyphenated.FindString(l.textAt(n)); name != "" {
			l.usage.Hyphenated = append(l.usage.Hyphenated, name)
		}
	case *ast.MemberNode:
		l.member(n)
	case *ast.BuiltinNode:
		l.usage.Clock = l.usage.Clock || n.Name == "now"
	case *ast.CallNode:
		for _, text := range sqlTexts(n) {
			e, err := syntax.ParseExpr(syntax.Source(text.Value))
			l.usage.Clock = l.usage.Clock || err == nil && e.ReadsClock()
		}
	case *ast.IntegerNode:
		if date := leadingDate.FindString(l.textAt(n)); date != "" {
			l.usage.Date = date
		}
	}
}

// member records value.NAME as a use of the member and not of the whole value.
func (l *linter) member(n *ast.MemberNode) {
	base, ok := n.Node.(*ast.IdentifierNode)
	if !ok || base.Value != "value" {
		return
	}
	l.variables = slices.DeleteFunc(l.variables, func(id *ast.IdentifierNode) bool { return id == base })
	if name, ok := n.Property.(*ast.StringNode); ok {
		l.usage.Members = append(l.usage.Members, name.Value)
	}
}

func isNumeric(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.IntegerNode, *ast.FloatNode:
		return true
	case *ast.UnaryNode:
		return isConstantArithmetic(n.Operator) && isNumeric(n.Node)
	case *ast.BinaryNode:
		return isConstantArithmetic(n.Operator) && isNumeric(n.Left) && isNumeric(n.Right)
	}
	return false
}

func isConstantArithmetic(operator string) bool { return strings.Trim(operator, "+-*/%^") == "" }
