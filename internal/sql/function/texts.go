package function

import "github.com/weirstream/weir/internal/sql/types"

func texts() Group {
	const doc = "Positions count code points from 1. A result has at most 16 MiB. Patterns have RE2 syntax."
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
		Doc: "Removes spaces, or the given characters, at both ends", Example: "TRIM(BOTH '0' FROM '0100')", Gives: "1",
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
		Doc: "The first occurrence, or 0", Example: "POSITION('e' IN 'green')", Gives: "3",
	}, {
		Name: "SPLIT_INDEX", Params: "string, string, int", result: gives(types.String),
		Doc: "A part between separators, counted from 0, or null", Example: "SPLIT_INDEX('a/b', '/', 1)", Gives: "b",
	}, {
		Name: "REGEXP", Params: "string, string", result: gives(types.Boolean),
		Doc: "Whether the pattern matches a part", Example: `REGEXP('a17', '\d+')`, Gives: "TRUE",
	}, {
		Name: "REGEXP_EXTRACT", Params: "string, string, [int]", result: gives(types.String),
		Doc: "The first match or a group of it, or null", Example: `REGEXP_EXTRACT('a17', '(\d)\d')`, Gives: "17",
	}, {
		Name: "REGEXP_REPLACE", Params: "string, string, string", result: gives(types.String),
		Doc:     "Replaces each match by plain text. `regexReplace` takes groups",
		Example: `REGEXP_REPLACE('a17', '\d', '$')`, Gives: "a$$",
	}, {
		Name: "MD5", Params: "string", result: gives(types.String),
		Doc: "32 hexadecimal digits", Example: "LEFT(MD5('abc'), 8)", Gives: "90015098",
	}, {
		Name: "SHA256", Params: "string", result: gives(types.String),
		Doc: "64 hexadecimal digits", Example: "LEFT(SHA256('abc'), 8)", Gives: "ba7816bf",
	}, {
		Name: "hmacSHA256", Params: "string, string", result: gives(types.String),
		Doc:     "HMAC-SHA-256 with a [secret key](sql.md#variables-and-secrets). Here the key is `key`",
		Example: "LEFT(hmacSHA256('abc', secretEnv('MASK_KEY')), 8)", Gives: "9c196e32",
	}, {
		Name: "secretEnv", Params: "'literal'", result: gives(types.String),
		Doc:     "The key of `hmacSHA256`, from an environment variable",
		Example: "CHAR_LENGTH(hmacSHA256('abc', secretEnv('MASK_KEY')))", Gives: "64",
	}, {
		Name: "secretFile", Params: "'literal'", result: gives(types.String),
		Doc:     "The key of `hmacSHA256`, from a file",
		Example: "LEFT(hmacSHA256('abc', secretFile('mask.key')), 8)", Gives: "9c196e32",
	}}}
}
