package function

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
)

// nested returns the basic functions that build arrays, maps and rows, and read their elements.
func nested() Group {
	const doc = "A `value` is of any type, nested or not. A result has at most 16 MiB."
	return Group{"Arrays, maps and rows", doc, []Function{{
		Name: "ARRAY", Params: "value...", result: array,
		Doc: "An array", Example: "ARRAY[1, 2.5, NULL]", Gives: "[1.0,2.5,null]",
	}, {
		Name: "MAP", Params: "value, value...", result: mapping,
		Doc: "A map of keys and values. The last value of a key wins", Example: "MAP['b', 1, 'a', 2]", Gives: `{"a":2,"b":1}`,
	}, {
		Name: "NAMED_ROW", Params: "'literal', value...", result: namedRow,
		Doc:     "A row of names and values. In a script, `ROW(a, b)` has the names `EXPR$0` and `EXPR$1`",
		Example: "NAMED_ROW('id', 7).id", Gives: "7",
	}, {
		Name: "ITEM", Params: "value, any", result: item,
		Doc: "An element counted from 1, or the value of a key; null if there is none", Example: "ARRAY[5, 6][2]", Gives: "6",
	}, {
		Name: "CARDINALITY", Params: "collection", result: gives(types.Int),
		Doc: "The size of an array or a map", Example: "CARDINALITY(ARRAY[5, NULL])", Gives: "2",
	}, {
		Name: "ARRAY_CONTAINS", Params: "collection, value", result: comparing(contains),
		Doc: "Whether an array has a value, which may be null", Example: "ARRAY_CONTAINS(ARRAY[5, NULL], NULL)",
		Gives: "TRUE",
	}, {
		Name: "SPLIT", Params: "string, string", result: split,
		Doc: "The parts between separators", Example: "SPLIT('a,,b', ',')", Gives: `["a","","b"]`,
	}}}
}

var errUntyped = errors.New("a NULL in an ARRAY, a MAP or a ROW needs a type; write CAST(NULL AS ...)")

// split is the type rule of the functions that return an array of strings.
func split([]Arg) (types.Type, error) { return types.ArrayOf(types.Of(types.String)), nil }

// array is the type rule of ARRAY[value, ...] and ARRAY_AGG. The values get their common type,
// which cannot be found if all are bare NULLs.
func array(args []Arg) (types.Type, error) {
	t, err := unify(args)
	if err == nil && t.Kind == types.Null {
		err = errUntyped
	}
	return types.ArrayOf(t), err
}

// valuesOf returns the values among pairs of a name and a value.
func valuesOf(args []Arg) (values []Arg, err error) {
	for pair := range slices.Chunk(args, 2) {
		if len(pair) < 2 || pair[0].Type.Kind != types.String {
			return nil, errors.New("expected pairs of a STRING and a value")
		}
		values = append(values, pair[1])
	}
	return values, nil
}

var errMapKey = errors.New("the key of a MAP cannot be an ARRAY, a MAP or a ROW; convert it with JSON_STRING")

// mapping is the type rule of MAP[key, value, ...]. It converts all keys to one type, and all
// values to another. If all keys are NULL, their type is STRING.
func mapping(args []Arg) (types.Type, error) {
	if len(args)%2 != 0 {
		return types.Type{}, errors.New("expected pairs of a key and a value")
	}

	var keys, values []Arg
	for pair := range slices.Chunk(args, 2) {
		keys, values = append(keys, pair[0]), append(values, pair[1])
	}
	key, err := unify(keys)
	switch {
	case err != nil:
		return key, err
	case key.IsNested():
		return key, errMapKey
	case key.Kind == types.Variant:
		return key, key.CheckComparable()
	case key.Kind == types.Null:
		key = types.Of(types.String)
	}

	list, err := array(values)
	for pair := range slices.Chunk(args, 2) {
		pair[0].Type, pair[1].Type = key, list.Element()
	}
	return types.MapOf(key, list.Element()), err
}

// valueOfKey returns the type of map[key], whose arguments are the map and the key. It converts the
// map's keys and that key to their common type. Integers need no conversion, because a map holds its
// keys as JSON names, and an integer has the same text in every integer type. valueOfKey fails if the
// conversion would round the key.
func valueOfKey(args []Arg) (types.Type, error) {
	of, by := args[0].Type, args[1].Type
	key, ok := types.Common(of.Key(), by)
	if !ok || key.Kind == types.Decimal && key.Scale < by.Scale {
		return of, fmt.Errorf("the keys of the MAP are of type %s, and this one is of type %s; use CAST", of.Key(), by)
	}
	if !key.IsInteger() {
		args[0].Type, args[1].Type = types.MapOf(key, of.Element()), key
	}
	return of.Element(), nil
}

// namedRow is the type rule of NAMED_ROW('name', value, ...).
func namedRow(args []Arg) (types.Type, error) {
	values, err := valuesOf(args)
	var fields []types.Member
	// An argument that is no literal has an empty Text, so the empty name counts as taken.
	taken := map[string]bool{"": true}
	for i, v := range values {
		name := args[2*i].Text
		if taken[name] {
			err = errors.New("the names of a row must be different literals")
		} else if v.Type.Kind == types.Null {
			err = errUntyped
		}
		fields, taken[name] = append(fields, types.Member{Name: name, Type: v.Type}), true
	}
	return types.Nest(types.Struct, fields...), err
}

// item is the type rule of array[number], map[key] and row.field. The first argument is the
// container, and the second selects its part.
func item(args []Arg) (types.Type, error) {
	of, by := args[0].Type, args[1].Type
	if of.Kind == types.Map {
		return valueOfKey(args)
	}
	if of.Kind == types.Variant && (by.IsInteger() || by.Kind == types.String) {
		return of, nil
	}
	if of.Kind == types.Array && by.IsInteger() {
		return of.Element(), nil
	}
	for _, m := range of.Members() {
		if of.Kind == types.Struct && by.Kind == types.String && m.Name == args[1].Text {
			return m.Type, nil
		}
	}
	return of, errors.New("expected array[number], map['key'] or row.field; for JSON in a STRING, use JSON_VALUE")
}

// contains is the type rule of ARRAY_CONTAINS(array, value). It converts the elements and the value
// to their common type.
func contains(args []Arg) (types.Type, error) {
	common, ok := types.Common(args[0].Type.Element(), args[1].Type)
	if !ok || args[0].Type.Kind != types.Array {
		return common, errTypes
	}
	args[0].Type, args[1].Type = types.ArrayOf(common), common
	return types.Of(types.Boolean), nil
}

// jsonObject is the type rule of JSON_OBJECT. The first argument tells whether nulls are written,
// and pairs of a name and a value follow.
func jsonObject(args []Arg) (types.Type, error) {
	_, err := valuesOf(args[1:])
	return types.Of(types.String), err
}

// written is the type rule of JSON_TIME, which turns the times and bytes in a value into strings.
func written(args []Arg) (types.Type, error) { return args[0].Type.Written(), nil }
