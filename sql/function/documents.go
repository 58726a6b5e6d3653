package function

import (
	"errors"

	"github.com/weirstream/weir/internal/facts/types"
)

// documents returns the functions that read and build JSON documents in strings.
func documents() Group {
	const doc = "A path starts with `$`, and has the steps `.name`, `[\"name\"]` and `[0]`. " +
		"It may come from a column, and is then a record error if it is invalid. Invalid JSON has nothing at any path." +
		"\n\n`JSON_VALUE(doc, 'lax $.a' DEFAULT 'none' ON EMPTY ERROR ON ERROR)` says what a missing value gives.\n" +
		"`ON EMPTY` applies if the path starts with `lax`, and otherwise `ON ERROR` does.\n" +
		"`JSON_QUERY` takes `EMPTY ARRAY` or `EMPTY OBJECT` there, after `WITH [CONDITIONAL] ARRAY WRAPPER`.\n" +
		"`JSON_EXISTS` takes `TRUE`, `FALSE`, `UNKNOWN` or `ERROR` before `ON ERROR`.\n" +
		"A value that `RETURNING` cannot convert gives null even with a `DEFAULT`, and fails with `ERROR ON ERROR`."
	return Group{"JSON", doc, []Function{{
		Name: "JSON_VALUE", Params: "string, string", result: gives(types.String),
		Doc:     "The string, number or boolean at a path, or null. `RETURNING type` converts it",
		Example: `JSON_VALUE('{"a":[5,6]}', '$.a[1]')`, Gives: "6",
	}, {
		Name: "JSON_QUERY", Params: "string, string", result: gives(types.String),
		Doc:     "The object or array at a path, or null. `RETURNING ARRAY<STRING>` gives the elements of an array",
		Example: `JSON_QUERY('{"a":[5,6]}', '$.a')`, Gives: "[5,6]",
	}, {
		Name: "JSON_EXISTS", Params: "string, string", result: gives(types.Boolean),
		Doc: "Whether the path has a value other than null", Example: `JSON_EXISTS('{"a":1}', '$.b')`, Gives: "FALSE",
	}, {
		Name: "JSON_TYPE", Params: "json", result: gives(types.String),
		Doc:     "`object`, `array`, `string`, `number`, `boolean` or `null`, for a JSON text or a `VARIANT`",
		Example: "JSON_TYPE('1.5')", Gives: "number",
	}, {
		Name: "JSON_KEYS", Params: "json", result: split,
		Doc:     "The sorted names of an object, or null for another value",
		Example: `JSON_KEYS('{"b":1,"a":2}')`, Gives: `["a","b"]`,
	}, {
		Name: "JSON_OBJECT", Params: "[value...]", result: jsonObject,
		Doc:     "The text of an object, sorted by key. `ABSENT ON NULL` leaves nulls out",
		Example: "JSON_OBJECT('b' VALUE NULL, KEY 'a' VALUE JSON_ARRAY(1))", Gives: `{"a":[1],"b":null}`,
	}, {
		Name: "JSON_ARRAY", Params: "[value...]", result: gives(types.String),
		Doc: "The text of an array. `NULL ON NULL` keeps nulls", Example: "JSON_ARRAY(1, NULL, 'a')", Gives: `[1,"a"]`,
	}, {
		Name: "JSON", Params: "string", result: gives(types.String),
		Doc:     "Marks text as JSON, so that the two functions above do not quote it",
		Example: "JSON_ARRAY(JSON('[1, 2]'))", Gives: "[[1,2]]",
	}, {
		Name: "JSON_STRING", Params: "value", result: gives(types.String),
		Doc: "A value as JSON, sorted by key", Example: "JSON_STRING(MAP['a', 1])", Gives: `{"a":1}`,
	}, {
		Name: "JSON_QUOTE", Params: "string", result: gives(types.String),
		Doc: "A JSON string in ASCII", Example: "JSON_QUOTE('thé')", Gives: `"th\u00e9"`,
	}, {
		Name: "JSON_UNQUOTE", Params: "string", result: gives(types.String),
		Doc:     "The content of a JSON string. Other text stays as it is",
		Example: `JSON_UNQUOTE('"tea"')`, Gives: "tea",
	}}}
}

// jsonPath gives the result type of JSON_PATH, which generated.go declares. The parser writes that
// function for the SQL syntax of JSON_VALUE, JSON_QUERY and JSON_EXISTS. Its arguments begin with the
// document, the path, the kind of result, and the values for ON EMPTY and ON ERROR. jsonPath checks
// the kind, and converts those two values to the type of the result.
func jsonPath(args []Arg) (types.Type, error) {
	result := types.Of(types.String)
	switch args[2].Text {
	case "VALUE", "QUERY", "ELEMENTS", "ARRAY", "WRAPPED":
	case "EXISTS":
		result = types.Of(types.Boolean)
	default:
		return result, errors.New("the third argument of JSON_PATH is VALUE, QUERY, ELEMENTS, ARRAY, WRAPPED or EXISTS")
	}

	if !types.Castable(args[3].Type, result) || !types.Castable(args[4].Type, result) {
		return result, errTypes
	}
	args[3].Type, args[4].Type = result, result
	return result, nil
}
