package function

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
)

// FromJSONB is the function that reads a column with a VARIANT from Debezium.
const FromJSONB = "FROM_JSONB"

// generated returns the functions that the compiler writes for keys, formats, time zones, windows
// and lists. They are declared like any other, because a pipeline file holds them as SQL text.
func generated() Group {
	functions := generatedFunctions()
	for i := range functions {
		functions[i].isGenerated = true
	}
	return Group{"Functions that EXPLAIN prints", "", functions}
}

func generatedFunctions() []Function {
	return append([]Function{{
		Name: "ROW", Params: "[value...]", result: comparing(gives(types.Row)),
		Doc:     "In a pipeline file, a key, which is a JSON array",
		Example: "ROW('a', NULL)", Gives: `["a",null]`,
	}, {
		Name: "KEY_OBJECT", Params: "string, value...", result: gives(types.String),
		Doc: "The JSON key of a sink, from names and values", Example: "KEY_OBJECT('id', 7)", Gives: `{"id":7}`,
	}, {
		Name: "JSON_TIME", Params: "value, 'literal'", result: written,
		Doc:     "A time or bytes as a sink writes them, with the text between date and hour",
		Example: "JSON_TIME(TO_TIMESTAMP_LTZ(500), 'T')", Gives: "1970-01-01T00:00:00.5Z",
	}, {
		Name: "REFUSE_NULL", Params: "boolean, 'literal'", result: gives(types.Boolean),
		Doc:     "Fails if the condition says that the named `NOT NULL` column gets null",
		Example: "REFUSE_NULL(7 IS NULL, 'orders.id')", Gives: "TRUE",
	}, {
		Name: "RAW_BYTES", Params: "bytes", result: gives(types.String),
		Doc: "Bytes as the format `raw` writes them", Example: "RAW_BYTES(X'6162')", Gives: "ab",
	}, {
		Name: "TO_RAW", Params: "any, 'literal'", result: toRaw,
		Doc:     "The bytes of a number or a boolean in a format such as `int32`, `float64` or `bool`",
		Example: "HEX(TO_RAW(258, 'int16'))", Gives: "0102",
	}, {
		Name: "FROM_RAW", Params: "bytes, 'literal'", result: fromRaw,
		Doc: "The reverse", Example: "FROM_RAW(X'3FC00000', 'float32')", Gives: "1.5",
	}, {
		Name: "JSON_PATH", Params: "string, string, 'literal', any, any, 'literal'", result: jsonPath,
		Doc:     "Reads a path, with the values for `ON EMPTY` and `ON ERROR`, and the cases that fail",
		Example: "JSON_PATH('{}', 'lax $.a', 'VALUE', 'none', NULL, 'ERROR')", Gives: "none",
	}, {
		Name: FromJSONB, Params: "value", result: unify,
		Doc:     "Parses each `VARIANT` that is a string of JSON, which is how Debezium writes a document",
		Example: `FROM_JSONB(CAST('{"a": 1}' AS VARIANT))['a']`, Gives: "1",
	}, {
		Name: "TO_LOCAL", Params: "time, 'literal'", result: toLocal,
		Doc:     "The time that the clocks of a zone show at an instant",
		Example: "TO_LOCAL(TO_TIMESTAMP_LTZ(0), 'Asia/Tokyo')", Gives: "1970-01-01 09:00:00.000",
	}, {
		Name: "FROM_LOCAL", Params: "any, 'literal', [int]", result: fromLocal,
		Doc:     "The reverse, for a time or a string. The number is the precision",
		Example: "FROM_LOCAL('1970-01-01 09:00:00', 'Asia/Tokyo')", Gives: "1970-01-01 00:00:00.000",
	}, {
		Name: implied.FromLocal, Params: "any, 'literal', [int]", result: fromLocal,
		Doc: "The same, with null for a string that is no time. " +
			"`IMPLIED_CAST` and `IMPLIED_LENIENT_CAST` are such forms of `CAST`",
		Example: "IMPLIED_FROM_LOCAL('', 'Asia/Tokyo')", Gives: "NULL",
	}, {
		Name: "WINDOW_START", Params: "time, int, int", result: gives(types.Timestamp),
		Doc:     "The start of the window with a size and an offset in milliseconds",
		Example: "WINDOW_START(TO_TIMESTAMP_LTZ(2500), 1000, 100)", Gives: "1970-01-01 00:00:02.100",
	}}, slices.Concat(nanRules(), rowFunctions(), groupFunctions())...)
}

// nanRules returns the rules that keep the meaning of NaN in a rewritten query.
func nanRules() []Function {
	return []Function{{
		Name: implied.NaNGreatest, Params: "boolean", result: gives(types.Boolean),
		Doc:     "A comparison in which NaN is the greatest number, and equals itself",
		Example: "NAN_GREATEST(1 < CAST('NaN' AS DOUBLE))", Gives: "TRUE",
	}, {
		Name: implied.NaNHolds, Params: "boolean", result: gives(types.Boolean),
		Doc: "A comparison that is true for NaN", Example: "NAN_HOLDS(1 > CAST('NaN' AS DOUBLE))", Gives: "TRUE",
	}, {
		Name: implied.NaNAsNull, Params: "any", result: unify,
		Doc: "Null for NaN, and otherwise the value", Example: "NAN_AS_NULL(CAST('NaN' AS DOUBLE))", Gives: "NULL",
	}}
}
