package function

import "github.com/weirstream/weir/internal/sql/types"

func documents() Group {
	const doc = "A path starts with `$`, and has the steps `.name`, `[\"name\"]` and `[0]`. Invalid JSON has nothing at any path."
	return Group{"JSON", doc, []Function{{
		Name: "JSON_VALUE", Params: "string, 'literal'", result: gives(types.String),
		Doc:     "The string, number or boolean at a path, or null. `RETURNING type` converts it",
		Example: `JSON_VALUE('{"a":[5,6]}', '$.a[1]')`, Gives: "6",
	}, {
		Name: "JSON_QUERY", Params: "string, 'literal'", result: gives(types.String),
		Doc: "The object or array at a path, or null", Example: `JSON_QUERY('{"a":[5,6]}', '$.a')`, Gives: "[5,6]",
	}, {
		Name: "JSON_EXISTS", Params: "string, 'literal'", result: gives(types.Boolean),
		Doc: "Whether the path has a value other than null", Example: `JSON_EXISTS('{"a":1}', '$.b')`, Gives: "FALSE",
	}, {
		Name: "JSON_OBJECT", Params: "[value...]", result: jsonObject,
		Doc:     "The text of an object, sorted by key. `ABSENT ON NULL` leaves nulls out",
		Example: "JSON_OBJECT('b' VALUE NULL, KEY 'a' VALUE JSON_ARRAY(1))", Gives: `{"a":[1],"b":null}`,
	}, {
		Name: "JSON_ARRAY", Params: "[value...]", result: gives(types.String),
		Doc: "The text of an array. `NULL ON NULL` keeps nulls", Example: "JSON_ARRAY(1, NULL, 'a')", Gives: `[1,"a"]`,
	}}}
}
