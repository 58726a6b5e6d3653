package function

import "github.com/weirstream/weir/internal/facts/types"

// MaxRanks limits the N of a top-N, and MaxHops the number of windows into which one record falls.
// The verbs of a pipeline file have the same limits.
const (
	MaxRanks = 1000
	MaxHops  = 10_000
)

// rowFunctions are the generated functions that pack and unpack whole rows.
func rowFunctions() []Function {
	return []Function{{
		Name: "HOP_STARTS", Params: "time, int, int, int", result: hopStarts,
		Doc:     "The starts of the windows with a slide, an offset and a size",
		Example: "HOP_STARTS(TO_TIMESTAMP_LTZ(25), 10, 0, 20)", Gives: "[10,20]",
	}, {
		Name: "CUMULATE_ENDS", Params: "time, int, int, int", result: hopStarts,
		Doc:     "The ends of the cumulative windows with a size, an offset and a step",
		Example: "CUMULATE_ENDS(TO_TIMESTAMP_LTZ(25), 40, 0, 10)", Gives: "[30,40]",
	}, {
		Name: "UNNEST_ROWS", Params: "collection, boolean, value...", result: withPairs(types.Row),
		Doc:     "A row of names and values for each element. With true, there is at least one",
		Example: "UNNEST_ROWS(ARRAY[5], FALSE, 'id', 7)", Gives: `[{"id":7,"position":1,"element":5}]`,
	}, {
		Name: "ONLY_ROW", Params: "value, int", result: likeFirst,
		Doc:     "The value of a subquery with a number of rows. More than one row is an error",
		Example: "ONLY_ROW('a', 1)", Gives: "a",
	}, {
		Name: "RANKED_ROWS", Params: "string", result: gives(types.Row),
		Doc:     "Numbers the list of `top`",
		Example: "RANKED_ROWS('[5]')", Gives: `[{"position":1,"element":5}]`,
	}, {
		Name: "ROW_VERSION", Params: "time, int, value...", result: withPairs(types.String),
		Doc:     "A row of names and values, as a text that sorts by a time and an offset",
		Example: "ROW_VERSION(TO_TIMESTAMP_LTZ(1), 2, 'id', 7)", Gives: `v80000000000000018000000000000002{"id":7}`,
	}, {
		Name: "VERSION_ROW", Params: "string", result: gives(types.Row),
		Doc: "The row in such a text", Example: "VERSION_ROW(ROW_VERSION(TO_TIMESTAMP_LTZ(1), 2, 'id', 7))",
		Gives: `{"id":7}`,
	}}
}

// hopStarts is the rule of HOP_STARTS and CUMULATE_ENDS, which both list window bounds.
func hopStarts([]Arg) (types.Type, error) { return types.ArrayOf(types.Of(types.Timestamp)), nil }

// withPairs returns the rule of a function whose first two arguments are followed by pairs of a
// field name and a value.
func withPairs(result types.Kind) rule {
	return func(args []Arg) (types.Type, error) {
		_, err := valuesOf(args[2:])
		return types.Of(result), err
	}
}
