package expression

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/vm/runtime"

	"github.com/weirstream/weir/topology/row"
)

// Expressions that are not simple run in the virtual machine of the library expr, which calculates
// only with Go's ints and floats. Records can have three further kinds of number: ints of more than
// 64 bits (json.Number), floats with their source text (row.Literal) and decimals
// (row.DecimalNumber). For a record that has one, a second version of the program runs, called the
// careful one. This file makes that version. It converts such a number only where an operator or a
// function calculates with it. A number that the expression merely copies to its result keeps all
// its digits.

const (
	roundedName, floatsName, numericName = "$rounded", "$floats", "$numeric"
	sortKeyName, groupKeyName            = "$sortKey", "$groupKey"
	uniqName, inName                     = "$uniq", "$in"
	isListName, containerName            = "$isList", "$container"
)

// isExact reports whether x is one of the numbers that expr does not know.
func isExact(x any) bool {
	switch x.(type) {
	case json.Number, row.Literal, row.DecimalNumber:
		return true
	}
	return false
}

// isLiteral reports whether x is a float that has kept the text that it was read from. In this file,
// "literal" means such a float, and not a constant of the expression.
func isLiteral(x any) bool { _, ok := x.(row.Literal); return ok }
func isDecimal(x any) bool { _, ok := x.(row.DecimalNumber); return ok }

func isGoNumber(x any) bool {
	switch x.(type) {
	case int, int64, float64:
		return true
	}
	return isExact(x)
}

// contains reports whether match holds for a scalar in x, at any depth.
func contains(x any, match func(any) bool) bool {
	switch x := x.(type) {
	case []any:
		return slices.ContainsFunc(x, func(e any) bool { return contains(e, match) })
	case map[string]any:
		for _, e := range x {
			if contains(e, match) {
				return true
			}
		}
		return false
	}
	return match(x)
}

// convert returns a copy of x with f applied to every scalar.
func convert(x any, f func(any) any) any {
	switch x := x.(type) {
	case []any:
		list := make([]any, len(x))
		for i, e := range x {
			list[i] = convert(e, f)
		}
		return list
	case map[string]any:
		members := make(map[string]any, len(x))
		for name, e := range x {
			members[name] = convert(e, f)
		}
		return members
	}
	return f(x)
}

// floats returns x with floats in place of literals.
func floats(x any) any {
	if !contains(x, isLiteral) {
		return x
	}
	return convert(x, func(x any) any {
		if l, ok := x.(row.Literal); ok {
			return l.Float()
		}
		return x
	})
}

// rounded returns x with floats in place of all numbers that expr does not know.
func rounded(x any) any {
	if !contains(x, isExact) {
		return x
	}
	return convert(x, func(x any) any {
		if !isExact(x) {
			return x
		}
		v, _ := row.FromGo(x) // it was read as a number before
		return v.Float()
	})
}

func isList(x any) any { return reflect.ValueOf(x).Kind() == reflect.Slice }

// container returns x as the first argument of expr's function get. A literal or a decimal is a Go
// struct, whose fields get would look up, so it becomes a float.
func container(x any) any {
	if isLiteral(x) || isDecimal(x) {
		return rounded(x)
	}
	return x
}

// unary adapts a conversion to the machine.
func unary(f func(any) any) func(params ...any) (any, error) {
	return func(params ...any) (any, error) { return f(params[0]), nil }
}

// convertNumbers turns a program into the careful one.
type convertNumbers struct {
	// sortBy names the function that makes sort keys.
	sortBy string
}

// Visit implements ast.Visitor.
func (c convertNumbers) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.BinaryNode:
		convertOperands(node, n)
	case *ast.UnaryNode:
		if isArithmetic(n.Operator) {
			ast.Patch(node, call(numericName, &ast.StringNode{Value: n.Operator}, n.Node))
		}
	case *ast.MemberNode:
		wrap(floatsName, &n.Property)
	case *ast.SliceNode:
		wrap(floatsName, &n.From, &n.To)
	case *ast.CallNode:
		switch name, _ := callee(n); name {
		case "": // a method
			wrapInFloats(n.Arguments)
		case sliceName: // x[from:to], whose bounds follow x
			wrapInFloats(n.Arguments[1:])
		}
	case *ast.BuiltinNode:
		// convertArguments needs an argument. A call without one can get here, because expr does not
		// check calls that stand in the arguments of an unknown method.
		if len(n.Arguments) > 0 {
			c.convertArguments(node, n)
		}
	}
}

// convertOperands rewrites a binary operator so that it takes the numbers that expr does not know.
// The map plainly lists the comparisons, / and %. The operators +, - and * are left out, because the
// patch checkInts has replaced them already.
func convertOperands(node *ast.Node, n *ast.BinaryNode) {
	switch {
	case plainly[n.Operator] != nil:
		ast.Patch(node, call(operateName, &ast.StringNode{Value: n.Operator}, n.Left, n.Right))
	case n.Operator == "**" || n.Operator == "^":
		ast.Patch(node, call(numericName, &ast.StringNode{Value: "**"}, n.Left, n.Right))
	case n.Operator == "in":
		ast.Patch(node, call(inName, n.Left, n.Right))
	case n.Operator == "..":
		wrap(floatsName, &n.Left, &n.Right)
	}
}

// convertArguments rewrites a call of one of expr's functions that calculates with numbers,
// compares them, or takes a count or an index. Other functions get their arguments unchanged.
func (c convertNumbers) convertArguments(node *ast.Node, n *ast.BuiltinNode) {
	switch n.Name {
	case "abs", "ceil", "floor", "round", "float", "int", "type", "max", "min", "mean", "median":
		ast.Patch(node, call(numericName, append([]ast.Node{&ast.StringNode{Value: n.Name}}, n.Arguments...)...))
	case "uniq":
		ast.Patch(node, call(uniqName, n.Arguments...))
	case "groupBy", "sortBy":
		if by, ok := n.Arguments[1].(*ast.PredicateNode); ok {
			wrap(map[string]string{"groupBy": groupKeyName, "sortBy": c.sortBy}[n.Name], &by.Node)
		}
	case "sort":
		list, by := n.Arguments[0], &ast.PredicateNode{Node: call(c.sortBy, &ast.PointerNode{})}
		ast.Patch(node, &ast.ConditionalNode{ // unlike sortBy, sort gives null for anything but a list
			Cond: call(isListName, list), Exp2: &ast.NilNode{},
			Exp1: &ast.BuiltinNode{Name: "sortBy", Arguments: append([]ast.Node{list, by}, n.Arguments[1:]...)},
		})
	case "get":
		wrap(containerName, &n.Arguments[0])
		wrapInFloats(n.Arguments[1:])
	case "take", "repeat", "replace", "split", "splitAfter": // these take a count
		wrapInFloats(n.Arguments[1:])
	}
}

// wrap passes nodes through a function, except for absent nodes and constants.
func wrap(function string, nodes ...*ast.Node) {
	for _, node := range nodes {
		switch (*node).(type) {
		case nil, *ast.StringNode, *ast.IntegerNode:
		default:
			ast.Patch(node, call(function, *node))
		}
	}
}

func wrapInFloats(nodes []ast.Node) {
	for i := range nodes {
		wrap(floatsName, &nodes[i])
	}
}

// numeric calls the numeric function or operator that its first parameter names, with the other
// parameters as arguments. It calculates with decimals if an argument is one. It also does so for
// int() of a literal, whose digits may not fit a float, unless the literal is between -1 and 1,
// where the result is 0 anyway. Otherwise it calls expr's implementation.
func numeric(params ...any) (any, error) {
	name, arguments := params[0].(string), params[1:]
	if err := checkRange(name, arguments[0]); err != nil {
		return nil, err
	}
	switch {
	case name == "type" && isDecimal(arguments[0]):
		return row.Decimal.String(), nil
	case name == "int" && isLiteral(arguments[0]) && math.Abs(arguments[0].(row.Literal).Float()) >= 1,
		name != "type" && contains(arguments, isDecimal):
		v, err := decimalFunction(name, arguments)
		return v.Go(), err
	case name == "type" || name == "int":
		return callBuiltin(name, floats(arguments[0]))
	}
	arguments = rounded(arguments).([]any)
	switch name {
	case "-":
		return runtime.Negate(arguments[0]), nil
	case "+":
		return arguments[0], nil
	case "**":
		return runtime.Exponent(arguments[0], arguments[1]), nil
	}
	return callBuiltin(name, arguments...)
}

func callBuiltin(name string, arguments ...any) (any, error) {
	f := builtin.Builtins[builtin.Index[name]]
	if f.Fast != nil {
		return f.Fast(arguments[0]), nil
	}
	return f.Func(arguments...)
}

// groupKey returns the value that all spellings of a literal or a decimal share. 1.5 and 1.50 thus
// fall into one group of groupBy. A literal that loses no digits as a float becomes that float, so
// that it also equals a calculated value. Any other is read again from its canonical text.
func groupKey(x any) any {
	if !isLiteral(x) && !isDecimal(x) {
		return x
	}
	v, _ := row.FromGo(x) // it was read as a number before
	if v.HasLiteral() && !v.Inexact() {
		return v.Float()
	}
	text, _ := v.AppendCanonical(nil) // a number with a text cannot fail
	if v.Kind() == row.IsDecimal {
		v, _ = row.OfText(text).As(row.Decimal) // the value is the same, so it is in range
	} else {
		v, _ = row.FromJSON(text)
	}
	return v.Exact()
}

// uniq removes the elements of a list that equal an earlier one in canonical form.
func uniq(params ...any) (any, error) {
	list, ok := params[0].([]any)
	// expr's own uniq is enough unless the list has numbers with several spellings, such as 1.5 and
	// 1.50.
	if !ok || !contains(list, isLiteral) && !contains(list, isDecimal) {
		return callBuiltin("uniq", params...)
	}
	seen, kept := map[string]bool{}, []any{}
	for _, x := range list {
		v, err := row.FromGo(x)
		var key []byte
		if err == nil {
			key, err = v.AppendCanonical(nil)
		}
		if err != nil {
			return nil, fmt.Errorf("uniq: %w", err)
		}
		if !seen[string(key)] {
			seen[string(key)], kept = true, append(kept, x)
		}
	}
	return kept, nil
}

// in computes `params[0] in params[1]`. The right side may also be a result of groupBy, whose keys
// have passed through groupKey.
func in(params ...any) (any, error) {
	if _, list := params[1].([]any); list && contains(params, isDecimal) {
		return among(params...)
	}
	if _, groups := params[1].(map[any][]any); groups {
		return runtime.In(groupKey(params[0]), params[1]), nil
	}
	return runtime.In(floats(params[0]), floats(params[1])), nil
}
