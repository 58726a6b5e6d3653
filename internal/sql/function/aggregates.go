package function

import "github.com/weirstream/weir/internal/sql/types"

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
	}}, groupAggregates()...)}
}
