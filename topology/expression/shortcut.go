package expression

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/function"
	"github.com/weirstream/weir/topology/row"
)

// A shortcut is a set of closures for an expression that only the machine defines completely. It
// handles scalars, let, a list as the result, and the most common functions of expr. If a shortcut
// fails for any reason, the machine runs the expression, so every error is the machine's.

var errNeedsMachine = errors.New("the shortcut does not handle this value")

// variables are the names that a shortcut can read, each with an element of Frame.locals.
type variables struct {
	// visible has the name of each element, or "" after the end of its let.
	visible []string
}

// shortcut compiles the unoptimized tree of p. It returns nil if a part has no closure.
func (s *Scope) shortcut(p *Program, calls library, root ast.Node) evaluator {
	c := compiler{scope: s, library: calls, variables: &variables{}}
	var inputs []evaluator
	for _, b := range p.names {
		if b.name == "headers" || b.name == "value" && (s.shape.Format == format.JSON || s.shape.Format == format.Row) {
			return nil
		}
		inputs, c.variables.visible = append(inputs, s.name(b.name)), append(c.variables.visible, b.name)
	}
	var body evaluator
	if list, ok := root.(*ast.ArrayNode); ok {
		body = c.list(list)
	} else {
		body = c.compile(root)
	}
	if body == nil {
		return nil
	}
	size := len(c.variables.visible)
	return func(f *Frame) (row.Value, error) {
		if len(f.locals) < size {
			f.locals = make([]row.Value, size)
		}
		// The machine reads every name first, and fails for one that the expression does not reach.
		for i, input := range inputs {
			v, err := input(f)
			if err != nil || v.Kind() == row.IsJSON || v.Kind() == row.IsLargeInt {
				return row.Value{}, errNeedsMachine
			}
			f.locals[i] = v
		}
		return body(f)
	}
}

// inShortcut compiles the nodes that a shortcut treats differently, and reports false for the others.
func (c *compiler) inShortcut(n ast.Node) (evaluator, bool) {
	switch n := n.(type) {
	case *ast.IdentifierNode:
		return c.variable(n.Value), true
	case *ast.VariableDeclaratorNode:
		return c.let(n), true
	case *ast.ChainNode:
		return c.compile(n.Node), true
	case *ast.MemberNode:
		return c.part(n), true
	case *ast.BuiltinNode:
		return c.builtin(n), n.Name != "string"
	case *ast.BinaryNode:
		if list, ok := n.Right.(*ast.ArrayNode); ok && n.Operator == "in" {
			return c.among(n.Left, list), true
		}
	case *ast.CallNode:
		name, _ := callee(n)
		bound := c.library[name]
		return nil, bound != nil && !slices.Contains([]function.Result{function.Bool, function.Int, function.String}, bound.Result)
	}
	return nil, false
}

func (c *compiler) variable(name string) evaluator {
	for i, visible := range slices.Backward(c.variables.visible) {
		if visible == name {
			return func(f *Frame) (row.Value, error) { return f.locals[i], nil }
		}
	}
	return nil
}

func (c *compiler) let(n *ast.VariableDeclaratorNode) evaluator {
	value := c.compile(n.Value)
	i := len(c.variables.visible)
	c.variables.visible = append(c.variables.visible, n.Name)
	body := c.compile(n.Expr)
	if c.variables.visible[i] = ""; value == nil || body == nil {
		return nil
	}
	return func(f *Frame) (_ row.Value, err error) {
		if f.locals[i], err = value(f); err != nil {
			return row.Value{}, err
		}
		return body(f)
	}
}

// builtin compiles a function of expr with one argument.
func (c *compiler) builtin(n *ast.BuiltinNode) evaluator {
	apply := builtins[n.Name]
	if apply == nil || len(n.Arguments) != 1 {
		return nil
	}
	if text, separator := c.split(n.Arguments[0]); text != nil && n.Name == "len" {
		return mapped(text, onText(func(s string) row.Value { return row.OfInt(int64(strings.Count(s, separator) + 1)) }))
	}
	return mapped(c.compile(n.Arguments[0]), apply)
}

var builtins = map[string]func(row.Value) (row.Value, error){
	"len":   onText(func(s string) row.Value { return row.OfInt(int64(utf8.RuneCountInString(s))) }),
	"lower": onText(func(s string) row.Value { return row.OfString(strings.ToLower(s)) }),
	"upper": onText(func(s string) row.Value { return row.OfString(strings.ToUpper(s)) }),
	"trim":  onText(func(s string) row.Value { return row.OfString(strings.TrimSpace(s)) }),
	"int":   toInt,
}

// mapped applies a function to the result of operand, which may be nil.
func mapped(operand evaluator, apply func(row.Value) (row.Value, error)) evaluator {
	if operand == nil {
		return nil
	}
	return func(f *Frame) (row.Value, error) {
		v, err := operand(f)
		if err != nil {
			return v, err
		}
		return apply(v)
	}
}

// onText adapts a function of a string. The string is a view.
func onText(apply func(string) row.Value) func(row.Value) (row.Value, error) {
	return func(v row.Value) (row.Value, error) {
		if v.Kind() != row.IsString {
			return v, errNeedsMachine
		}
		return apply(view(v)), nil
	}
}

func view(v row.Value) string { return unsafe.String(unsafe.SliceData(v.Text()), len(v.Text())) }

func toInt(v row.Value) (row.Value, error) {
	switch {
	case v.Kind() == row.IsInt:
		return v, nil
	case v.Kind() == row.IsFloat && !v.HasLiteral() && math.Abs(v.Float()) < 1<<62:
		return row.OfInt(int64(v.Float())), nil
	case v.Kind() == row.IsString:
		n, err := strconv.Atoi(view(v))
		return row.OfInt(int64(n)), err
	}
	return v, errNeedsMachine
}

// split compiles the text of split(text, "separator"). It returns nil for any other node.
func (c *compiler) split(n ast.Node) (text evaluator, separator string) {
	b, ok := n.(*ast.BuiltinNode)
	if !ok || b.Name != "split" || len(b.Arguments) != 2 {
		return nil, ""
	}
	if s, ok := b.Arguments[1].(*ast.StringNode); ok && s.Value != "" {
		return c.compile(b.Arguments[0]), s.Value
	}
	return nil, ""
}

// part compiles split(text, "separator")[index] with a constant index. It builds no list.
func (c *compiler) part(n *ast.MemberNode) evaluator {
	text, separator := c.split(n.Node)
	index := literalOf(n.Property)
	if index.Kind() != row.IsInt {
		return nil
	}
	return mapped(text, func(v row.Value) (row.Value, error) {
		if v.Kind() != row.IsString {
			return v, errNeedsMachine
		}
		rest, skip := view(v), index.Int()
		if skip < 0 {
			skip += int64(strings.Count(rest, separator) + 1)
		}
		for ; skip != 0; skip-- {
			at := strings.Index(rest, separator)
			if at < 0 {
				return v, errNeedsMachine
			}
			rest = rest[at+len(separator):]
		}
		part, _, _ := strings.Cut(rest, separator)
		return row.OfString(part), nil
	})
}

// among compiles x in [...] for a short list of string and int literals. The machine has a set for a
// long list of strings.
func (c *compiler) among(x ast.Node, list *ast.ArrayNode) evaluator {
	const maxElements = 32
	elements := make([]row.Value, len(list.Nodes))
	for i, n := range list.Nodes {
		if elements[i] = literalOf(n); elements[i].IsNull() || i >= maxElements {
			return nil
		}
	}
	return mapped(c.compile(x), func(v row.Value) (row.Value, error) {
		return row.OfBool(slices.ContainsFunc(elements, func(e row.Value) bool { return equal(v, e) })), nil
	})
}

// list compiles a list that is the result of an expression, such as a key of several fields.
func (c *compiler) list(n *ast.ArrayNode) evaluator {
	elements := make([]evaluator, len(n.Nodes))
	for i, node := range n.Nodes {
		if elements[i] = c.compile(node); elements[i] == nil {
			return nil
		}
	}
	return func(f *Frame) (row.Value, error) {
		f.buf = append(f.buf[:0], '[')
		for i, element := range elements {
			v, err := element(f)
			if err != nil || !marshalsAsIs(v) {
				return row.Value{}, errNeedsMachine
			}
			if i > 0 {
				f.buf = append(f.buf, ',')
			}
			f.buf, _ = v.AppendJSON(f.buf) // only a float can fail
		}
		f.buf = append(f.buf, ']')
		return row.FromJSON(bytes.Clone(f.buf))
	}
}

// marshalsAsIs reports whether AppendJSON writes v as encoding/json does for the machine.
func marshalsAsIs(v row.Value) bool {
	if v.Kind() == row.IsString {
		return lazyjson.IsPlain(v.Text()) && !slices.ContainsFunc(v.Text(), func(c byte) bool { return c == '<' || c == '>' || c == '&' })
	}
	return v.Kind() != row.IsFloat
}
