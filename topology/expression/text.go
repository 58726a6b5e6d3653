package expression

import (
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"

	"github.com/weirstream/weir/topology/row"
)

// The library expr writes floats with exponents and null as <nil>. It also slices strings by bytes,
// although its len counts characters. The functions with these names replace that behavior.
const textName, sliceName, indexName = "$text", "$slice", "$index"

// textFunctions replaces string, slices, indexOf and lastIndexOf.
type textFunctions struct{}

// Visit implements ast.Visitor.
func (textFunctions) Visit(node *ast.Node) {
	if n, ok := (*node).(*ast.SliceNode); ok {
		from, to := n.From, n.To
		if from == nil {
			from = &ast.IntegerNode{}
		}
		if to == nil {
			to = &ast.IntegerNode{Value: math.MaxInt}
		}
		ast.Patch(node, call(sliceName, n.Node, from, to))
	}
	switch name, arguments := callee(*node); name {
	case "string":
		ast.Patch(node, call(textName, arguments...))
	case "indexOf", "lastIndexOf":
		ast.Patch(node, call(indexName, append([]ast.Node{&ast.StringNode{Value: name}}, arguments...)...))
	}
}

// toText implements string(x) for the machine. Null stays null. Numbers are written without an
// exponent, also inside a list or an object.
func toText(x any) any {
	if x == nil {
		return nil
	}
	return fmt.Sprint(convert(x, func(x any) any {
		if !isGoNumber(x) {
			return x
		}
		v, _ := row.FromGo(x) // a number cannot fail
		return string(v.AppendPlain(nil))
	}))
}

// valueText is string(v) in package typed.
func valueText(v row.Value) row.Value {
	switch {
	case v.IsNull(), v.Kind() == row.IsString:
		return v
	case v.IsNumber():
		return row.OfText(v.AppendPlain(nil))
	}
	return row.OfString(toText(v.Exact()).(string))
}

// slice implements x[from:to], and takes x, from and to. It counts characters in a string of valid
// UTF-8, and bytes in any other.
func slice(params ...any) (any, error) {
	s, ok := params[0].(string)
	if !ok || utf8.RuneCountInString(s) == len(s) || !utf8.ValidString(s) {
		return runtime.Slice(params[0], params[1], params[2]), nil
	}
	return string(runtime.Slice([]rune(s), params[1], params[2]).([]rune)), nil
}

// index implements the functions indexOf and lastIndexOf. It takes the name of the function, the
// text, and the substring to find. It counts characters, or bytes if the text is not valid UTF-8.
func index(params ...any) (any, error) {
	s, isText := params[1].(string)
	part, isTextToo := params[2].(string)
	if !isText || !isTextToo {
		return nil, fmt.Errorf("%s expects two strings, not %T and %T", params[0], params[1], params[2])
	}
	find := strings.Index
	if params[0] == "lastIndexOf" {
		find = strings.LastIndex
	}
	at := find(s, part)
	if at > 0 && utf8.ValidString(s) {
		at = utf8.RuneCountInString(s[:at])
	}
	return at, nil
}
