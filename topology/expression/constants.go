package expression

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/row"
)

// In total > int("1,000"), the constant would fail for each record. This file refuses such an
// expression, by the rules that sqleval/constants.go states for SQL. Compile itself must accept it,
// because it also compiles the expressions of stored plans.

// CompileChecked is Compile, and also refuses a constant that cannot be converted. variables are
// those whose values are in source.
func (s *Scope) CompileChecked(source string, variables envref.Variables) (*Program, error) {
	p, err := s.Compile(source)
	// A failed compilation may quote the value of a variable, so an error that names it is preferred.
	if err != nil && len(variables) == 0 {
		return nil, err
	}
	if invalid := s.checkConstants(source, p, variables); invalid != nil {
		return nil, invalid
	}
	return p, err
}

// NeverTrue reports whether constants alone make the condition p false.
func (p *Program) NeverTrue() bool {
	if p.checked != nil {
		return sqleval.NeverTrue(p.checked)
	}
	tree, err := parser.Parse(p.source)
	return err == nil && isAlways(tree.Node, false)
}

// checkConstants returns the error for an invalid constant in source. p is its program, or nil.
func (s *Scope) checkConstants(source string, p *Program, variables envref.Variables) *CompileError {
	if p != nil && p.checked != nil && p.unguarded == nil {
		return checkSQLConstants(variables, p.checked, nil)
	}
	tree, err := parser.Parse(source)
	if err != nil {
		return nil //nolint:nilerr // the compilation reports it
	}

	var checked []*expr.Expr
	for _, text := range sqlTexts(tree.Node) {
		e, invalid := s.checkSQL(text)
		if invalid != nil {
			return nil //nolint:nilerr // the compilation reports it
		}
		checked = append(checked, e)
	}
	if checked != nil {
		return checkSQLConstants(variables, checked[0], checked[1:])
	}

	c := constantCheck{variables: variables, inBranch: map[ast.Node]bool{}, skipped: map[ast.Node]bool{}}
	eachNode(tree.Node, c.markBranches)
	eachNode(tree.Node, c.check)
	if c.message == "" {
		return nil
	}
	line, column := syntax.Source(source).Position(syntax.Pos(len(string([]rune(source)[:c.at]))))
	return &CompileError{Line: line, Column: column, Message: c.message}
}

func checkSQLConstants(variables envref.Variables, e *expr.Expr, guards []*expr.Expr) *CompileError {
	if err := sqleval.CheckConstants(e, variables); err != nil && !slices.ContainsFunc(guards, sqleval.NeverTrue) {
		return &CompileError{Line: 1, Column: 1, Message: err.Message}
	}
	return nil
}

// constantCheck checks the constants of one syntax tree.
type constantCheck struct {
	variables envref.Variables
	// inBranch has the nodes that only some records reach, and skipped those that none does.
	inBranch, skipped map[ast.Node]bool
	// message describes the first invalid constant, which begins at the character at.
	message string
	at      int
}

// eachNode visits the nodes of a tree, each after its children.
func eachNode(root ast.Node, visit func(ast.Node)) {
	ast.Find(root, func(n ast.Node) bool {
		visit(n)
		return false
	})
}

// markBranches notes the children that n computes only on demand.
func (c *constantCheck) markBranches(n ast.Node) {
	mark := func(branch ast.Node, isSkipped, isChosen bool) {
		eachNode(branch, func(part ast.Node) {
			c.skipped[part], c.inBranch[part] = c.skipped[part] || isSkipped, c.inBranch[part] || !isChosen
		})
	}
	switch n := n.(type) {
	case *ast.ConditionalNode:
		mark(n.Exp1, isAlways(n.Cond, false), isAlways(n.Cond, true))
		mark(n.Exp2, isAlways(n.Cond, true), isAlways(n.Cond, false))
	case *ast.PredicateNode:
		mark(n.Node, false, false)
	case *ast.BinaryNode:
		switch n.Operator {
		case "&&", "and":
			mark(n.Right, isAlways(n.Left, false), true)
		case "||", "or":
			mark(n.Right, isAlways(n.Left, true), isAlways(n.Left, false))
		case "??":
			mark(n.Right, !valueOfConstant(n.Left).IsNull(), false)
		}
	case *ast.CallNode:
		if name, arguments := callee(n); name == guardedName && len(arguments) > 1 {
			mark(arguments[0], slices.ContainsFunc(arguments[1:], func(g ast.Node) bool { return isAlways(g, false) }), true)
		}
	}
}

// check examines a call, or the operator matches.
func (c *constantCheck) check(n ast.Node) {
	name, arguments := callee(n)
	operator, isOperator := n.(*ast.BinaryNode)
	switch {
	case c.message != "", c.skipped[n]:
	case isOperator && operator.Operator == "matches":
		if pattern := valueOfConstant(operator.Right); pattern.Kind() == row.IsString {
			_, err := regexp.Compile(string(pattern.Text()))
			c.refuse(operator.Right, "matches", err)
		}
	case name != "":
		c.checkArguments(name, arguments)
		if isConstant(n) {
			// The list keeps a result such as a duration from being converted to a value.
			_, err := evalConstant("len([" + n.String() + "])")
			c.refuse(n, name, err)
		}
	}
}

// checkArguments gives a function of package function each constant string in turn, as it would get
// a literal.
func (c *constantCheck) checkArguments(name string, arguments []ast.Node) {
	f := function.Find(name)
	if f == nil {
		return
	}
	if _, err := f.Bind(make([]function.Operand, len(arguments))); err != nil {
		return // the call has a secret, or Compile reports it
	}
	for i, argument := range arguments {
		if v := valueOfConstant(argument); v.Kind() == row.IsString {
			operands := make([]function.Operand, len(arguments))
			operands[i].Constant = v
			_, err := f.Bind(operands)
			c.refuse(argument, name, err)
		}
	}
}

// refuse notes that the constant n is not valid for the named function, unless cause is nil. The
// message for a variable leaves cause out, because that may quote the value.
func (c *constantCheck) refuse(n ast.Node, name string, cause error) {
	if cause == nil || c.message != "" {
		return
	}

	var names []string
	eachNode(n, func(part ast.Node) {
		if text, ok := part.(*ast.StringNode); ok {
			names = append(names, c.variables.Behind(text.Value)...)
		}
	})
	slices.Sort(names)
	c.at = n.Location().From
	if len(names) > 0 {
		c.message = fmt.Sprintf("the value of the environment variable %s is not valid for %s; correct it",
			strings.Join(slices.Compact(names), " or "), name)
	} else if !c.inBranch[n] {
		c.message = "a constant is not valid: " + cause.Error()
	}
}

// isConstant reports whether n reads no name, no element of a list, no secret and no clock.
func isConstant(n ast.Node) bool {
	names := 0
	eachNode(n, func(part ast.Node) {
		switch part.(type) {
		case *ast.IdentifierNode, *ast.PointerNode:
			names++
		case *ast.CallNode:
			if name, _ := callee(part); name != "" && !isSecret(name) {
				names-- // the name of the function
			}
		case *ast.BuiltinNode:
			if name, _ := callee(part); name == "now" {
				names++
			}
		}
	})
	return names == 0
}

// isAlways reports whether constants give the condition n the same result for all records.
func isAlways(n ast.Node, result bool) bool {
	deciding := []string{"&&", "and"}
	if result {
		deciding = []string{"||", "or"}
	}
	if operator, ok := n.(*ast.BinaryNode); ok && slices.Contains(deciding, operator.Operator) {
		return isAlways(operator.Left, result) || isAlways(operator.Right, result)
	}
	return valueOfConstant(n) == row.OfBool(result)
}

// valueOfConstant returns the value of n. It returns null if n is no constant, or fails.
func valueOfConstant(n ast.Node) row.Value {
	if text, ok := n.(*ast.StringNode); ok {
		return row.OfString(text.Value)
	}
	if isConstant(n) {
		if v, err := evalConstant(n.String()); err == nil {
			return v
		}
	}
	return row.Value{}
}

// evalConstant computes a constant. It returns null without an error if source does not compile,
// which the compilation of the whole expression reports.
func evalConstant(source string) (v row.Value, err error) {
	s := NewScope(format.Shape{Format: format.JSON})
	if p, _ := s.Compile(source); p != nil {
		f := s.Frame(nil)
		f.Load(&record.Record{Value: []byte("{}")})
		v, err = p.general(f)
	}
	return v, err
}
