package expression

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/parser/lexer"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// This file compiles formulas, which are expressions over the results of aggregate functions. expr
// cannot parse sum(amount) / count(), because its own count needs a list. The calls of aggregate
// functions are therefore found among the tokens, and replaced by the names _0, _1 and so on. The
// exported names of this file are for Weir's compiler.

// CallSite locates a call in a source text, in bytes.
type CallSite struct {
	Name string
	// Start is where the name begins, Open is the opening parenthesis, and End follows the closing one.
	Start, Open, End int
	// Commas counts the commas between the arguments.
	Commas int
}

// Arguments returns the text between the parentheses.
func (c CallSite) Arguments(source string) string { return source[c.Open+1 : c.End-1] }

// FindCalls returns the outermost calls for which wanted is true, in the order of the text. Methods
// and calls after the operator | do not count. The result is nil if source has an invalid token or
// unbalanced brackets.
func FindCalls(source string, wanted func(CallSite) bool) (calls []CallSite) {
	tokens, err := lexer.Lex(file.NewSource(source))
	if err != nil {
		return nil
	}
	var offsets []int // the byte offset of each character, since the lexer counts characters
	for at := range source {
		offsets = append(offsets, at)
	}
	var open []CallSite // the unclosed brackets; one that starts no call has no Name
	for i, t := range tokens {
		switch {
		case t.Is(lexer.Bracket, "(") && endsWithCallee(tokens[:i]):
			open = append(open, CallSite{Name: tokens[i-1].Value, Start: offsets[tokens[i-1].From], Open: offsets[t.From]})
		case t.Is(lexer.Bracket, "(", "[", "{"):
			open = append(open, CallSite{})
		case t.Is(lexer.Operator, ",") && len(open) > 0:
			open[len(open)-1].Commas++
		case t.Is(lexer.Bracket) && len(open) == 0:
			return nil
		case t.Is(lexer.Bracket):
			c := open[len(open)-1]
			open, c.End = open[:len(open)-1], offsets[t.From]+1
			if c.Name != "" && t.Value == ")" && wanted(c) {
				// The calls that were found inside c have closed before it. c replaces them.
				inner, _ := slices.BinarySearchFunc(calls, c, func(a, b CallSite) int { return a.Start - b.Start })
				calls = append(calls[:inner], c)
			}
		}
	}
	if len(open) > 0 {
		return nil
	}
	return calls
}

// endsWithCallee reports whether the last token can name a function: it is an identifier that
// follows neither a dot nor a pipe.
func endsWithCallee(tokens []lexer.Token) bool {
	n := len(tokens)
	return n > 0 && tokens[n-1].Is(lexer.Identifier) && (n == 1 || !tokens[n-2].Is(lexer.Operator, ".", "?.", "|"))
}

// SameTokens reports whether two texts differ at most in spaces, comments and the kind of quotes.
func SameTokens(a, b string) bool {
	x, errA := lexer.Lex(file.NewSource(a))
	y, errB := lexer.Lex(file.NewSource(b))
	same := func(s, t lexer.Token) bool { return s.Is(t.Kind, t.Value) }
	return a == b || errA == nil && errB == nil && slices.EqualFunc(x, y, same)
}

// MaxAggregateCalls limits the calls of CompileOverAggregates. The name that replaces a call must
// fit into the text of that call, so that positions do not shift. The longest name, _99, is as long
// as that of the shortest aggregate function.
const MaxAggregateCalls = 100

// AggregateCall is a call whose result is computed outside the expression.
type AggregateCall struct {
	CallSite
	// Type is the type of the column that holds the result. Static is its type for the type
	// checker.
	Type   row.Type
	Static *scalar.Type
	// Reads lists the names in the arguments.
	Reads []string
}

// AggregateRow returns the schema of rows that have the result of each call, and then the other columns.
func AggregateRow(calls []AggregateCall, others []row.Column) (s row.Schema) {
	for i, c := range calls {
		s.Columns = append(s.Columns, row.Column{Name: "_" + strconv.Itoa(i), Type: c.Type})
	}
	s.Columns = append(s.Columns, others...)
	return s
}

// NewAggregateScope returns the scope for rows of an AggregateRow.
func NewAggregateScope(columns row.Schema) *Scope {
	s := NewScope(format.Shape{Format: format.Row, Fields: columns})
	s.shape.Types.Value = scalar.OfColumns(columns.Columns, nil)
	s.SkipSecrets()
	// Elsewhere, stored state may depend on a comparison of times as text (time_types.go). No such
	// state comes from a formula, so here all times can be compared as times.
	s.CompareAsTimes(func(Comparison) bool { return true })
	return s
}

// CompileOverAggregates compiles an expression that contains aggregate calls, such as sum(a) /
// count(). s must come from NewAggregateScope. The program reads the result of each call from its
// column. It may read the other columns, and nothing else. Each call is replaced by the name of its
// column and padded with spaces, so that an error has its position in source.
func (s *Scope) CompileOverAggregates(source string, calls []AggregateCall) (*Program, error) {
	var text []rune
	replaced, from := map[int]bool{}, 0
	for i, c := range calls {
		name := s.shape.Fields.Columns[i].Name
		s.shape.Types.Value = scalar.With(s.shape.Types.Value, c.Static, name)
		text = append(text, []rune(source[from:c.Start])...)
		replaced[len(text)] = true
		text, from = append(text, []rune(name+blank(source[c.Start+len(name):c.End]))...), c.End
	}
	outer := string(text) + source[from:]
	tree, err := parser.Parse(outer)
	if err == nil {
		err = firstProblem(outer, tree.Node, s.outsideAggregates(tree.Node, calls, replaced))
	}
	if err != nil {
		return nil, s.fault(err)
	}
	p, err := s.Compile(outer)
	if err != nil {
		return nil, err
	}
	p.source = source // for the messages of record errors
	return p, nil
}

// blank returns spaces with the lines and columns of text.
func blank(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' {
			return r
		}
		return ' '
	}, text)
}

// outsideAggregates returns a function that checks one node of a formula whose aggregate calls have
// been replaced by names. replaced has the positions of those names. Any other name is an error,
// unless it is a function, a variable of let, or one of the further columns of the scope. The
// function returns the error message, or "" for a valid node.
func (s *Scope) outsideAggregates(root ast.Node, calls []AggregateCall, replaced map[int]bool) func(ast.Node) string {
	callees, known := map[ast.Node]bool{}, map[string]bool{}
	for _, c := range s.shape.Fields.Columns[len(calls):] {
		known[c.Name] = true
	}
	ast.Find(root, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallNode:
			callees[n.Callee] = true
		case *ast.VariableDeclaratorNode:
			known[n.Name] = true
		}
		return false
	})
	return func(n ast.Node) string {
		if id, ok := n.(*ast.IdentifierNode); ok && !callees[n] && !known[id.Value] && !replaced[n.Location().From] {
			return fmt.Sprintf("%s is outside an aggregate function, expected a call such as max(%[1]s); "+
				"to use the key or another result, add a map after this operator", id.Value)
		}
		return cmp.Or(variableInAggregate(n, calls), impureCall(n))
	}
}

// variableInAggregate returns a message if n declares a variable whose name an aggregate call reads,
// and otherwise "". The argument of that call is evaluated separately, where the variable does not
// exist.
func variableInAggregate(n ast.Node, calls []AggregateCall) string {
	let, ok := n.(*ast.VariableDeclaratorNode)
	if ok && slices.ContainsFunc(calls, func(c AggregateCall) bool { return slices.Contains(c.Reads, let.Name) }) {
		return fmt.Sprintf("an aggregate function cannot read the variable %s; "+
			"move the let into its argument, or rename the variable", let.Name)
	}
	return ""
}

// impureCall returns a message if n calls now() or reads a secret, and otherwise "".
func impureCall(n ast.Node) string {
	if name, _ := callee(n); name == "now" || isSecret(name) {
		return name + "() cannot be used outside an aggregate function; use it in a map after this operator"
	}
	return ""
}
