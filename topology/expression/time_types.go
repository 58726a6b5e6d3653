package expression

import (
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// A timestamp is a string in an expression, and two spellings of one instant differ as text. This
// file decides which comparisons treat their operands as times, and times.go implements those.
//
// Stored state may come from a comparison of the times of a schema as text. Such a comparison must
// keep its result, because a table retracts a row by evaluating it again. Operands are therefore
// compared as times only where no job can depend on the result as text. There are two such cases:
//
//   - an operand comes from a field that the pipeline's source declares as a time;
//   - the function given to CompareAsTimes selects the comparison. The compiler selects those that
//     no job has run as text, such as one of timestamps with different numbers of digits.

// CompareAsTimes sets the function that decides whether to compare two operands as times if no source
// declares either as one, as when their type comes from a schema. The function gets the zero
// Comparison unless the operands are fields or constants. CompareAsTimes is for Weir's compiler.
func (s *Scope) CompareAsTimes(selects func(Comparison) bool) { s.asTimes = selects }

// ComparesTimesAsText reports whether p compares the texts of times that may have different forms.
func (p *Program) ComparesTimesAsText() bool { return p.timesAsText }

// IsTime reports whether the scope knows an expression to be a timestamp or a date. It does not change
// s.
func (s *Scope) IsTime(source string) bool {
	tree, err := parser.Parse(source)
	return err == nil && s.shape.Types.TimeAmong(s.lower(source, tree.Node)) != nil
}

// timeComparisons returns the places of the operators that must compare their operands as times. It
// takes the tree as the parser returns it, before any patch. asText is the result of
// Program.ComparesTimesAsText.
func (s *Scope) timeComparisons(source string, root ast.Node) (places timeComparisons, asText bool) {
	places = timeComparisons{}
	o := timeOperands{scope: s, source: source, types: s.shape.Types, lists: map[ast.Node]ast.Node{}}
	o.bindElements(root)
	o.bindVariables(root)
	ast.Find(root, func(node ast.Node) bool {
		n, ok := node.(*ast.BinaryNode)
		if !ok || n.Operator != "in" && !slices.Contains(comparisonOperators, n.Operator) {
			return false
		}
		right := o.values
		if n.Operator == "in" {
			right = o.elements
		}
		switch t := o.types.TimeAmong(append(o.values(n.Left), right(n.Right)...)...); {
		case t == nil: // no operand is a time
		case len(t.Declared) > 0, s.asTimes != nil && s.asTimes(comparisonOf(n)):
			places[n.Location()] = true
		case t.Mixed: // the comparison stays one of texts, although their forms may differ
			asText = true
		}
		return false
	})
	return places, asText
}

// timeOperands finds the types of the operands in one expression.
type timeOperands struct {
	scope  *Scope
	source string
	// types has the types of the scope, and those of the variables of let as further fields. An
	// operand is lowered without its let, so a variable looks like a field there.
	types scalar.Record
	// lists has the list that each # runs over.
	lists map[ast.Node]ast.Node
}

// bindElements fills o.lists. In any(days, # > start), it notes that # is an element of days.
// ast.Find visits an inner predicate first, so each # gets the list of its innermost predicate.
func (o *timeOperands) bindElements(root ast.Node) {
	ast.Find(root, func(node ast.Node) bool {
		loop, ok := node.(*ast.BuiltinNode)
		if !ok || len(loop.Arguments) < 2 {
			return false
		}
		if predicate, ok := loop.Arguments[1].(*ast.PredicateNode); ok {
			ast.Find(predicate, func(n ast.Node) bool {
				if element, ok := n.(*ast.PointerNode); ok && element.Name == "" && o.lists[n] == nil {
					o.lists[n] = loop.Arguments[0]
				}
				return false
			})
		}
		return false
	})
}

// bindVariables adds each variable of a let to o.types if its value is a time.
func (o *timeOperands) bindVariables(root ast.Node) {
	var lets []*ast.VariableDeclaratorNode
	ast.Find(root, func(n ast.Node) bool {
		if let, ok := n.(*ast.VariableDeclaratorNode); ok {
			lets = append(lets, let)
		}
		return false
	})
	for _, let := range slices.Backward(lets) { // the outermost first
		if t := o.types.TimeAmong(o.values(let.Value)...); t != nil {
			o.types.Value = scalar.With(o.types.Value, t, let.Name)
		}
	}
}

// values returns the nodes whose values n may have.
func (o *timeOperands) values(n ast.Node) []scalar.Node {
	if list := o.lists[n]; list != nil {
		return o.elements(list)
	}
	return []scalar.Node{o.scope.lower(o.source, n)}
}

// elements returns the nodes whose values the elements of a list may have.
func (o *timeOperands) elements(list ast.Node) []scalar.Node {
	lowered := o.scope.lower(o.source, list)
	if literal, ok := lowered.(scalar.Call); ok && literal.Fn == "list" {
		return literal.Args
	}
	return []scalar.Node{scalar.Call{Fn: "expr.first", Args: []scalar.Node{lowered}}}
}
