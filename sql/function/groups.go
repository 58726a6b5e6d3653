package function

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
)

// This file declares the aggregates of GROUP BY that aggregates.go does not list, and the generated
// functions that turn a collected list into the result of an aggregate such as LISTAGG. It has
// nothing to do with the type Group.

// MaxListed is the highest limit that a pipeline file can give to collect, the aggregate function
// that gathers values into a list. If compiler.whole_lists is set, a collect with exactly this
// limit keeps any number of values, up to 2 MiB.
//
// MaxCopies is the most copies of one row that the result of EXCEPT ALL or INTERSECT ALL may have.
const (
	MaxListed = 1000
	MaxCopies = 10_000
)

// groupAggregates are the variances, the lists and GROUPING.
func groupAggregates() []Function {
	return []Function{{
		Name: "STDDEV_POP", Params: "number", result: doubles,
		Doc: "The population standard deviation as a `DOUBLE`", Aggregate: "stddev_pop",
	}, {
		Name: "VAR_SAMP", Params: "number", result: doubles,
		Doc: "The sample variance as a `DOUBLE`; null below two values", Aggregate: "var_samp",
	}, {
		Name: "VAR_POP", Params: "number", result: doubles,
		Doc: "The population variance as a `DOUBLE`", Aggregate: "var_pop",
	}, {
		Name: "PERCENTILE", Params: "number, number", result: doubles, Aggregate: "percentile_cont",
		Doc: "The interpolated value at a literal fraction from 0 to 1, or an array for an `ARRAY` of fractions. " +
			"It is [exact](sql.md#percentiles)",
	}, {
		Name: "APPROX_PERCENTILE", Params: "number, number", result: doubles, Aggregate: "approx_percentile_cont",
		Doc: "The same in at most 64 KiB for a group. It [rounds](sql.md#percentiles) beyond 4,096 different values",
	}, {
		Name: "ARRAY_AGG", Params: "value", result: array, Aggregate: "collect",
		Doc: "A [list](../sql/lists.md#lists) of up to 2 MiB. It keeps nulls, except with `IGNORE NULLS`",
	}, {
		Name: "LISTAGG", Params: "string, ['literal']", result: gives(types.String), Aggregate: "collect",
		Doc: "Such a list as one string, with a comma or another separator",
	}, {
		Name: "COLLECT", Params: "any", result: counts,
		Doc:       "Such a list as a map from each value, as a string, to its count. It is empty without a value",
		Aggregate: "collect",
	}, {
		Name: "JSON_ARRAYAGG", Params: "value", result: gives(types.String),
		Doc:       "Such a list as the text of a JSON array, or `[]`. It takes `ORDER BY`, and then `NULL ON NULL`",
		Aggregate: "collect",
	}, {
		Name: "JSON_OBJECTAGG", Params: "string, value", result: gives(types.String),
		Doc:       "Such a list of `k VALUE v` as the text of a JSON object, or `{}`. A repeated key is an error",
		Aggregate: "collect",
	}, {
		Name: "GROUPING", Params: "value...", result: gives(types.BigInt), Aggregate: "grouping",
		Doc: "A bit for each argument, which is 1 if the [grouping set](../sql/lists.md#subtotals) of the row lacks it",
	}}
}

// SelectedValues is the function that computes a subquery over an array. The subquery's condition
// and value are passed as string literals. A type rule does not parse them, so package bind
// replaces the result type that is declared here by an array of the value's type.
const SelectedValues = "SELECTED_VALUES"

// groupFunctions are the generated functions for lists and for repeated rows.
func groupFunctions() []Function {
	return []Function{{
		Name: "SORTED_VALUES", Params: "collection, int, 'literal'", result: sortedValues,
		Doc: "The first field of each row, sorted by the last fields: `a` ascends, `d` descends, and a capital " +
			"puts nulls first. It fails if the number of rows shows that the array was cut at 1,000",
		Example: "SORTED_VALUES(ARRAY[NAMED_ROW('v', 1), NAMED_ROW('v', 2)], 2, 'd')", Gives: "[2,1]",
	}, {
		Name: SelectedValues, Params: "array, 'literal', 'literal', [value...]", result: likeFirst,
		Doc: "A value for each element that meets a condition. The two texts read `element`, `position`, " +
			"and the further arguments from `outer1`. A null array counts as empty",
		Example: "SELECTED_VALUES(ARRAY[1, 2], 'element > 1', 'element * outer1', 5)", Gives: "[10]",
	}, {
		Name: "SUMMED_VALUES", Params: "array", result: summedValues,
		Doc: "`SUM` of the elements", Example: "SUMMED_VALUES(ARRAY[1, NULL, 2])", Gives: "3",
	}, {
		Name: "JOINED_VALUES", Params: "collection, string", result: joinedValues,
		Doc: "The strings of an array with a separator", Example: "JOINED_VALUES(ARRAY['a', 'b'], '-')", Gives: "a-b",
	}, {
		Name: "VALUE_COUNTS", Params: "array", result: valueCounts,
		Doc: "How often each string occurs", Example: "VALUE_COUNTS(ARRAY['a', 'a'])", Gives: `{"a":2}`,
	}, {
		Name: "COUNTED_VALUES", Params: "map", result: countedValues,
		Doc: "Each key as often as its value says", Example: "COUNTED_VALUES(MAP['a', 2])", Gives: `["a","a"]`,
	}, {
		Name: "SORT_KEY", Params: "value", result: sortKey,
		Doc:     "A string that sorts as an array or a row does",
		Example: "SORT_KEY(ARRAY[9]) < SORT_KEY(ARRAY[10])", Gives: "TRUE",
	}, {
		Name: "JSON_ELEMENTS", Params: "string", result: split,
		Doc: "The elements of a JSON array as strings, or null", Example: "JSON_ELEMENTS('[1]')", Gives: `["1"]`,
	}, {
		Name: "JSON_MEMBERS", Params: "array", result: joinedValues,
		Doc:     "Merges JSON objects with different keys",
		Example: `JSON_MEMBERS(ARRAY['{"b":1}', '{"a":2}'])`, Gives: `{"a":2,"b":1}`,
	}, {
		Name: "ROW_COPIES", Params: "int", result: rowCopies,
		Doc: "The numbers from 1, up to 10,000", Example: "ROW_COPIES(3)", Gives: "[1,2,3]",
	}}
}

// sortedValues is the type rule of SORTED_VALUES(rows, count, directions). count is how many rows
// the group has, which reveals whether the array was cut at its limit. directions has one letter
// for each sort field. The sort fields are the last fields of a row, and must not be an ARRAY, a
// MAP or a ROW. The result is an array of the first field.
func sortedValues(args []Arg) (types.Type, error) {
	list := args[0].Type
	if list.Kind != types.Array || list.Element().Kind != types.Struct {
		return list, errTypes
	}
	fields, terms := list.Element().Members(), len(args[2].Text)
	if len(fields) < max(terms, 1) {
		return list, errTypes
	}
	for _, term := range fields[len(fields)-terms:] {
		if term.Type.IsComposite() {
			return list, errTypes
		}
	}
	return types.ArrayOf(fields[0].Type), nil
}

// joinedValues is the type rule of the functions that make one string of an array of strings.
func joinedValues(args []Arg) (types.Type, error) {
	if list := args[0].Type; list.Kind != types.Array || list.Element().Kind != types.String {
		return list, errTypes
	}
	return types.Of(types.String), nil
}

func summedValues(args []Arg) (types.Type, error) {
	t := args[0].Type.Element()
	if !t.IsNumber() {
		return t, errTypes
	}
	return sum([]Arg{{Type: t}})
}

func rowCopies([]Arg) (types.Type, error) { return types.ArrayOf(types.Of(types.Int)), nil }

// counts is the type rule of COLLECT. The values become the keys of a map, and so are converted to
// strings.
func counts(args []Arg) (types.Type, error) {
	if args[0].Type.Kind == types.Bytes {
		return types.Type{}, errors.New("COLLECT keeps its values as strings; write COLLECT(TO_BASE64(x))")
	}

	args[0].Type = types.Of(types.String)
	return mapOf(types.Of(types.Int)), nil
}

func valueCounts(args []Arg) (types.Type, error) {
	_, err := joinedValues(args)
	return mapOf(types.Of(types.Int)), err
}

// countedValues is the type rule of COUNTED_VALUES, which takes a map from values to their counts.
func countedValues(args []Arg) (types.Type, error) {
	if !args[0].Type.Element().IsInteger() {
		return types.Type{}, errTypes
	}
	return mapKeys(args)
}

// sortKey is the type rule of SORT_KEY. It takes any value that has no MAP and no VARIANT in it.
func sortKey(args []Arg) (types.Type, error) {
	if t := args[0].Type; t.Holds(types.Map) {
		return t, fmt.Errorf("a value of type %s has no order; sort by its parts", t)
	}
	return types.Of(types.String), checkComparable(args)
}
