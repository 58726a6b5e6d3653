package oddinput

import "math/rand/v2"

// sqlGrammar has the rules for SQL expressions. Its placeholders are those of Expression, and @W
// for a timestamp. A field states its type, as in n::BIGINT, like the SQL that Weir generates for a
// pipeline.
var sqlGrammar = rules{
	'T': {
		[]string{"s::STRING", "t::STRING", "t::STRING", "o::STRING", "m::STRING", "KEY()::STRING", "''", "'a/b'"},
		[]string{"LOWER(@T)", "TRIM(@T)", "(@T || @T)", "SPLIT(@T, '/')[2]", "CAST(@N AS STRING)", "IF(@C, @T, @T)",
			"COALESCE(@T, @T)",
			"DATE_FORMAT(@W, 'yyyy-MM-dd')", "DATE_FORMAT(@W, 'HH:mm')", "DATE_FORMAT(CAST(@W AS DATE), 'dd')",
			"DATE_FORMAT(@W, 'dd HH:mm', 'Asia/Kolkata')", "UPPER(@T)", "SPLIT_INDEX(@T, '/', 1)", "SPLIT_INDEX(@T, @T, @I)",
			"REGEXP_EXTRACT(@T, '(/|^)b([^/]*)', 2)", "REGEXP_EXTRACT(@T, '[a-z]+')", "IF(@C IS TRUE, @T, @T)",
			"JSON_VALUE(o::STRING, '$.b')", "JSON_VALUE(o::STRING, '$.b.a')", "JSON_QUERY(list::STRING, '$[1].b')",
			"JSON_VALUE(@T, '$.a')", "(o::STRING ->> 'b')", "ITEM(o::ROW<a INT, b STRING>, 'b')",
			"ITEM(s::ROW<b STRING>, 'b')", "ITEM(o::MAP<STRING, STRING>, 'b')"},
	},
	'W': {
		[]string{"n::TIMESTAMP(3)", "TO_TIMESTAMP_LTZ(m::BIGINT, 3)"},
		[]string{"TO_TIMESTAMP_LTZ(@N, 3)", "TO_TIMESTAMP_LTZ(@I, 0)", "(@W + INTERVAL '1' DAY)",
			"FLOOR(@W TO WEEK)", "TO_TIMESTAMP(@T)", "TO_TIMESTAMP(DATE_FORMAT(@W, 'yyyy-MM-dd'), 'yyyy-MM-dd')"},
	},
	'I': {
		[]string{"n::BIGINT", "m::BIGINT", "n::INT", "NULLIF(m::BIGINT, 3)", "METADATA('timestamp')::BIGINT", "0", "3"},
		[]string{"CARDINALITY(SPLIT(@T, '/'))", "CARDINALITY(SPLIT(@T, @T))", "(@I + @I)", "(@I - @I)",
			"(@I * @I)", "(@I % @I)",
			"HOUR(@W)", "CASE @I WHEN 1 THEN @I WHEN @I THEN 1 / 0 END", "TRY_CAST(@T AS INT)",
			"ITEM(ITEM(o::ROW<b ROW<a INT>>, 'b'), 'a')", "CARDINALITY(list::ARRAY<ROW<a INT>>)"},
	},
	'N': {
		[]string{"@I", "@I", "e::DECIMAL(4,2)", "f::DOUBLE", "d::DECIMAL(38,10)", "d::DECIMAL(20,2)", "0.1", "1.50"},
		[]string{
			"@I", "(@N + @N)", "(@N - @N)", "(@N * @N)", "(@N / @N)", "(@N % @N)", "(-(@N))", "CASE WHEN @C THEN @N END",
			"CAST(@N AS DECIMAL(5,1))", "ITEM(o::ROW<a DECIMAL(4,2)>, 'a')", "s::DECIMAL(3,1)",
		},
	},
	'C': {
		[]string{"yes::BOOLEAN", "m::BOOLEAN", "(@I > 1)", "(NOT METADATA('tombstone')::BOOLEAN)", "TRUE"},
		[]string{"(@N = @N)", "(@N <> @N)", "(@N < @N)", "(@I <= @I)", "(@N BETWEEN @I AND @N)", "(@T >= @T)",
			"(@C = @C)", "(@W < @W)",
			"(@C AND @C)", "(@C OR @C)", "(NOT @C)", "(@C IS TRUE)", "(@A IS NULL)", "(@I IN (3, @I))",
			"JSON_EXISTS(@T, '$.b[0]')"},
	},
	'A': {[]string{"@T", "@N", "@C", "NULL"}, []string{"@T", "@N", "@C", "@W", "SPLIT(@T, @T)", "SPLIT(@T, '/')",
		"list::ARRAY<ROW<a DOUBLE, b STRING>>", "o::MAP<STRING, STRING>"}},
	'R': {
		[]string{"@A"}, []string{"@T", "@N", "@I", "@C", "ROW(@A, @A)", "NAMED_ROW('a', @A)", "NAMED_ROW('b', @I, 'a', @A)"},
	},
}

// SQL is like Expression, but returns a SQL expression, wrapped as sql("...").
func SQL(random *rand.Rand, form string, depth int) string {
	return `sql("` + sqlGrammar.expand(random, form, depth) + `")`
}
