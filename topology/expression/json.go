package expression

import (
	"encoding/json"
	"fmt"

	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/stablejson"
	"github.com/weirstream/weir/topology/row"
)

// The library expr parses every JSON number as a float, which rounds IDs. Its toJSON also fails for
// the maps that expr itself builds with keys of type any. This file corrects both.

const readName, namedName, listName = "$read", "$named", "$list"

// exactJSON patches a syntax tree to call the functions read, named and list of this file:
// fromJSON(x) becomes $read(x), toJSON(x) becomes toJSON($named(x)), and concat(a, b) becomes
// $list(concat(a, b)).
type exactJSON struct{}

// Visit implements ast.Visitor.
func (exactJSON) Visit(node *ast.Node) {
	n, ok := (*node).(*ast.BuiltinNode)
	switch {
	case ok && n.Name == "fromJSON":
		ast.Patch(node, call(readName, n.Arguments...))
	// A call without arguments can get here, because expr does not check a call that is itself an
	// argument of an unknown method.
	case ok && n.Name == "toJSON" && len(n.Arguments) > 0:
		n.Arguments[0] = call(namedName, n.Arguments[0])
	case ok && n.Name == "concat":
		ast.Patch(node, call(listName, n))
	}
}

// readsJSON reports whether an expression has a call of fromJSON.
func readsJSON(n ast.Node) bool {
	return ast.Find(n, func(n ast.Node) bool {
		b, ok := n.(*ast.BuiltinNode)
		return ok && b.Name == "fromJSON"
	}) != nil
}

// reader returns the function that takes the place of fromJSON.
func reader(legacy bool) func(params ...any) (any, error) {
	box := goValue(legacy)
	return func(params ...any) (any, error) { return read(params[0], box) }
}

// read implements fromJSON. It parses the JSON text x as the value of a record is parsed, so that
// numbers keep their digits. box converts the result for the machine.
func read(x any, box func(row.Value) (any, error)) (any, error) {
	text, ok := x.(string)
	if !ok {
		return nil, fmt.Errorf("fromJSON expects a string, not %T", x)
	}
	var checked any // validate first: package lazyjson would turn a malformed or oversized part into null
	if err := json.Unmarshal([]byte(text), &checked); err != nil {
		return nil, fmt.Errorf("fromJSON: %w", err)
	}
	raw, err := lazyjson.Value([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("fromJSON: %w", err)
	}
	v, err := row.FromJSON(raw)
	if err != nil {
		return nil, err
	}
	return box(v)
}

// named encodes params[0] with string keys in its maps, so that toJSON only has to indent it.
func named(params ...any) (any, error) {
	x, err := row.Named(params[0])
	if err != nil {
		return nil, err
	}
	if text, err := stablejson.Marshal(x); err == nil {
		return json.RawMessage(text), nil
	}
	return x, nil // toJSON fails too, and reports the error under its own name
}

// list replaces the nil that concat returns for an empty list, which would become a tombstone.
func list(params ...any) (any, error) {
	if elements, ok := params[0].([]any); ok && elements == nil {
		return []any{}, nil
	}
	return params[0], nil
}
