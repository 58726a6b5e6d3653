package expression

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"reflect"

	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/intmath"
	"github.com/weirstream/weir/topology/row"
)

// compiler turns a checked expression into closures. Every method returns nil for what only expr's machine can run.
type compiler struct {
	scope   *Scope
	library library
	// legacy selects the legacy rules; see Program.Legacy.
	legacy bool
}

func (c *compiler) compile(n ast.Node) evaluator {
	switch n := n.(type) {
	case *ast.NilNode:
		return constant(row.Value{})
	case *ast.BoolNode:
		return constant(row.OfBool(n.Value))
	case *ast.IntegerNode:
		return constant(row.OfInt(int64(n.Value)))
	case *ast.FloatNode:
		return constant(row.OfFloat(n.Value))
	case *ast.StringNode:
		return constant(row.OfString(n.Value))
	case *ast.IdentifierNode:
		if n.Value == "headers" {
			return nil
		}
		return c.read(c.scope.name(n.Value))
	case *ast.MemberNode:
		return c.read(c.member(n))
	case *ast.ChainNode:
		if c.scope.hasObjects() { // every member access of the chain is optional
			return c.compile(n.Node)
		}
	case *ast.ConstantNode:
		return decimalConstant(n)
	case *ast.CallNode:
		return c.function(n)
	case *ast.UnaryNode:
		return c.unary(n)
	case *ast.BinaryNode:
		return c.binary(n)
	case *ast.ConditionalNode:
		return c.conditional(n)
	case *ast.BuiltinNode:
		return c.text(n)
	}
	return nil
}

func constant(v row.Value) evaluator {
	return func(*Frame) (row.Value, error) { return v, nil }
}

func decimalConstant(n *ast.ConstantNode) evaluator {
	if d, ok := n.Value.(row.DecimalNumber); ok {
		return constant(row.OfDecimal([]byte(d.String())))
	}
	return nil
}

// read applies the rules to e, which reads from the record. The legacy rules round floats.
func (c *compiler) read(e evaluator) evaluator {
	if e == nil || !c.legacy {
		return e
	}
	return func(f *Frame) (row.Value, error) {
		v, err := e(f)
		if err != nil {
			return v, err
		}
		return v.Rounded()
	}
}

// function calls one of valueFunctions or of the library.
func (c *compiler) function(n *ast.CallNode) evaluator {
	name, arguments := callee(n)
	if bound := c.library[name]; bound != nil {
		return c.libraryCall(bound, arguments)
	}
	apply := valueFunctions[name]
	if apply == nil {
		return nil
	}
	if literal, ok := arguments[0].(*ast.ConstantNode); ok && name == decimalName {
		return decimalConstant(literal)
	}
	first, second := c.compile(arguments[0]), constant(row.Value{})
	if len(arguments) > 1 {
		second = c.compile(arguments[1])
	}
	if first == nil || second == nil {
		return nil
	}
	return both(first, second, apply)
}

// member reads value.NAME, which reaches fields whose name an attribute hides.
func (c *compiler) member(n *ast.MemberNode) evaluator {
	name, named := n.Property.(*ast.StringNode)
	if !named {
		return nil
	}
	if of, ok := n.Node.(*ast.IdentifierNode); !ok || of.Value != "value" {
		return c.nested(n, name.Value)
	}
	switch f := c.scope.shape.Format; {
	case f == format.JSON && !n.Optional, f == format.Row && c.scope.shape.Fields.Index(name.Value) >= 0:
		return c.scope.field(name.Value)
	}
	return nil
}

// nested reads a member of an object within the record. The machine would have all of the object
// decoded, and large ints rounded.
func (c *compiler) nested(n *ast.MemberNode, name string) evaluator {
	object := c.compile(n.Node)
	if object == nil || n.Optional && !c.scope.hasObjects() {
		return nil
	}
	names := []string{name}
	return func(f *Frame) (row.Value, error) {
		v, err := object(f)
		if err != nil || n.Optional && v.IsNull() {
			return v, err
		}
		if v.Kind() != row.IsJSON || v.Text()[0] != '{' {
			return row.Value{}, fmt.Errorf("a value of type %s has no field %s", v.Kind(), name)
		}
		var found [1][]byte
		if err := lazyjson.Fields(v.Text(), names, found[:]); err != nil {
			return row.Value{}, err
		}
		return row.FromJSON(found[0])
	}
}

// text is string(x).
func (c *compiler) text(n *ast.BuiltinNode) evaluator {
	if n.Name != "string" || len(n.Arguments) != 1 {
		return nil
	}
	of := c.compile(n.Arguments[0])
	if of == nil {
		return nil
	}
	return func(f *Frame) (row.Value, error) {
		v, err := of(f)
		if v.Kind() == row.IsString || !c.legacy {
			return valueText(v), err
		}
		return row.OfString(fmt.Sprint(v.Go())), err
	}
}

func (c *compiler) unary(n *ast.UnaryNode) evaluator {
	operand := c.compile(n.Node)
	if operand == nil {
		return nil
	}
	switch n.Operator {
	case "not", "!":
		return func(f *Frame) (row.Value, error) {
			b, err := truth(operand, f)
			return row.OfBool(!b), err
		}
	case "-":
		return func(f *Frame) (row.Value, error) {
			v, err := operand(f)
			if err != nil {
				return v, err
			}
			return negate(v)
		}
	}
	return nil
}

func negate(v row.Value) (row.Value, error) {
	switch v.Kind() {
	case row.IsInt:
		n, err := intmath.Subtract(0, v.Int())
		return row.OfInt(n), err
	case row.IsFloat, row.IsLargeInt:
		return row.OfFloat(-v.Float()), nil
	case row.IsDecimal:
		return decimalUnary("-", v)
	}
	return row.Value{}, fmt.Errorf("a value of type %s cannot be negated", v.Kind())
}

func (c *compiler) conditional(n *ast.ConditionalNode) evaluator {
	cond, yes, no := c.compile(n.Cond), c.compile(n.Exp1), c.compile(n.Exp2)
	if cond == nil || yes == nil || no == nil {
		return nil
	}
	return func(f *Frame) (row.Value, error) {
		b, err := truth(cond, f)
		if err != nil {
			return row.Value{}, err
		}
		if b {
			return yes(f)
		}
		return no(f)
	}
}

// within is `x in from..to`, for which the machine would make a list of all ints between.
func (c *compiler) within(n *ast.BinaryNode) evaluator {
	span, ok := n.Right.(*ast.BinaryNode)
	if n.Operator != "in" || !ok || span.Operator != ".." {
		return nil
	}
	x, from, to := c.compile(n.Left), c.compile(span.Left), c.compile(span.Right)
	if x == nil || from == nil || to == nil {
		return nil
	}
	return func(f *Frame) (row.Value, error) {
		v, err := x(f)
		least, err1 := from(f)
		most, err2 := to(f)
		if err != nil || err1 != nil || err2 != nil {
			return row.Value{}, errors.Join(err, err1, err2)
		}
		return isWithin(v, least, most)
	}
}

func (c *compiler) binary(n *ast.BinaryNode) evaluator {
	if e := c.within(n); e != nil {
		return e
	}
	left, right := c.compile(n.Left), c.compile(n.Right)
	if left == nil || right == nil {
		return nil
	}
	switch n.Operator {
	case "and", "&&":
		return logic(left, right, false)
	case "or", "||":
		return logic(left, right, true)
	case "??":
		return otherwise(left, right)
	}
	apply := operation(n.Operator)
	if apply == nil {
		return nil
	}
	return both(left, right, apply)
}

// both applies a function to the results of two evaluators.
func both(left, right evaluator, apply func(l, r row.Value) (row.Value, error)) evaluator {
	return func(f *Frame) (row.Value, error) {
		l, err := left(f)
		if err != nil {
			return l, err
		}
		r, err := right(f)
		if err != nil {
			return r, err
		}
		return apply(l, r)
	}
}

// logic returns a short-circuit "or" if decided is true, and "and" otherwise. A left operand equal
// to decided determines the result.
func logic(left, right evaluator, decided bool) evaluator {
	return func(f *Frame) (row.Value, error) {
		b, err := truth(left, f)
		if err == nil && b != decided {
			b, err = truth(right, f)
		}
		return row.OfBool(b), err
	}
}

func otherwise(left, right evaluator) evaluator {
	return func(f *Frame) (row.Value, error) {
		v, err := left(f)
		if err == nil && v.IsNull() {
			return right(f)
		}
		return v, err
	}
}

// truth runs a condition.
func truth(e evaluator, f *Frame) (bool, error) {
	v, err := e(f)
	if err != nil {
		return false, err
	}
	if v.Kind() != row.IsBool {
		return false, &conditionError{v.Kind()}
	}
	return v.Bool(), nil
}

// conditionError is a condition that is neither true nor false. The machine lets some of them pass:
// the right side of an `and` whose result nobody uses as a condition.
type conditionError struct{ kind row.Kind }

// Error implements error.
func (e *conditionError) Error() string {
	return fmt.Sprintf("a condition is of type %s, want bool", e.kind)
}

func operation(operator string) func(l, r row.Value) (row.Value, error) {
	switch operator {
	case "==":
		return func(l, r row.Value) (row.Value, error) { return row.OfBool(equal(l, r)), nil }
	case "!=":
		return func(l, r row.Value) (row.Value, error) { return row.OfBool(!equal(l, r)), nil }
	case "<":
		return comparison(func(order int) bool { return order < 0 })
	case "<=":
		return comparison(func(order int) bool { return order <= 0 })
	case ">":
		return comparison(func(order int) bool { return order > 0 })
	case ">=":
		return comparison(func(order int) bool { return order >= 0 })
	case "contains":
		return textual(bytes.Contains)
	case "startsWith":
		return textual(bytes.HasPrefix)
	case "endsWith":
		return textual(bytes.HasSuffix)
	}
	return arithmetic(operator)
}

func equal(l, r row.Value) bool {
	switch {
	case l.Kind() == row.IsInt && r.Kind() == row.IsInt:
		return l.Int() == r.Int()
	case l.IsNumber() && r.IsNumber():
		if (l.Kind() == row.IsFloat || r.Kind() == row.IsFloat) && !eitherDecimal(l, r) {
			return l.Float() == r.Float()
		}
		return !isNaN(l) && !isNaN(r) && l.Order(r) == 0
	case l.Kind() != r.Kind():
		return false
	case l.Kind() == row.IsString:
		return bytes.Equal(l.Text(), r.Text())
	case l.Kind() == row.IsJSON:
		return reflect.DeepEqual(l.Go(), r.Go())
	}
	return l.Kind() == row.Null || l.Bool() == r.Bool()
}

// comparison orders numbers and strings. Any comparison with NaN is false.
func comparison(holds func(order int) bool) func(l, r row.Value) (row.Value, error) {
	return func(l, r row.Value) (row.Value, error) {
		switch {
		case l.Kind() == row.IsInt && r.Kind() == row.IsInt:
			return row.OfBool(holds(cmp.Compare(l.Int(), r.Int()))), nil
		case l.IsNumber() && r.IsNumber():
			return row.OfBool(!isNaN(l) && !isNaN(r) && holds(l.Order(r))), nil
		case l.Kind() == row.IsString && r.Kind() == row.IsString:
			return row.OfBool(holds(bytes.Compare(l.Text(), r.Text()))), nil
		}
		return row.Value{}, fmt.Errorf("a value of type %s cannot be compared with one of type %s", l.Kind(), r.Kind())
	}
}

func isNaN(v row.Value) bool { return v.Kind() == row.IsFloat && math.IsNaN(v.Float()) }

// textual is false where a side is missing, as in expr.
func textual(holds func(text, part []byte) bool) func(l, r row.Value) (row.Value, error) {
	return func(l, r row.Value) (row.Value, error) {
		switch {
		case l.IsNull() || r.IsNull():
			return row.OfBool(false), nil
		case l.Kind() == row.IsString && r.Kind() == row.IsString:
			return row.OfBool(holds(l.Text(), r.Text())), nil
		}
		return row.Value{}, fmt.Errorf("values of type %s and %s, want strings", l.Kind(), r.Kind())
	}
}

var errModuloZero = errors.New("remainder of a division by zero")

// arithmetic computes with ints where both sides are, with decimals where one is, and else with
// floats. A quotient of ints is a float, as in expr.
func arithmetic(operator string) func(l, r row.Value) (row.Value, error) {
	var ints func(a, b int64) (int64, error)
	var floats func(a, b float64) row.Value
	switch operator {
	case "+":
		return plus
	case "-":
		ints = intmath.Subtract
		floats = func(a, b float64) row.Value { return row.OfFloat(a - b) }
	case "*":
		ints = intmath.Multiply
		floats = func(a, b float64) row.Value { return row.OfFloat(a * b) }
	case "/":
		floats = func(a, b float64) row.Value { return row.OfFloat(a / b) }
	case "%":
		return remainder
	default:
		return nil
	}
	return func(l, r row.Value) (row.Value, error) {
		switch {
		case ints != nil && l.Kind() == row.IsInt && r.Kind() == row.IsInt:
			n, err := ints(l.Int(), r.Int())
			return row.OfInt(n), err
		case eitherDecimal(l, r):
			return calculate(operator, l, r)
		case l.IsNumber() && r.IsNumber():
			return floats(l.Float(), r.Float()), nil
		}
		return row.Value{}, noResult(operator, l, r)
	}
}

func noResult(operator string, l, r row.Value) error {
	return fmt.Errorf("%s is not defined for values of type %s and %s", operator, l.Kind(), r.Kind())
}

// remainder takes ints, literals such as 200.0 that are whole, and decimals.
func remainder(l, r row.Value) (row.Value, error) {
	if l.Kind() == row.IsInt && r.Kind() == row.IsInt && r.Int() != 0 {
		return row.OfInt(l.Int() % r.Int()), nil
	}
	if eitherDecimal(l, r) {
		return calculate("%", l, r)
	}
	a, errA := l.As(row.Int)
	b, errB := r.As(row.Int)
	switch {
	case errA != nil || errB != nil || a.IsNull() || b.IsNull():
		return row.Value{}, noResult("%", l, r)
	case b.Int() == 0:
		return row.Value{}, errModuloZero
	}
	return row.OfInt(a.Int() % b.Int()), nil
}

func plus(l, r row.Value) (row.Value, error) {
	switch {
	case l.Kind() == row.IsInt && r.Kind() == row.IsInt:
		n, err := intmath.Add(l.Int(), r.Int())
		return row.OfInt(n), err
	case eitherDecimal(l, r):
		return calculate("+", l, r)
	case l.IsNumber() && r.IsNumber():
		return row.OfFloat(l.Float() + r.Float()), nil
	case l.Kind() == row.IsString && r.Kind() == row.IsString:
		return row.OfText(append(append([]byte{}, l.Text()...), r.Text()...)), nil
	}
	return row.Value{}, noResult("+", l, r)
}
