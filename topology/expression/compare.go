package expression

import (
	"math"
	"reflect"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"

	"github.com/weirstream/weir/topology/row"
)

// These functions work around three problems in the comparisons of expr. It infers int for min(1, x),
// and compares the result as an int whatever its value. For x in ["a", "b"], it looks up a missing x
// as "". It also fails there if x is a number, although the result should be false.

// These are the names under which the machine calls operate, among and within.
const operateName, amongName, withinName = "$operate", "$among", "$within"

// compareAll rewrites comparisons for expr's VM. Every == and != becomes a call of operate, because
// a value may differ from its inferred type. The operator in becomes a call of among for a list
// literal, and of within for a range.
type compareAll struct{}

// Visit implements ast.Visitor.
func (compareAll) Visit(node *ast.Node) {
	n, ok := (*node).(*ast.BinaryNode)
	if !ok {
		return
	}
	switch n.Operator {
	case "==", "!=":
		ast.Patch(node, call(operateName, &ast.StringNode{Value: n.Operator}, n.Left, n.Right))
	case "in":
		if list, ok := n.Right.(*ast.ArrayNode); ok {
			ast.Patch(node, call(amongName, n.Left, constants(list)))
		}
		if span, ok := n.Right.(*ast.BinaryNode); ok && span.Operator == ".." {
			ast.Patch(node, call(withinName, n.Left, span.Left, span.Right))
		}
	}
}

// within computes `x in from..to` from the parameters x, from and to. expr's virtual machine would
// make a list of all ints in the range.
func within(params ...any) (any, error) {
	var of [3]row.Value
	for i, x := range params {
		var err error
		if of[i], err = row.FromGo(x); err != nil {
			return nil, err
		}
	}
	v, err := isWithin(of[0], of[1], of[2])
	return v.Go(), err
}

// isWithin reports whether v is one of the ints from least to most, both included. A float or a
// decimal without a fraction counts as an int. It is an error if least or most is not such an int.
func isWithin(v, least, most row.Value) (row.Value, error) {
	whole := func(v row.Value) bool {
		if v.Kind() == row.IsDecimal {
			_, err := v.As(row.Int)
			return err == nil
		}
		return v.Kind() == row.IsInt || v.Kind() == row.IsFloat && v.Float() == math.Trunc(v.Float())
	}
	if !whole(least) || !whole(most) {
		return row.Value{}, noResult("..", least, most)
	}
	return row.OfBool(whole(v) && v.Order(least) >= 0 && v.Order(most) <= 0), nil
}

// constants converts a list of string literals to a set, and returns any other list unchanged.
func constants(list *ast.ArrayNode) ast.Node {
	texts := make(map[string]bool, len(list.Nodes))
	for _, n := range list.Nodes {
		text, ok := n.(*ast.StringNode)
		if !ok {
			return list
		}
		texts[text.Value] = true
	}
	return &ast.ConstantNode{Value: texts}
}

// among reports whether params[0] is an element of params[1], which is a list or a set of strings.
func among(params ...any) (any, error) {
	if texts, ok := params[1].(map[string]bool); ok {
		text, ok := params[0].(string)
		return ok && texts[text], nil
	}
	list := reflect.ValueOf(params[1])
	for i := range list.Len() {
		if same, err := operate("==", params[0], list.Index(i).Interface()); err != nil || same == true {
			return same, err
		}
	}
	return false, nil
}

// plainly holds expr's own implementations of the comparisons, / and %. The operators +, - and * go
// through the function checked in overflow.go instead.
var plainly = map[string]func(l, r any) any{
	"==": func(l, r any) any { return runtime.Equal(l, r) },
	"!=": func(l, r any) any { return !runtime.Equal(l, r) },
	"<":  func(l, r any) any { return runtime.Less(l, r) },
	"<=": func(l, r any) any { return runtime.LessOrEqual(l, r) },
	">":  func(l, r any) any { return runtime.More(l, r) },
	">=": func(l, r any) any { return runtime.MoreOrEqual(l, r) },
	"/":  func(l, r any) any { return runtime.Divide(l, r) },
	"%":  func(l, r any) any { return runtime.Modulo(l, r) },
}

// operate applies the operator named by params[0] to the two other parameters. If they involve
// numbers that expr does not know, such as decimals (large.go), Weir's definition of the operator
// applies (operators.go). Otherwise expr's does.
func operate(params ...any) (any, error) {
	operator, l, r := params[0].(string), params[1], params[2]
	if l == nil || r == nil { // the result is the same even if the other operand contains decimals
		return plainly[operator](l, r), nil
	}
	if isExact(l) || isExact(r) || contains(l, isDecimal) || contains(r, isDecimal) {
		return operateOnValues(operator, l, r)
	}
	// expr does not know the type row.Literal, so floats converts such values to float64.
	return plainly[operator](floats(l), floats(r)), nil
}

// operateOnValues applies Weir's definition of an operator (operators.go) to two values of the
// machine.
func operateOnValues(operator string, l, r any) (any, error) {
	x, err := row.FromGo(l)
	if err != nil {
		return nil, err
	}
	y, err := row.FromGo(r)
	if err != nil {
		return nil, err
	}
	v, err := operation(operator)(x, y)
	return v.Go(), err
}
