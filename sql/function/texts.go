package function

import "github.com/weirstream/weir/internal/facts/types"

func texts() Group {
	const doc = "Positions count code points from 1. A result has at most 16 MiB."
	return Group{"Text", doc, []Function{{
		Name: "CONCAT", Params: "string...", result: gives(types.String),
		Doc: "The strings in a row", Example: "CONCAT('a', 'b')", Gives: "ab",
	}, {
		Name: "CONCAT_WS", Params: "string, string...", result: gives(types.String),
		Doc: "Joins with the first argument, and skips nulls", Example: "CONCAT_WS('-', 'a', NULL, 'b')", Gives: "a-b",
	}, {
		Name: "UPPER", Params: "string", result: gives(types.String),
		Doc: "Upper case", Example: "UPPER('thé')", Gives: "THÉ",
	}, {
		Name: "LOWER", Params: "string", result: gives(types.String),
		Doc: "Lower case", Example: "LOWER('TEA')", Gives: "tea",
	}, {
		Name: "CHAR_LENGTH", Params: "string", result: gives(types.Int),
		Doc: "The number of code points", Example: "CHAR_LENGTH('thé')", Gives: "3",
	}, {
		Name: "TRIM", Params: "string, [string]", result: gives(types.String),
		Doc:     "Removes spaces, or the given characters, at both ends; also `BTRIM`",
		Example: "TRIM(BOTH '0' FROM '0100')", Gives: "1",
	}, {
		Name: "LTRIM", Params: "string, [string]", result: gives(types.String),
		Doc: "The same at the start; also `TRIM(LEADING ...)`", Example: "LTRIM('0100', '0')", Gives: "100",
	}, {
		Name: "RTRIM", Params: "string, [string]", result: gives(types.String),
		Doc: "The same at the end; also `TRIM(TRAILING ...)`", Example: "RTRIM('a  ')", Gives: "a",
	}, {
		Name: "SUBSTRING", Params: "string, int, [int]", result: gives(types.String),
		Doc:     "A negative position counts from the end. A negative length gives null",
		Example: "SUBSTRING('green' FROM 2 FOR 3)", Gives: "ree",
	}, {
		Name: "LEFT", Params: "string, int", result: gives(types.String),
		Doc: "The first characters", Example: "LEFT('green', 2)", Gives: "gr",
	}, {
		Name: "RIGHT", Params: "string, int", result: gives(types.String),
		Doc: "The last characters", Example: "RIGHT('green', 2)", Gives: "en",
	}, {
		Name: "LPAD", Params: "string, int, string", result: gives(types.String),
		Doc:     "Fills at the start, or cuts. A negative length or an empty filler gives null",
		Example: "LPAD('7', 3, '0')", Gives: "007",
	}, {
		Name: "RPAD", Params: "string, int, string", result: gives(types.String),
		Doc: "The same at the end", Example: "RPAD('a', 4, 'xy')", Gives: "axyx",
	}, {
		Name: "REPLACE", Params: "string, string, string", result: gives(types.String),
		Doc: "Replaces each occurrence", Example: "REPLACE('a-b-c', '-', '+')", Gives: "a+b+c",
	}, {
		Name: "POSITION", Params: "string, string", result: gives(types.Int),
		Doc: "The first occurrence, or 0. With `FROM start`, it is `LOCATE`", Example: "POSITION('e' IN 'green')", Gives: "3",
	}, {
		Name: "SPLIT_INDEX", Params: "string, string, int", result: gives(types.String),
		Doc: "A part between separators, counted from 0, or null", Example: "SPLIT_INDEX('a/b', '/', 1)", Gives: "b",
	}}}
}

func textEdits() Group {
	return Group{"Searching and editing text", "`data` is a `STRING` or `BYTES`.", []Function{{
		Name: "STARTSWITH", Params: "data, data", result: compare,
		Doc: "Whether the first string starts with the second", Example: "STARTSWITH('green', 'gr')", Gives: "TRUE",
	}, {
		Name: "ENDSWITH", Params: "data, data", result: compare,
		Doc: "Whether the first string ends with the second", Example: "ENDSWITH('green', 'gr')", Gives: "FALSE",
	}, {
		Name: "LOCATE", Params: "string, string, [int]", result: gives(types.Int),
		Doc:     "`POSITION`, with a position at which the search starts",
		Example: "LOCATE('a', 'banana', 3)", Gives: "4",
	}, {
		Name: "INSTR", Params: "string, string, [int], [int]", result: gives(types.Int),
		Doc:     "The position of the second string, with a start and an occurrence. A negative start searches backwards",
		Example: "INSTR('banana', 'a', -1, 2)", Gives: "4",
	}, {
		Name: "OVERLAY", Params: "string, string, int, [int]", result: gives(types.String),
		Doc:     "Replaces a part. As in Flink, a length below 1 removes the rest",
		Example: "OVERLAY('green' PLACING 'ai' FROM 3 FOR 2)", Gives: "grain",
	}, {
		Name: "TRANSLATE", Params: "string, string, string", result: gives(types.String),
		Doc:     "Replaces characters by their counterparts, or removes them. A null list counts as empty",
		Example: "TRANSLATE('1.234,5', ',.', '.')", Gives: "1234.5",
	}, {
		Name: "INITCAP", Params: "string", result: gives(types.String),
		Doc:     "Capitalizes each run of ASCII letters and digits",
		Example: "INITCAP('green TEA')", Gives: "Green Tea",
	}, {
		Name: "REVERSE", Params: "string", result: gives(types.String),
		Doc: "The characters in reverse order", Example: "REVERSE('thé')", Gives: "éht",
	}, {
		Name: "REPEAT", Params: "string, int", result: gives(types.String),
		Doc: "The string a number of times", Example: "REPEAT('ab', 2)", Gives: "abab",
	}, {
		Name: "ELT", Params: "int, data...", result: nthValue,
		Doc: "The string with a number, or null. The others may be null", Example: "ELT(2, NULL, 'b')", Gives: "b",
	}, {
		Name: "PRINTF", Params: "'literal', [any...]", result: gives(types.String),
		Doc:     "Formats with Java's `%s %d %x %f %n %%`. A missing value or one of the wrong type gives null",
		Example: "PRINTF('%03d: %,.2f', 7, 1234.565)", Gives: "007: 1,234.57",
	}, {
		Name: "IS_DIGIT", Params: "string", result: gives(types.Boolean),
		Doc:     "Whether there are only digits, and at least one. False for null",
		Example: "IS_DIGIT('-7')", Gives: "FALSE",
	}, {
		Name: "IS_ALPHA", Params: "string", result: gives(types.Boolean),
		Doc: "The same for letters", Example: "IS_ALPHA('thé')", Gives: "TRUE",
	}, {
		Name: "IS_DECIMAL", Params: "string", result: gives(types.Boolean),
		Doc: "Whether the string is a number. False for null", Example: "IS_DECIMAL('-7.5')", Gives: "TRUE",
	}}}
}

// nthValue is the rule of ELT(n, value, ...). The values get their common type.
func nthValue(args []Arg) (types.Type, error) { return unify(args[1:]) }
