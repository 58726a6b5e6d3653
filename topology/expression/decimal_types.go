package expression

import (
	"fmt"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// expr has no decimal type. Its checker sees a decimal field as a float, and decimalTypes works out
// which parts of an expression are decimals.
//
// decimal.go has the internal functions that the patches here call. One of them is $exact
// (exactName), which converts a number to a decimal and leaves any other value unchanged.

// decimalTypes infers the decimal parts of one expression.
type decimalTypes struct {
	scope  *Scope
	source string
	// variables are the names that let binds to decimals.
	variables []string
	// library has the expression's calls of Weir's own functions; see library.go.
	library library
	// times has the positions of the comparisons whose operands are timestamps. A patch makes those
	// compare instants instead of text. The field is set only after expr has checked the
	// expression, so that expr checks each comparison as written.
	times timeComparisons
}

// newDecimalTypes checks the calls of a parsed expression, gives the decimal functions their
// internal names, and finds the variables that hold decimals. It searches until it finds no more,
// because one variable may be defined by another.
func newDecimalTypes(s *Scope, source string, root ast.Node) (*decimalTypes, error) {
	if err := checkCalls(source, root); err != nil {
		return nil, err
	}
	calls, err := s.bindLibrary(source, root)
	if err != nil {
		return nil, err
	}
	ast.Walk(&root, decimalCalls{})
	d := &decimalTypes{scope: s, source: source, library: calls}
	for {
		next := ast.Find(root, func(n ast.Node) bool {
			let, ok := n.(*ast.VariableDeclaratorNode)
			return ok && !slices.Contains(d.variables, let.Name) && d.is(let.Value)
		})
		if next == nil {
			return d, nil
		}
		d.variables = append(d.variables, next.(*ast.VariableDeclaratorNode).Name)
	}
}

// checkCalls refuses calls of internal functions, and decimal functions with the wrong arguments.
// $env is a name of expr's own, not an internal function, and scope.go refuses it.
func checkCalls(source string, root ast.Node) error {
	return firstProblem(source, root, func(n ast.Node) string {
		switch name, arguments := callee(n); {
		case name == "decimal" && len(arguments) != 1:
			return "decimal takes one argument, a number or a string"
		case name == "roundHalfEven" && len(arguments) != 2:
			return "roundHalfEven takes two arguments, a number and the places after the point"
		case strings.HasPrefix(name, "$") && name != "$env":
			return fmt.Sprintf("there is no function %s", name)
		}
		return ""
	})
}

// callee returns the name and the arguments of a call by name, and "" for any other node.
func callee(n ast.Node) (name string, arguments []ast.Node) {
	switch n := n.(type) {
	case *ast.BuiltinNode:
		return n.Name, n.Arguments
	case *ast.CallNode:
		if id, ok := n.Callee.(*ast.IdentifierNode); ok {
			return id.Value, n.Arguments
		}
	}
	return "", nil
}

// decimalCalls renames the calls of decimal functions, as from decimal(x) to $decimal(x), so that a
// field with the name decimal does not collide with the function.
type decimalCalls struct{}

// Visit implements ast.Visitor.
func (decimalCalls) Visit(node *ast.Node) {
	switch name, arguments := callee(*node); {
	case name == "decimal":
		ast.Patch(node, call(decimalName, arguments...))
	case name == "roundHalfEven":
		ast.Patch(node, call(halfEvenName, arguments...))
	case name == "round" && len(arguments) == 2:
		ast.Patch(node, call(halfUpName, arguments...))
	}
}

// valueMember returns NAME for value.NAME, and "" for any other node.
func valueMember(n ast.Node) string {
	if m, ok := n.(*ast.MemberNode); ok {
		of, isName := m.Node.(*ast.IdentifierNode)
		if name, isText := m.Property.(*ast.StringNode); isName && isText && of.Value == "value" {
			return name.Value
		}
	}
	return ""
}

// declared returns the declared type of the variable, attribute, member of a known object, named key
// or field that n names. It returns row.Any if n is no name, or its type is unknown.
func (d *decimalTypes) declared(n ast.Node) row.Type {
	shape, name := &d.scope.shape, valueMember(n)
	if id, ok := n.(*ast.IdentifierNode); ok {
		name = id.Value
		switch {
		case slices.Contains(d.variables, name):
			return row.Decimal
		case name == "timestamp" || name == "partition" || name == "offset":
			return row.Int
		case Attribute(name):
			return row.Any
		case d.scope.qualified[name].object != "":
			return d.scope.qualified[name].kind
		case name == shape.Key.Name && shape.Fields.Index(name) < 0:
			return shape.Key.Type
		}
	}
	if i := shape.Fields.Index(name); i >= 0 {
		return shape.Fields.Columns[i].Type
	}
	return row.Any
}

func isArithmetic(operator string) bool {
	return slices.Contains([]string{"+", "-", "*", "/", "%", "**", "^"}, operator)
}

// is reports whether n yields a decimal or null. One decimal operand makes arithmetic decimal, and
// one decimal argument does so for functions such as abs and sum.
func (d *decimalTypes) is(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BinaryNode:
		if n.Operator == "??" {
			return d.either(n.Left, n.Right)
		}
		return isArithmetic(n.Operator) && (d.is(n.Left) || d.is(n.Right))
	case *ast.ConditionalNode:
		return d.either(n.Exp1, n.Exp2)
	case *ast.UnaryNode:
		return isArithmetic(n.Operator) && d.is(n.Node)
	case *ast.VariableDeclaratorNode:
		return d.is(n.Expr)
	case *ast.SequenceNode:
		return d.is(n.Nodes[len(n.Nodes)-1])
	case *ast.PredicateNode:
		return d.is(n.Node)
	case *ast.ChainNode:
		return d.is(n.Node)
	}
	switch name, arguments := callee(n); name {
	case decimalName, halfUpName, halfEvenName:
		return true
	case exactName, "abs", "ceil", "floor", "round":
		return slices.ContainsFunc(arguments, d.is)
	case "min", "max", "sum", "mean", "median":
		return slices.ContainsFunc(arguments, d.isOrLists)
	}
	return d.declared(n) == row.Decimal
}

// isOrLists reports whether n is a decimal or a list with decimals. The list is a literal, or the
// result of map with a decimal as its second argument.
func (d *decimalTypes) isOrLists(n ast.Node) bool {
	if list, ok := n.(*ast.ArrayNode); ok {
		return slices.ContainsFunc(list.Nodes, d.is)
	}
	name, arguments := callee(n)
	return d.is(n) || name == "map" && len(arguments) == 2 && d.is(arguments[1])
}

// either reports whether a choice between a and b, as in a ?? b, yields a decimal. That needs one
// decimal, and another value that is sure to be a number or null, as in price ?? 0.
func (d *decimalTypes) either(a, b ast.Node) bool {
	if d.is(a) {
		return d.is(b) || d.isNumber(b)
	}
	return d.isNumber(a) && d.is(b)
}

// isNumber reports whether n is certain to be an int, a float or null.
func (d *decimalTypes) isNumber(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.IntegerNode, *ast.FloatNode, *ast.NilNode:
		return true
	case *ast.UnaryNode:
		return isArithmetic(n.Operator)
	case *ast.BinaryNode:
		return (isArithmetic(n.Operator) || n.Operator == "??") && d.isNumber(n.Left) && d.isNumber(n.Right)
	case *ast.ConditionalNode:
		return d.isNumber(n.Exp1) && d.isNumber(n.Exp2)
	}
	name, _ := callee(n)
	t := d.declared(n)
	return t == row.Int || t == row.Float || name == "int" || name == "float" || name == "len" || name == exactName
}

// resultType returns the type of a checked expression. expr's checker takes decimals for floats. So
// if it infers float for an expression with a decimal part, the value may be either, and the type is
// row.Any. That does not apply if the value is sure to be no decimal, as with float(x).
func (d *decimalTypes) resultType(n ast.Node) row.Type {
	t := resultType(n)
	if d.is(n) {
		return row.Decimal
	}
	if name, _ := callee(n); t == row.Float && name != "float" && d.used(n) && !d.isNumber(n) {
		return row.Any // such as the first of a list of decimals
	}
	return t
}

// used reports whether any part of n is a decimal.
func (d *decimalTypes) used(n ast.Node) bool { return ast.Find(n, d.is) != nil }

// exactOperands makes all arithmetic beside a decimal exact: in price * (1 + rate / 100), the
// division and the addition are decimal too.
type exactOperands struct {
	*decimalTypes
	// checking is true in the compilation that only checks types. The patch then changes only %,
	// which expr's checker refuses for floats.
	checking bool
}

// Visit implements ast.Visitor. It converts the operands of a comparison that has a decimal on one
// side, and those of an operation whose result is a decimal.
func (e exactOperands) Visit(node *ast.Node) {
	n, binary := (*node).(*ast.BinaryNode)
	name, arguments := callee(*node)
	switch {
	case e.checking:
		if binary && n.Operator == "%" && e.is(n) {
			n.Left, n.Right = call(exactName, n.Left), call(exactName, n.Right)
		}
	// The keys of plainly are the comparison operators, / and %.
	case binary && (plainly[n.Operator] != nil || n.Operator == "in") && (e.is(n.Left) || e.is(n.Right)):
		e.exact(&n.Left, &n.Right)
	case !e.is(*node): // the remaining cases are for nodes that yield a decimal
	case valueMember(*node) != "" && e.scope.shape.Format == format.JSON:
		ast.Patch(node, call(decimalName, *node)) // the machine reads value without the declared types
	case name == "min" || name == "max":
		for i := range arguments {
			e.exact(&arguments[i])
		}
	case (name == halfUpName || name == halfEvenName) && isField(arguments[0]):
		// The field needs no $exact, because function.Round converts it. $exact would fail for a float
		// so small that it has more places than a decimal can have, whereas Round accepts it.
	case valueFunctions[name] != nil: // an internal function of decimal.go, such as $round
		e.exact(&arguments[0])
	default:
		e.exact(node)
	}
}

func isField(n ast.Node) bool {
	_, isName := n.(*ast.IdentifierNode)
	_, isMember := n.(*ast.MemberNode)
	return isName || isMember
}

// exact makes nodes yield decimals where they would yield other numbers. It descends through
// arithmetic, choices and lists to the operands. A number literal becomes a decimal constant, and
// any other operand is converted at run time, unless it is a decimal already.
func (e exactOperands) exact(nodes ...*ast.Node) {
	for _, node := range nodes {
		switch n := (*node).(type) {
		case *ast.StringNode, *ast.NilNode, *ast.BoolNode:
		case *ast.IntegerNode:
			patchConstant(node, row.OfInt(int64(n.Value)))
		case *ast.FloatNode:
			patchConstant(node, row.OfString(floatDigits(e.source, n)))
		case *ast.UnaryNode:
			e.exact(&n.Node)
		case *ast.ConditionalNode:
			e.exact(&n.Exp1, &n.Exp2)
		case *ast.ArrayNode:
			for i := range n.Nodes {
				e.exact(&n.Nodes[i])
			}
		case *ast.BinaryNode:
			if isArithmetic(n.Operator) || n.Operator == "??" {
				e.exact(&n.Left, &n.Right)
			}
		default:
			if name, _ := callee(n); name != exactName && !e.is(n) {
				ast.Patch(node, call(exactName, n))
			}
		}
	}
}

// floatDigits returns the source text of a float literal, which may have more digits than the float.
func floatDigits(source string, n *ast.FloatNode) string {
	at := n.Location()
	return strings.ReplaceAll(string([]rune(source)[at.From:at.To]), "_", "")
}

// patchConstant replaces a number literal by a call of $decimal on its value v. A bare constant would
// have a Go type that expr's checker does not know as a number. A literal that does not fit a
// decimal is passed as text, so that the call fails when it is evaluated.
func patchConstant(node *ast.Node, v row.Value) {
	var argument ast.Node = &ast.StringNode{Value: string(v.Text())}
	if d, err := v.As(row.Decimal); err == nil {
		argument = &ast.ConstantNode{Value: d.Go()}
	}
	ast.Patch(node, call(decimalName, argument))
}
