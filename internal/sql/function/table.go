package function

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/types"
)

// Group is a section of docs/reference/sql-functions.md.
type Group struct {
	Title, Doc string
	Functions  []Function
}

// All returns every function. The first group has the operators.
func All() []Group {
	return []Group{operators(), choices(), numbers(), texts(), times(), nested(), documents(), shared(), aggregates(), generated()}
}

// aliases maps the other names of functions to those in All.
var aliases = map[string]string{
	"||": "CONCAT", "MOD": "%", "IFNULL": "COALESCE", "SUBSTR": "SUBSTRING", "CEILING": "CEIL", "CHARACTER_LENGTH": "CHAR_LENGTH",
	"CURRENT_TIMESTAMP": "NOW",
	"GROUPING_ID":       "GROUPING", "STDDEV": "STDDEV_SAMP", "VARIANCE": "VAR_SAMP",
}

// missing has advice for the functions that Weir lacks, under their names with spaces between.
var missing = map[string]string{
	"RAND RAND_INTEGER RANDOM UUID": "a replay must give the same result, so use hashBucket or uuid5",

	"PROCTIME CURRENT_TIME LOCALTIME": "declare a column " +
		"TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' for the time of the record",

	"COLLECT":    "use ARRAY_AGG",
	"LENGTH LEN": "use CHAR_LENGTH",
	"DATE_TRUNC": "use FLOOR(time TO unit)",
}

func operators() Group {
	const doc = "An operator gives null if an operand is null, unless the table says otherwise. `NOT IN`, `IS NOT NULL` and the like negate."
	return Group{"Operators", doc, slices.Concat(arithmeticOperators(), comparisons(), predicates(), selectors())}
}

func arithmeticOperators() []Function {
	return []Function{{
		Name: "+", Params: "operand, [operand]", result: arithmetic('+'),
		Doc: "The sum, or a later time", Example: "DATE '2026-01-31' + INTERVAL '1' MONTH", Gives: "2026-02-28",
	}, {
		Name: "-", Params: "operand, [operand]", result: arithmetic('-'),
		Doc: "The difference, or an earlier time", Example: "5.00 - 0.1", Gives: "4.90",
	}, {
		Name: "*", Params: "operand, operand", result: arithmetic('*'),
		Doc: "The product", Example: "0.908 * 50", Gives: "45.400",
	}, {
		Name: "/", Params: "number, number", result: arithmetic('/'),
		Doc: "The quotient. That of integers is truncated", Example: "-7 / 2", Gives: "-3",
	}, {
		Name: "%", Params: "number, number", result: arithmetic('%'),
		Doc: "The remainder, with the sign of the dividend", Example: "-7 % 2", Gives: "-1",
	}}
}

func comparisons() []Function {
	return []Function{{
		Name: "=", Params: "any, any", result: compare,
		Doc: "Equal", Example: "1 = 1.0", Gives: "TRUE",
	}, {
		Name: "<>", Params: "any, any", result: compare,
		Doc: "Not equal; also `!=`", Example: "1 <> NULL", Gives: "NULL",
	}, {
		Name: "<", Params: "any, any", result: compare,
		Doc: "Less. Strings are ordered by code point", Example: "'Z' < 'a'", Gives: "TRUE",
	}, {
		Name: "<=", Params: "any, any", result: compare,
		Doc: "Less or equal", Example: "FALSE <= TRUE", Gives: "TRUE",
	}, {
		Name: ">", Params: "any, any", result: compare,
		Doc:     "Greater. A string beside a time is read as a time",
		Example: "DATE '2026-02-01' > '2026-01-31'", Gives: "TRUE",
	}, {
		Name: ">=", Params: "any, any", result: compare,
		Doc: "Greater or equal", Example: "2 >= 3", Gives: "FALSE",
	}}
}

func predicates() []Function {
	return []Function{{
		Name: "AND", Params: "boolean, boolean", result: gives(types.Boolean),
		Doc: "False if either side is false", Example: "NULL AND FALSE", Gives: "FALSE",
	}, {
		Name: "OR", Params: "boolean, boolean", result: gives(types.Boolean),
		Doc: "True if either side is true", Example: "NULL OR TRUE", Gives: "TRUE",
	}, {
		Name: "NOT", Params: "boolean", result: gives(types.Boolean),
		Doc: "The opposite", Example: "NOT NULL", Gives: "NULL",
	}, {
		Name: "IS NULL", Params: "value", result: gives(types.Boolean),
		Doc: "Never null", Example: "NULL IS NULL", Gives: "TRUE",
	}, {
		Name: "IS TRUE", Params: "boolean", result: gives(types.Boolean),
		Doc: "Never null", Example: "NULL IS TRUE", Gives: "FALSE",
	}, {
		Name: "IS FALSE", Params: "boolean", result: gives(types.Boolean),
		Doc: "Never null", Example: "NULL IS NOT FALSE", Gives: "TRUE",
	}, {
		Name: "IS DISTINCT FROM", Params: "any, any", result: compare,
		Doc: "Not equal, where null equals null", Example: "1 IS DISTINCT FROM NULL", Gives: "TRUE",
	}, {
		Name: "IN", Params: "any, any...", result: compare,
		Doc: "`=` with each element, joined by `OR`", Example: "1 IN (2, NULL)", Gives: "NULL",
	}, {
		Name: "BETWEEN", Params: "any, any, any", result: compare,
		Doc: "`>=` and `<=`, joined by `AND`", Example: "5 BETWEEN NULL AND 4", Gives: "FALSE",
	}, {
		Name: "LIKE", Params: "string, string, ['literal']", result: gives(types.Boolean),
		Doc: "`%` matches any text, and `_` one character", Example: "'5%' LIKE '_!%' ESCAPE '!'", Gives: "TRUE",
	}, {
		Name: "ILIKE", Params: "string, string, ['literal']", result: gives(types.Boolean),
		Doc: "`LIKE` in any case", Example: "'Tea' ILIKE 't%'", Gives: "TRUE",
	}}
}

func selectors() []Function {
	return []Function{{
		Name: "CASE", Params: "value...", result: choice(0, conditions),
		Doc:     "The first branch whose condition is true. No other is computed",
		Example: "CASE WHEN 1 > 2 THEN 1 / 0 ELSE 7 END", Gives: "7",
	}, {
		Name: "CASE OF", Params: "value...", result: choice(1, compare),
		Doc: "The first branch with an equal value", Example: "CASE 2 WHEN 1 THEN 'a' WHEN 2 THEN 'b' END", Gives: "b",
	}, {
		Name: "->>", Params: "string, string", result: gives(types.String),
		Doc: "A member of a JSON object, or null", Example: `'{"a":{"b":1}}' ->> 'a' ->> 'b'`, Gives: "1",
	}}
}

func choices() Group {
	return Group{"Choice", "", []Function{{
		Name: "COALESCE", Params: "value...", result: unify,
		Doc:     "The first argument that is not null. Later ones are not computed",
		Example: "COALESCE(NULL, 1, 2.5)", Gives: "1.0",
	}, {
		Name: "NULLIF", Params: "any, any", result: nullIf,
		Doc: "Null if both are equal, and otherwise the first", Example: "NULLIF(1, NULL)", Gives: "1",
	}, {
		Name: "IF", Params: "boolean, value, value", result: choice(0, conditions),
		Doc: "A `CASE` with one condition", Example: "IF(NULL, 'a', 'b')", Gives: "b",
	}, {
		Name: "GREATEST", Params: "any...", result: unify,
		Doc: "The greatest argument", Example: "GREATEST(1, 3, 2)", Gives: "3",
	}, {
		Name: "LEAST", Params: "any...", result: unify,
		Doc: "The least argument", Example: "LEAST(1, NULL)", Gives: "NULL",
	}}}
}

func numbers() Group {
	const doc = "A result that is infinite or not a number is a record error."
	return Group{"Numbers", doc, []Function{{
		Name: "ABS", Params: "number", result: likeFirst,
		Doc: "The magnitude", Example: "ABS(-1.50)", Gives: "1.50",
	}, {
		Name: "SIGN", Params: "number", result: sign,
		Doc: "-1, 0 or 1", Example: "SIGN(-8)", Gives: "-1",
	}, {
		Name: "ROUND", Params: "number, [int]", result: round,
		Doc:     "Rounds to a literal number of places, and a tie away from zero",
		Example: "ROUND(-2.675, 2)", Gives: "-2.68",
	}, {
		Name: "FLOOR", Params: "any, [unit]", result: floor,
		Doc:     "Rounds a number or a time down. A week starts on Sunday",
		Example: "FLOOR(DATE '2026-05-17' TO QUARTER)", Gives: "2026-04-01",
	}, {
		Name: "CEIL", Params: "any, [unit]", result: floor,
		Doc: "Rounds a number or a time up", Example: "CEIL(9.1)", Gives: "10",
	}, {
		Name: "POWER", Params: "number, number", result: doubles,
		Doc: "The power", Example: "POWER(2, 10)", Gives: "1024.0",
	}, {
		Name: "SQRT", Params: "number", result: doubles,
		Doc: "The square root", Example: "SQRT(2.25)", Gives: "1.5",
	}, {
		Name: "EXP", Params: "number", result: doubles,
		Doc: "The power of e", Example: "EXP(0)", Gives: "1.0",
	}, {
		Name: "LN", Params: "number", result: doubles,
		Doc: "The natural logarithm", Example: "LN(1)", Gives: "0.0",
	}, {
		Name: "LOG10", Params: "number", result: doubles,
		Doc: "The decimal logarithm", Example: "LOG10(100)", Gives: "2.0",
	}}}
}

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

func times() Group {
	const doc = "Times are in the years 1 to 9999. A pattern has `yyyy yy MMMM MMM MM M dd d EEEE EEE HH H hh h mm m ss s SSS a XXX Z`,\n" +
		"and text in single quotes. A third argument after a pattern replaces the [session's zone](sql.md#time-zones)."
	return Group{"Time", doc, []Function{{
		Name: "EXTRACT", Params: "unit, time", result: gives(types.BigInt),
		Doc:     "One of the next ten parts, `DAY`, `DOY`, `DOW`, `ISODOW`, `ISOYEAR`, `MILLISECOND` or `EPOCH`",
		Example: "EXTRACT(EPOCH FROM DATE '1970-01-02')", Gives: "86400",
	}, {
		Name: "YEAR", Params: "time", result: gives(types.BigInt),
		Doc: "The year", Example: "YEAR(DATE '2026-05-17')", Gives: "2026",
	}, {
		Name: "QUARTER", Params: "time", result: gives(types.BigInt),
		Doc: "1 to 4", Example: "QUARTER(DATE '2026-05-17')", Gives: "2",
	}, {
		Name: "MONTH", Params: "time", result: gives(types.BigInt),
		Doc: "1 to 12", Example: "MONTH(DATE '2026-05-17')", Gives: "5",
	}, {
		Name: "WEEK", Params: "time", result: gives(types.BigInt),
		Doc: "The ISO week", Example: "WEEK(DATE '2027-01-01')", Gives: "53",
	}, {
		Name: "DAYOFYEAR", Params: "time", result: gives(types.BigInt),
		Doc: "1 to 366", Example: "DAYOFYEAR(DATE '2026-02-01')", Gives: "32",
	}, {
		Name: "DAYOFMONTH", Params: "time", result: gives(types.BigInt),
		Doc: "1 to 31", Example: "DAYOFMONTH(DATE '2026-05-17')", Gives: "17",
	}, {
		Name: "DAYOFWEEK", Params: "time", result: gives(types.BigInt),
		Doc: "1 for Sunday to 7 for Saturday", Example: "DAYOFWEEK(DATE '2026-05-17')", Gives: "1",
	}, {
		Name: "HOUR", Params: "time", result: gives(types.BigInt),
		Doc: "0 to 23", Example: "HOUR(TIMESTAMP '2026-05-17 08:09:10')", Gives: "8",
	}, {
		Name: "MINUTE", Params: "time", result: gives(types.BigInt),
		Doc: "0 to 59", Example: "MINUTE(TIMESTAMP '2026-05-17 08:09:10')", Gives: "9",
	}, {
		Name: "SECOND", Params: "time", result: gives(types.BigInt),
		Doc: "0 to 59", Example: "SECOND(TIMESTAMP '2026-05-17 08:09:10')", Gives: "10",
	}, {
		Name: "TIMESTAMPADD", Params: "unit, int, time", result: timestampAdd,
		Doc: "A later time", Example: "TIMESTAMPADD(WEEK, 2, DATE '2026-05-17')", Gives: "2026-05-31",
	}, {
		Name: "TIMESTAMPDIFF", Params: "unit, time, time", result: timestampDiff,
		Doc:     "The whole units from the first time to the second",
		Example: "TIMESTAMPDIFF(MONTH, DATE '2026-05-17', DATE '2026-07-16')", Gives: "1",
	}, {
		Name: "DATE_FORMAT", Params: "any, 'literal', ['literal']", result: dateFormat,
		Doc: "The time in a pattern", Example: "DATE_FORMAT(DATE '2026-05-07', 'd MMM yyyy')", Gives: "7 May 2026",
	}, {
		Name: "TO_TIMESTAMP", Params: "string, ['literal']", result: gives(types.Timestamp),
		Doc: "Reads a timestamp, or gives null", Example: "TO_TIMESTAMP('17.05.2026', 'dd.MM.yyyy')", Gives: "2026-05-17 00:00:00.000",
	}, {
		Name: "TO_DATE", Params: "string, ['literal']", result: gives(types.Date),
		Doc: "Reads a date, or gives null", Example: "TO_DATE('2026-05-17')", Gives: "2026-05-17",
	}, {
		Name: "TO_TIMESTAMP_LTZ", Params: "number, [int]", result: gives(types.TimestampLTZ),
		Doc:     "Reads epoch seconds with 0, and milliseconds with 3 or by default",
		Example: "TO_TIMESTAMP_LTZ(1.5, 0)", Gives: "1970-01-01 00:00:01.500",
	}, {
		Name: "UNIX_TIMESTAMP", Params: "string, ['literal'], ['literal']", result: gives(types.BigInt),
		Doc: "Reads a time as epoch seconds", Example: "UNIX_TIMESTAMP('1970-01-01 00:01:00')", Gives: "60",
	}, {
		Name: "FROM_UNIXTIME", Params: "int, ['literal'], ['literal']", result: gives(types.String),
		Doc: "Writes epoch seconds", Example: "FROM_UNIXTIME(60)", Gives: "1970-01-01 00:01:00",
	}, {
		Name: "CONVERT_TZ", Params: "string, string, string", result: gives(types.String),
		Doc:     "Moves a local time between IANA zones",
		Example: "CONVERT_TZ('2026-05-17 08:00:00', 'UTC', 'Asia/Tokyo')", Gives: "2026-05-17 17:00:00",
	}, {
		Name: "NOW", Params: "", result: gives(types.TimestampLTZ),
		Doc: "The [wall clock](sql.md#the-wall-clock)", Example: "NOW() > DATE '2020-01-01'", Gives: "TRUE",
	}}}
}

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

func shared() Group {
	const doc = "[Functions](functions.md) describes these."
	return Group{"Functions of pipeline files", doc, []Function{{
		Name: "regexExtract", Params: "string, string, [any]", result: gives(types.String),
		Doc: "A group of a match", Example: `regexExtract('a17', '(\d)\d')`, Gives: "1",
	}, {
		Name: "regexReplace", Params: "string, string, string", result: gives(types.String),
		Doc: "Replaces matches", Example: `regexReplace('a1', '(\d)', '<$1>')`, Gives: "a<1>",
	}, {
		Name: "sprintf", Params: "string, [any...]", result: gives(types.String),
		Doc: "Formats values", Example: "sprintf('%03d', 7)", Gives: "007",
	}, {
		Name: "toMillis", Params: "any, [string]", result: gives(types.BigInt),
		Doc: "Epoch milliseconds", Example: "toMillis(DATE '1970-01-02')", Gives: "86400000",
	}, {
		Name: "formatTime", Params: "any, string, [string]", result: gives(types.String),
		Doc: "A time in a zone", Example: "formatTime(DATE '2026-05-17', '%H', 'Asia/Tokyo')", Gives: "09",
	}, {
		Name: "xxhash", Params: "any", result: gives(types.String),
		Doc: "A hash", Example: "xxhash('abc')", Gives: "44bc2cf5ad770999",
	}, {
		Name: "hashBucket", Params: "any, int", result: gives(types.BigInt),
		Doc: "A hash modulo a number", Example: "hashBucket('abc', 100)", Gives: "49",
	}, {
		Name: "uuid5", Params: "string, any", result: gives(types.String),
		Doc: "A name-based UUID", Example: "LEFT(uuid5('dns', 'www.example.com'), 8)", Gives: "2ed6657d",
	}, {
		Name: "urlHost", Params: "string", result: gives(types.String),
		Doc: "The host", Example: "urlHost('//example.com/a')", Gives: "example.com",
	}, {
		Name: "urlPath", Params: "string", result: gives(types.String),
		Doc: "The path", Example: "urlPath('/a?q=1')", Gives: "/a",
	}, {
		Name: "urlQuery", Params: "string, string", result: gives(types.String),
		Doc: "A parameter", Example: "urlQuery('/a?q=1', 'q')", Gives: "1",
	}, {
		Name: "urlEncode", Params: "string", result: gives(types.String),
		Doc: "Escapes text", Example: "urlEncode('a b')", Gives: "a%20b",
	}, {
		Name: "urlDecode", Params: "string", result: gives(types.String),
		Doc: "The reverse", Example: "urlDecode('a%2Fb')", Gives: "a/b",
	}, {
		Name: "isIP", Params: "string", result: gives(types.Boolean),
		Doc: "False for null", Example: "isIP(NULL)", Gives: "FALSE",
	}, {
		Name: "inCIDR", Params: "string, string...", result: gives(types.Boolean),
		Doc: "False for null", Example: "inCIDR('10.1.2.3', '10.0.0.0/8')", Gives: "TRUE",
	}, {
		Name: "maskIP", Params: "string, int, int", result: gives(types.String),
		Doc: "The network", Example: "maskIP('192.0.2.77', 24, 48)", Gives: "192.0.2.0",
	}}}
}

func aggregates() Group {
	const doc = "Aggregates skip nulls. Without a value, `COUNT` gives 0 and the others give null. Each takes `FILTER (WHERE ...)`."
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
		Doc: "The first value of a stream", Aggregate: "first",
	}, {
		Name: "LAST_VALUE", Params: "value", result: likeFirst,
		Doc: "The last value of a stream", Aggregate: "last",
	}}, groupAggregates()...)}
}

func generated() Group {
	return Group{"Functions that EXPLAIN prints", "", append([]Function{{
		Name: "ROW", Params: "[value...]", result: gives(types.Row),
		Doc:     "In a pipeline file, a key, which is a JSON array",
		Example: "ROW('a', NULL)", Gives: `["a",null]`,
	}, {
		Name: "KEY_OBJECT", Params: "string, value...", result: gives(types.String),
		Doc: "The JSON key of a sink, from names and values", Example: "KEY_OBJECT('id', 7)", Gives: `{"id":7}`,
	}, {
		Name: "JSON_TIME", Params: "value, 'literal'", result: written,
		Doc:     "A time as a sink writes it, with the text between date and hour",
		Example: "JSON_TIME(TO_TIMESTAMP_LTZ(500), 'T')", Gives: "1970-01-01T00:00:00.5Z",
	}, {
		Name: "TO_LOCAL", Params: "time, 'literal'", result: toLocal,
		Doc:     "The time that the clocks of a zone show at an instant",
		Example: "TO_LOCAL(TO_TIMESTAMP_LTZ(0), 'Asia/Tokyo')", Gives: "1970-01-01 09:00:00.000",
	}, {
		Name: "FROM_LOCAL", Params: "any, 'literal'", result: fromLocal,
		Doc:     "The reverse, for a time or a string",
		Example: "FROM_LOCAL('1970-01-01 09:00:00', 'Asia/Tokyo')", Gives: "1970-01-01 00:00:00.000",
	}, {
		Name: "WINDOW_START", Params: "time, int, int", result: gives(types.Timestamp),
		Doc:     "The start of the window with a size and an offset in milliseconds",
		Example: "WINDOW_START(TO_TIMESTAMP_LTZ(2500), 1000, 100)", Gives: "1970-01-01 00:00:02.100",
	}}, append(rowFunctions(), groupFunctions()...)...)}
}
