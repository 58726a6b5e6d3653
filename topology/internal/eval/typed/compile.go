package typed

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// This file walks the tree of an expression, and adds an instruction for each node.
//
// The expressions of pipeline files are written in the language of the library expr. Weir computes
// many of them itself, and leaves the others to that library's virtual machine, here called the
// machine. The instructions must give the same result as whichever of the two defines it.

// Code is an expression with the definitions of its functions. Several goroutines may compile it.
type Code struct {
	// Root is the tree of the expression. Conversions to decimals and comparisons of times, which
	// are implicit in its text, are explicit calls there.
	Root scalar.Node
	// Machine is true if expr's machine defines the result. The machine first reads all columns in
	// Preload, so a bad value fails it even if the evaluation would never reach that column.
	Machine bool
	Preload []scalar.Column
	// Library has the expression's calls of Weir's own functions, from package function.
	Library map[string]*function.Call
	// General returns the definition of any other call with n arguments, or nil.
	General func(fn string, n int) Operation
	// Within computes the range test "x in least..most".
	Within func(x, least, most row.Value) (row.Value, error)
	// RoundsFloats makes the general evaluator round each float that it reads from the record.
	RoundsFloats bool
	// Foreign compiles an expression of another language. If it is set, the fields above are empty.
	Foreign func(*Builder, Input) *Register
	// Copies is set if the whole expression is the read of one field, and names that field. In SQL,
	// it is set only for a field that is read as an integer.
	Copies *scalar.Column
	// Unnest has the parts of an expression that lists the rows of an UNNEST, or is nil.
	Unnest *Unnest
}

// Unnest gives a row for each element of Collection. Carried are the values of the record that each
// row repeats. Columns has a column for each of them, then the position and the element.
type Unnest struct {
	Collection *Code
	Carried    []*Code
	Columns    []row.Column
	// Outer gives an empty collection one row, whose position and element are null.
	Outer bool
}

// Operation defines an operator or a function for all values. An absent argument is null.
type Operation = func(x, y row.Value) (row.Value, error)

// Input provides the columns of a record. An implementation must be comparable.
type Input interface {
	// Read returns the register with the first name of c's path, or nil if it cannot provide that.
	Read(b *Builder, c scalar.Column) *Register
}

// Compile adds the instructions of code, and returns the register of its result. It adds nothing and
// returns nil if code or in is nil, or if a part of code has no instruction.
func (b *Builder) Compile(code *Code, in Input) *Register {
	if code == nil || in == nil {
		return nil
	}
	if !slices.Contains(b.inputs, in) {
		b.inputs = append(b.inputs, in)
	}
	c, start := compiler{Builder: b, Code: code, in: in}, b.mark()
	out := c.result()
	if out == nil {
		b.cut(start)
	}
	return out
}

// compiler compiles one expression. Its methods return nil for a node without an instruction.
type compiler struct {
	*Builder
	*Code
	in        Input
	variables []variable
	// general is nil on the fast path.
	general *General
}

// variable is a name that an enclosing let has declared.
type variable struct {
	name  string
	value *Register
}

// result compiles the whole expression. It first reads the columns of Preload, so that a bad value
// fails even where the expression does not reach it. A list or a part of the record that is the
// final result must have the JSON that the machine writes; see marshal.go.
func (c *compiler) result() *Register {
	if c.Foreign != nil {
		return c.Foreign(c.Builder, c.in)
	}
	for _, column := range c.Preload {
		if c.in.Read(c.Builder, column) == nil {
			return nil
		}
	}
	if elements, ok := callOf(c.Root, "list"); ok {
		return c.list(c.operands(elements))
	}
	if c.Machine && isAccess(c.Root) {
		return c.marshalled(c.node(c.Root))
	}
	return c.node(c.Root)
}

// callOf returns the arguments of n if it is a call of fn.
func callOf(n scalar.Node, fn string) ([]scalar.Node, bool) {
	call, ok := n.(scalar.Call)
	return call.Args, ok && call.Fn == fn
}

// isAccess reports whether n yields a part of the record, which may be of any kind.
func isAccess(n scalar.Node) bool {
	switch n := n.(type) {
	case scalar.Column:
		return n.Type == row.Any || n.Kind != scalar.Field
	case scalar.Call:
		return slices.Contains([]string{"member", "member?", "chain", "shared"}, n.Fn)
	}
	return false
}

// operand compiles an argument. The machine has rules of its own for lists, objects and large ints.
// So if the machine defines the result and the argument is a part of the record, operand adds an
// instruction that gives up on those kinds.
func (c *compiler) operand(n scalar.Node) *Register {
	x := c.node(n)
	if c.Machine && isAccess(n) {
		c.Emit("scalar", func(*Register) Instruction {
			return func() bool { return x.Value.Kind() != row.IsJSON && x.Value.Kind() != row.IsLargeInt }
		}, x)
	}
	return x
}

func (c *compiler) operands(nodes []scalar.Node) (list []*Register) {
	for _, n := range nodes {
		list = append(list, c.operand(n))
	}
	return list
}

// node compiles a constant, a column with the members on its path, or a call. It returns nil for a
// scalar.Opaque.
func (c *compiler) node(n scalar.Node) *Register {
	if v, ok := literal(n); ok {
		return c.Constant(v)
	}
	switch n := n.(type) {
	case scalar.Column:
		x := c.column(n)
		for _, step := range n.Path[1:] {
			x = c.member(x, step)
		}
		return x
	case scalar.Call:
		return c.call(n)
	}
	return nil
}

// literal returns the value of a constant or of a negated int. It reports false for any other node.
// A constant of type row.Any is the literal nil, and gives the null value.
func literal(n scalar.Node) (row.Value, bool) {
	if args, ok := callOf(n, "-"); ok && len(args) == 1 {
		v, ok := literal(args[0])
		return row.OfInt(-v.Int()), ok && v.Kind() == row.IsInt && v.Int() >= 0
	}
	constant, ok := n.(scalar.Const)
	switch {
	case !ok || constant.Type == row.Any:
		return row.Value{}, ok
	case constant.Type == row.Float:
		f, err := strconv.ParseFloat(constant.Text, 64)
		return row.OfFloat(f), err == nil
	}
	v, err := row.ParseText([]byte(constant.Text), constant.Type)
	return v, err == nil
}

// column compiles the first name of a path: a column of the input, or the innermost variable with
// that name.
func (c *compiler) column(n scalar.Column) *Register {
	if c.general != nil {
		return c.defineRead(c.general.read(n))
	}
	if n.Kind != scalar.Variable {
		return c.in.Read(c.Builder, n)
	}
	for _, v := range slices.Backward(c.variables) {
		if v.name == n.Name() {
			return v.value
		}
	}
	return nil
}

// call compiles a construct of the language, a function of Weir, an operation that Code.General
// defines, or a built-in function of expr, and tries them in that order. scalar.Call explains the
// names. The arguments of "let" are the variable's name, its value and the body.
func (c *compiler) call(n scalar.Call) *Register {
	switch n.Fn {
	case "chain", "shared":
		return c.node(n.Args[0])
	case "let":
		return c.let(n.Args[0].(scalar.Const).Text, n.Args[1], n.Args[2])
	case "and", "or":
		return c.logic(n)
	case "if":
		return c.conditional(n)
	case "??":
		return c.otherwise(n)
	case "not":
		return c.not(c.condition(n.Args[0]))
	case "in":
		return c.among(n.Args[0], n.Args[1])
	case "member", "member?":
		return c.access(n)
	}
	if bound := c.Library[strings.TrimPrefix(n.Fn, "weir.")]; bound != nil {
		return c.library(bound, c.operands(n.Args))
	}
	if general := c.General(n.Fn, len(n.Args)); general != nil {
		args := c.operands(n.Args)
		if len(args) == 1 {
			return c.operation("unary "+n.Fn, general, args[0], c.Constant(row.Value{}))
		}
		return c.operation(n.Fn, general, args[0], args[1])
	}
	if len(n.Args) == 1 {
		return c.builtin(n.Fn, n.Args[0])
	}
	return nil
}

// let compiles "let name = value; body".
func (c *compiler) let(name string, value, body scalar.Node) *Register {
	x := c.node(value)
	if x == nil {
		return nil
	}
	c.variables = append(c.variables, variable{name, x})
	out := c.operand(body)
	c.variables = c.variables[:len(c.variables)-1]
	return out
}
