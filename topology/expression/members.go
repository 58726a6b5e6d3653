package expression

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/expr-lang/expr/ast"
)

// Go randomizes the iteration order of maps. A replayed record must produce the same result, so
// functions that list members sort them by key.

const orderedName = "$ordered"

// orderMembers patches a syntax tree, so that each function that lists the members of a map gets
// them in order.
type orderMembers struct{}

// Visit implements ast.Visitor.
func (orderMembers) Visit(node *ast.Node) {
	n, ok := (*node).(*ast.BuiltinNode)
	if !ok || n.Name != "keys" && n.Name != "values" && n.Name != "toPairs" {
		return
	}
	ast.Patch(node, call(orderedName, append([]ast.Node{&ast.StringNode{Value: n.Name}}, n.Arguments...)...))
}

// ordered lists the members of the map params[1] in the order of its keys. params[0] names the
// function that it replaces: keys, values or toPairs.
func ordered(params ...any) (any, error) {
	function, members := params[0].(string), reflect.ValueOf(params[1])
	if members.Kind() != reflect.Map {
		return nil, fmt.Errorf("%s expects an object, not %s", function, typeName(fmt.Sprintf("%T", params[1])))
	}
	keys := members.MapKeys()
	slices.SortFunc(keys, compareKeys)
	list := make([]any, len(keys))
	for i, key := range keys {
		value := members.MapIndex(key).Interface()
		switch function {
		case "keys":
			list[i] = key.Interface()
		case "values":
			list[i] = value
		default:
			list[i] = []any{key.Interface(), value}
		}
	}
	return list, nil
}

// compareKeys orders ints by number and has them first; all else goes by its text. Keys of groupBy may be of any type.
func compareKeys(a, b reflect.Value) int {
	x, y := a.Interface(), b.Interface()
	n, isInt := asInt(x)
	m, isIntToo := asInt(y)
	switch {
	case isInt && isIntToo:
		return cmp.Compare(n, m)
	case isInt:
		return -1
	case isIntToo:
		return 1
	}
	return cmp.Or(cmp.Compare(fmt.Sprint(x), fmt.Sprint(y)), cmp.Compare(fmt.Sprintf("%T", x), fmt.Sprintf("%T", y)))
}
