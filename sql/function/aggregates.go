package function

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
)

// aggregates returns all aggregates: the basic ones, and those of derivedAggregates and
// groupAggregates.
func aggregates() Group {
	const doc = "Aggregates skip nulls. Without a value, `COUNT` gives 0 and the others give null, " +
		"unless the table says otherwise. Each takes `FILTER (WHERE ...)`."
	return Group{"Aggregates", doc, append([]Function{{
		Name: "COUNT", Params: "[value]", result: gives(types.BigInt),
		Doc: "The number of values; also `COUNT(*)` and `COUNT(DISTINCT x)`", Aggregate: "count",
	}, {
		Name: "SUM", Params: "number", result: sum,
		Doc: "The sum", Aggregate: "sum",
	}, {
		Name: "AVG", Params: "number", result: average,
		Doc: "The mean. That of integers is truncated", Aggregate: "avg",
	}, {
		Name: "MIN", Params: "any", result: likeFirst,
		Doc: "The least value", Aggregate: "min",
	}, {
		Name: "MAX", Params: "any", result: likeFirst,
		Doc: "The greatest value", Aggregate: "max",
	}, {
		Name: "STDDEV_SAMP", Params: "number", result: doubles,
		Doc: "The sample standard deviation as a `DOUBLE`; null below two values", Aggregate: "stddev",
	}, {
		Name: "FIRST_VALUE", Params: "value", result: likeFirst,
		Doc:       "The first value of a stream, or the [oldest of changing rows](joins.md#first-and-last-values)",
		Aggregate: "first",
	}, {
		Name: "LAST_VALUE", Params: "value", result: likeFirst,
		Doc: "The last value of a stream, or the newest of changing rows", Aggregate: "last",
	}}, slices.Concat(derivedAggregates(), groupAggregates())...)}
}

// derivedAggregates returns aggregates that users know from other SQL systems. They have no
// implementation of their own: package bind rewrites each to the one named in its field Aggregate.
func derivedAggregates() []Function {
	return []Function{{
		Name: "COUNT_IF", Params: "boolean", result: gives(types.BigInt), Aggregate: "count",
		Doc: "The number of rows for which the condition is true, or 0",
	}, {
		Name: "BOOL_OR", Params: "boolean", result: likeFirst, Aggregate: "max",
		Doc: "Whether any value is true",
	}, {
		Name: "BOOL_AND", Params: "boolean", result: likeFirst, Aggregate: "min",
		Doc: "Whether all values are true",
	}, {
		Name: "MAX_BY", Params: "value, value", result: firstByOrder, Aggregate: "max",
		Doc: "The first argument of the row with the greatest second one. It skips a row in which either is null. " +
			"Of tied rows, it takes the greatest value",
	}, {
		Name: "MIN_BY", Params: "value, value", result: firstByOrder, Aggregate: "min",
		Doc: "The same for the least second argument. Of tied rows, it takes the least value",
	}, {
		Name: "MEDIAN", Params: "number", result: doubles, Aggregate: "percentile_cont",
		Doc: "`PERCENTILE(x, 0.5)`, as a `DOUBLE`",
	}, {
		Name: "STRING_AGG", Params: "string, ['literal']", result: gives(types.String), Aggregate: "collect",
		Doc: "Another name for `LISTAGG`",
	}}
}

// firstByOrder is the type rule of MAX_BY(value, order) and MIN_BY. The result has the type of the
// value, and the order must be sortable.
func firstByOrder(args []Arg) (types.Type, error) {
	_, err := sortKey(args[1:])
	return args[0].Type, err
}
