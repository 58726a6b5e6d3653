package expression

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"time"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/vm/runtime"

	"github.com/weirstream/weir/topology/internal/eval/intmath"
	"github.com/weirstream/weir/topology/row"
)

// Integers wrap around in Go and in the virtual machine of the library expr. A sum of money must
// not, so an overflow is a record error.

// constantsOverflow reports whether arithmetic on int literals overflows anywhere in source. The
// optimizer of expr would fold it to a wrapped value.
func constantsOverflow(source string) bool {
	tree, err := parser.Parse(source)
	return err == nil && ast.Find(tree.Node, func(n ast.Node) bool {
		_, err := constantInt(n)
		return errors.As(err, new(*intmath.OverflowError))
	}) != nil
}

var errNotConstant = errors.New("the expression is not made of int literals")

// constantInt computes arithmetic on int literals, and returns errNotConstant for any other node.
// It treats -x as 0 - x. An operand that overflows also gives errNotConstant, which hides nothing,
// because constantsOverflow tests each operand as a node of its own.
func constantInt(node ast.Node) (row.Value, error) {
	switch n := node.(type) {
	case *ast.IntegerNode:
		return row.OfInt(int64(n.Value)), nil
	case *ast.UnaryNode:
		return constantInt(&ast.BinaryNode{Operator: n.Operator, Left: &ast.IntegerNode{}, Right: n.Node})
	case *ast.BinaryNode:
		l, errLeft := constantInt(n.Left)
		r, errRight := constantInt(n.Right)
		if apply := arithmetic(n.Operator); errLeft == nil && errRight == nil && apply != nil {
			return apply(l, r)
		}
	}
	return row.Value{}, errNotConstant
}

// checkInts patches a syntax tree, so that each operation that may overflow calls a function that
// checks it.
type checkInts struct{}

// These are the names by which a patched expression calls the functions checked and sum below. With
// numericName it calls the function numeric in large.go, which runs checkRange.
const checkedName, sumName = "$checked", "$sum"

// Visit implements ast.Visitor.
func (checkInts) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.BinaryNode:
		if n.Operator == "+" || n.Operator == "-" || n.Operator == "*" {
			ast.Patch(node, call(checkedName, &ast.StringNode{Value: n.Operator}, n.Left, n.Right))
		}
	case *ast.UnaryNode:
		// Negation overflows only for the smallest int, which no literal can be.
		if n.Operator == "-" && !isNumberLiteral(n.Node) {
			ast.Patch(node, call(numericName, &ast.StringNode{Value: n.Operator}, n.Node))
		}
	case *ast.BuiltinNode:
		// int overflows for a large float, and abs for the smallest int; see checkRange.
		if (n.Name == "int" || n.Name == "abs") && len(n.Arguments) == 1 {
			ast.Patch(node, call(numericName, &ast.StringNode{Value: n.Name}, n.Arguments[0]))
		}
		if n.Name != "sum" {
			return
		}
		list := n.Arguments[0]
		// sum(list, f) becomes the checked sum of map(list, f).
		if len(n.Arguments) == 2 {
			list = &ast.BuiltinNode{Name: "map", Arguments: n.Arguments}
			list.SetLocation(n.Location())
		}
		ast.Patch(node, call(sumName, list))
	}
}

func isNumberLiteral(n ast.Node) bool {
	switch n.(type) {
	case *ast.IntegerNode, *ast.FloatNode:
		return true
	}
	return false
}

// checkRange returns an error if the operation name, which is abs, int or the unary -, would wrap
// around for x. It accepts all other operations.
func checkRange(name string, x any) error {
	n, isInt := asInt(x)
	f, isFloat := x.(float64)
	switch {
	case name == "-" && isInt:
		_, err := intmath.Subtract(0, n)
		return err
	case name == "abs" && isInt && n == math.MinInt64:
		return fmt.Errorf("the absolute value of %d is outside the range of an int (64 bits)", n)
	case name == "int" && isFloat && !(f >= math.MinInt64 && f < -math.MinInt64):
		return fmt.Errorf("%v is outside the range of an int (64 bits)", f)
	}
	return nil
}

// call returns the syntax node for a call of an internal function, such as $checked.
func call(function string, arguments ...ast.Node) *ast.CallNode {
	return &ast.CallNode{Callee: &ast.IdentifierNode{Value: function}, Arguments: arguments}
}

// sum adds the elements of a list.
func sum(params ...any) (total any, err error) {
	list := reflect.ValueOf(params[0])
	if list.Kind() != reflect.Slice {
		return nil, fmt.Errorf("sum expects a list, not %s", typeName(fmt.Sprintf("%T", params[0])))
	}
	total = 0
	for i := 0; i < list.Len() && err == nil; i++ {
		total, err = checked("+", total, list.Index(i).Interface())
	}
	return total, err
}

// checked applies the operator params[0], which is +, - or *, to the two other parameters. It
// detects integer overflow, handles decimals exactly, and otherwise behaves like expr.
func checked(params ...any) (any, error) {
	operator, l, r := params[0].(string), params[1], params[2]
	a, leftInt := asInt(l)
	b, rightInt := asInt(r)
	if leftInt && rightInt {
		n, err := applyToInts(operator, a, b)
		return int(n), err
	}
	if err := checkDurations(operator, l, r); err != nil {
		return nil, err
	}
	if isDecimal(l) || isDecimal(r) {
		return operateOnValues(operator, l, r)
	}
	// expr cannot calculate with a number that is kept as digits (see large.go), so it gets a float.
	l, r = rounded(l), rounded(r)
	switch operator {
	case "+":
		return runtime.Add(l, r), nil
	case "-":
		return runtime.Subtract(l, r), nil
	}
	return runtime.Multiply(l, r), nil
}

func applyToInts(operator string, a, b int64) (int64, error) {
	switch operator {
	case "+":
		return intmath.Add(a, b)
	case "-":
		return intmath.Subtract(a, b)
	}
	return intmath.Multiply(a, b)
}

// checkDurations returns an error if arithmetic on durations would wrap around. A duration is an int
// of nanoseconds.
func checkDurations(operator string, l, r any) error {
	a, isLeft := asNanoseconds(l)
	b, isRight := asNanoseconds(r)
	if !isLeft || !isRight {
		return nil
	}
	if _, err := applyToInts(operator, a, b); err != nil {
		return fmt.Errorf("%v %s %v is outside the range of a duration (292 years)", l, operator, r)
	}
	return nil
}

func asNanoseconds(x any) (int64, bool) {
	if d, ok := x.(time.Duration); ok {
		return int64(d), true
	}
	return asInt(x)
}

func asInt(x any) (int64, bool) {
	switch n := x.(type) {
	case int:
		return int64(n), true
	case int64:
		return n, true
	}
	return 0, false
}
