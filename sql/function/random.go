package function

import "github.com/weirstream/weir/internal/facts/types"

// These name the built-in functions that supply a random seed, a UUID and the current watermark. An
// operator with the verb apply calls them once for each row, as it calls a user's function. No
// function of a script can have such a name.
const (
	SuppliedRandom    = "weir-random"
	SuppliedUUID      = "weir-uuid"
	SuppliedWatermark = "weir-watermark"
)

func randomNumbers() Group {
	const doc = "In a script, `RAND()`, `RAND_INTEGER(bound)` and `UUID()` give each row a " +
		"[new value](sql.md#random-values).\n" +
		"With a column as the seed, a number depends only on that column. A script ignores a constant seed.\n" +
		"[`CURRENT_WATERMARK(time)`](sql.md#the-current-watermark) also needs a script."
	return Group{"Random values", doc, []Function{{
		Name: "RAND", Params: "int", result: gives(types.Double),
		Doc: "A number from 0 to below 1, for a seed", Example: "RAND(id) < 1", Gives: "TRUE",
	}, {
		Name: "RAND_INTEGER", Params: "int, int", result: gives(types.Int),
		Doc: "An integer from 0 to below a bound, for a seed", Example: "RAND_INTEGER(id, 1)", Gives: "0",
	}}}
}
