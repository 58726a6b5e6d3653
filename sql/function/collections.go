package function

import (
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
)

// This file declares the functions that take arrays and maps. nested.go has those that build such
// values and select their elements.

func arrayFunctions() Group {
	const doc = "Positions count from 1. Where elements are compared with each other, null equals null."
	return Group{"Functions of arrays", doc, []Function{{
		Name: "ARRAY_APPEND", Params: "array, value", result: withElement,
		Doc: "Adds a value, which may be null, at the end", Example: "ARRAY_APPEND(ARRAY[1], 2)", Gives: "[1,2]",
	}, {
		Name: "ARRAY_PREPEND", Params: "array, value", result: withElement,
		Doc: "The same at the start", Example: "ARRAY_PREPEND(ARRAY[1], NULL)", Gives: "[null,1]",
	}, {
		Name: "ARRAY_REMOVE", Params: "array, value", result: withoutElement,
		Doc:     "Removes each occurrence of a value, which may be null",
		Example: "ARRAY_REMOVE(ARRAY[1, 2, 1], 1)", Gives: "[2]",
	}, {
		Name: "ARRAY_POSITION", Params: "array, value", result: comparing(elementPosition),
		Doc: "The first occurrence of a value, or 0", Example: "ARRAY_POSITION(ARRAY[5, 6], 6)", Gives: "2",
	}, {
		Name: "ARRAY_CONCAT", Params: "array...", result: unify,
		Doc: "The arrays in a row", Example: "ARRAY_CONCAT(ARRAY[1], ARRAY[1, 2])", Gives: "[1,1,2]",
	}, {
		Name: "ARRAY_DISTINCT", Params: "array", result: comparing(likeFirst),
		Doc: "The first occurrence of each element", Example: "ARRAY_DISTINCT(ARRAY[2, 1, 2])", Gives: "[2,1]",
	}, {
		Name: "ARRAY_UNION", Params: "array, array", result: comparing(unify),
		Doc: "The distinct elements of either array", Example: "ARRAY_UNION(ARRAY[1], ARRAY[1, 2])", Gives: "[1,2]",
	}, {
		Name: "ARRAY_INTERSECT", Params: "array, array", result: comparing(unify),
		Doc:     "The distinct elements that both arrays have",
		Example: "ARRAY_INTERSECT(ARRAY[1, 2], ARRAY[2])", Gives: "[2]",
	}, {
		Name: "ARRAY_EXCEPT", Params: "array, array", result: comparing(unify),
		Doc:     "The distinct elements that only the first array has",
		Example: "ARRAY_EXCEPT(ARRAY[1, 2], ARRAY[2])", Gives: "[1]",
	}, {
		Name: "ARRAY_REVERSE", Params: "array", result: likeFirst,
		Doc: "The elements in reverse order", Example: "ARRAY_REVERSE(ARRAY[1, 2])", Gives: "[2,1]",
	}, {
		Name: "ARRAY_SLICE", Params: "array, int, [int]", result: likeFirst,
		Doc:     "The elements from one position to another. A negative position counts from the end",
		Example: "ARRAY_SLICE(ARRAY[5, 6, 7], 2, -1)", Gives: "[6,7]",
	}, {
		Name: "ARRAY_SORT", Params: "array, [boolean], [boolean]", result: ordered(likeFirst),
		Doc:     "Sorts. The flags mean ascending and nulls first. By default, null is the least value",
		Example: "ARRAY_SORT(ARRAY[1, NULL, 2], FALSE)", Gives: "[2,1,null]",
	}, {
		Name: "ARRAY_MIN", Params: "array", result: ordered(element),
		Doc: "The least element that is not null", Example: "ARRAY_MIN(ARRAY[2, NULL, 1])", Gives: "1",
	}, {
		Name: "ARRAY_MAX", Params: "array", result: ordered(element),
		Doc: "The greatest element", Example: "ARRAY_MAX(ARRAY[2, NULL, 1])", Gives: "2",
	}, {
		Name: "ARRAY_JOIN", Params: "array, string, [string]", result: joinedValues,
		Doc:     "Joins strings with a separator. It skips nulls, or writes the third argument for them",
		Example: "ARRAY_JOIN(ARRAY['a', NULL], '-', '?')", Gives: "a-?",
	}, {
		Name: "ELEMENT", Params: "array", result: element,
		Doc:     "The only element, or null. More elements are a record error",
		Example: "ELEMENT(ARRAY[5])", Gives: "5",
	}}}
}

func mapFunctions() Group {
	const doc = "A map is sorted by the text of its keys. The last value of a key wins."
	return Group{"Functions of maps", doc, []Function{{
		Name: "MAP_KEYS", Params: "map", result: mapKeys,
		Doc: "The keys", Example: "MAP_KEYS(MAP['b', 1, 'a', 2])", Gives: `["a","b"]`,
	}, {
		Name: "MAP_VALUES", Params: "map", result: mapValues,
		Doc: "The values", Example: "MAP_VALUES(MAP['b', 1, 'a', 2])", Gives: "[2,1]",
	}, {
		Name: "MAP_ENTRIES", Params: "map", result: mapEntries,
		Doc: "A row for each key", Example: "MAP_ENTRIES(MAP['a', 1])", Gives: `[{"key":"a","value":1}]`,
	}, {
		Name: "MAP_UNION", Params: "map...", result: unify,
		Doc: "The entries of all maps", Example: "MAP_UNION(MAP['a', 1], MAP['a', 2])", Gives: `{"a":2}`,
	}, {
		Name: "MAP_FROM_ARRAYS", Params: "array, array", result: mapFromArrays,
		Doc:     "A map of keys and equally many values",
		Example: "MAP_FROM_ARRAYS(ARRAY['a'], ARRAY[1])", Gives: `{"a":1}`,
	}}}
}

func mapOf(value types.Type) types.Type { return types.Nest(types.Map, types.Member{Type: value}) }

// element gives the type of the values in the first argument.
func element(args []Arg) (types.Type, error) {
	if !args[0].Type.IsNested() {
		return types.Type{}, errTypes
	}
	return args[0].Type.Element(), nil
}

// withElement converts the elements of an array and a value to their common type.
func withElement(args []Arg) (types.Type, error) {
	_, err := contains(args)
	return args[0].Type, err
}

// withoutElement is the rule of ARRAY_REMOVE(array, value). Removing the nulls compares no values.
func withoutElement(args []Arg) (types.Type, error) {
	if args[1].Type.Kind == types.Null && args[0].Type.Holds(types.Variant) {
		return args[0].Type, nil
	}
	return comparing(withElement)(args)
}

// elementPosition is the rule of ARRAY_POSITION(array, value), which converts its arguments as
// ARRAY_CONTAINS does.
func elementPosition(args []Arg) (types.Type, error) {
	_, err := contains(args)
	return types.Of(types.Int), err
}

// ordered restricts a rule to arrays whose elements have an order.
func ordered(r rule) rule {
	return func(args []Arg) (types.Type, error) {
		if t := args[0].Type.Element(); t.IsComposite() {
			return t, fmt.Errorf("the elements of type %s cannot be compared by size; use an array of one of its parts", t)
		}
		return r(args)
	}
}

func mapKeys(args []Arg) (types.Type, error) { return types.ArrayOf(args[0].Type.Key()), nil }

func mapValues(args []Arg) (types.Type, error) {
	value, err := element(args)
	return types.ArrayOf(value), err
}

func mapEntries(args []Arg) (types.Type, error) {
	value, err := element(args)
	key := types.Member{Name: "key", Type: args[0].Type.Key()}
	return types.ArrayOf(types.Nest(types.Struct, key, types.Member{Name: "value", Type: value})), err
}

// mapFromArrays is the rule of MAP_FROM_ARRAYS(keys, values).
func mapFromArrays(args []Arg) (types.Type, error) {
	key, err := element(args)
	if err != nil {
		return key, err
	}
	if key.IsNested() {
		return key, errMapKey
	}
	if err := key.CheckComparable(); err != nil {
		return key, err
	}

	value, err := element(args[1:])
	return types.MapOf(key, value), err
}
