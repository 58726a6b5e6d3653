package function

import (
	"github.com/weirstream/weir/internal/facts/types"
)

// variants returns the functions that make and read values of the type VARIANT.
func variants() Group {
	const doc = "A [`VARIANT`](sql.md#variant) holds any JSON value. A path is that of the JSON functions."
	return Group{"VARIANT", doc, []Function{{
		Name: "PARSE_JSON", Params: "string, [boolean]", result: gives(types.Variant),
		Doc: "The value of a JSON text. Invalid JSON is a record error. So is a repeated name, " +
			"unless the second argument is true: then its last value counts",
		Example: `PARSE_JSON('{"a": [1.50]}')`, Gives: `{"a":[1.50]}`,
	}, {
		Name: "TRY_PARSE_JSON", Params: "string, [boolean]", result: gives(types.Variant),
		Doc: "The same, with null in place of an error", Example: "TRY_PARSE_JSON('{')", Gives: "NULL",
	}, {
		Name: "VARIANT_GET", Params: "variant, string, ['literal']", result: gives(types.Variant),
		Doc:     "The value at a path, or null. The third argument is a type to cast it to",
		Example: `VARIANT_GET(PARSE_JSON('{"a":[5,6]}'), '$.a[1]', 'INT')`, Gives: "6",
	}, {
		Name: "TRY_VARIANT_GET", Params: "variant, string, ['literal']", result: gives(types.Variant),
		Doc:     "The same, with null if the cast fails or a computed path is invalid",
		Example: `TRY_VARIANT_GET(PARSE_JSON('{"a":"x"}'), '$.a', 'INT')`, Gives: "NULL",
	}, {
		Name: "VARIANT_EXISTS", Params: "variant, string", result: gives(types.Boolean),
		Doc:     "Whether the path has a value, which may be null",
		Example: `VARIANT_EXISTS(PARSE_JSON('{"a":null}'), '$.a')`, Gives: "TRUE",
	}, {
		Name: "VARIANT_KEYS", Params: "variant", result: split,
		Doc:     "The sorted names of an object, or null for another value",
		Example: `VARIANT_KEYS(PARSE_JSON('{"b":1,"a":2}'))`, Gives: `["a","b"]`,
	}, {
		Name: "VARIANT_TYPE", Params: "variant", result: gives(types.String),
		Doc: "`OBJECT`, `ARRAY`, `STRING`, `BOOLEAN`, the narrowest integer type, `DECIMAL`, " +
			"or `DOUBLE` for a number with an exponent or more than 38 digits",
		Example: "VARIANT_TYPE(PARSE_JSON('300'))", Gives: "SMALLINT",
	}}}
}

// comparing restricts a rule to arguments that can be compared with each other.
func comparing(r rule) rule {
	return func(args []Arg) (types.Type, error) {
		if err := checkComparable(args); err != nil {
			return types.Type{}, err
		}
		return r(args)
	}
}

func checkComparable(args []Arg) error {
	for _, a := range args {
		if err := a.Type.CheckComparable(); err != nil {
			return err
		}
	}
	return nil
}
