package function

// Foreign lists functions of ksqlDB, of hosted versions of Flink, and of databases that Weir does
// not have. A script that calls one gets an error that says what to write instead (see Missing), so
// the manual does not list them.
func Foreign() []Lack {
	const (
		renamed = "use the function that Flink has"
		masked  = `REGEXP_REPLACE(REGEXP_REPLACE(REGEXP_REPLACE(REGEXP_REPLACE(` +
			`s, '\p{Lu}', 'X'), '\p{Ll}', 'x'), '\d', 'n'), '[^Xxn]', '-')`
		hide = "replace a part of the string"
	)
	// Each entry has the names, the advice and an example of the replacement.
	return []Lack{
		{"MASK", "replace each class of characters", masked},
		{"MASK_KEEP_LEFT", hide, "RPAD(LEFT(s, 4), CHAR_LENGTH(s), '*')"},
		{"MASK_KEEP_RIGHT", hide, "LPAD(RIGHT(s, 4), CHAR_LENGTH(s), '*')"},
		{"MASK_LEFT", hide, "LPAD(SUBSTRING(s, 5), CHAR_LENGTH(s), '*')"},
		{"MASK_RIGHT", hide, "REGEXP_REPLACE(s, '(?s).{1,4}$', '****')"},
		{"UCASE", renamed, "UPPER(s)"},
		{"LCASE", renamed, "LOWER(s)"},
		{"SPLIT_TO_MAP", "split at regular expressions", "STR_TO_MAP(s, ',', '=')"},
		{"TO_BYTES", "use ENCODE, UNHEX or FROM_BASE64", "ENCODE(s, 'UTF-8')"},
		{"FROM_BYTES", "use DECODE, HEX or TO_BASE64", "DECODE(X'61', 'UTF-8')"},
		{"TRUNC", renamed, "TRUNCATE(1.25, 1)"},

		{"HISTOGRAM", "COLLECT gives a map from each value to its count", "COLLECT(s)"},
		{"COLLECT_LIST", renamed, "ARRAY_AGG(s)"},
		{"COLLECT_SET", renamed, "ARRAY_AGG(DISTINCT s)"},
		{"COUNT_DISTINCT", renamed, "COUNT(DISTINCT s)"},
		{"EARLIEST_BY_OFFSET", renamed, "FIRST_VALUE(s)"},
		{"LATEST_BY_OFFSET", renamed, "LAST_VALUE(s)"},
		{"STDDEV_SAMPLE", "use STDDEV_SAMP", ""},
		{"TOPK TOPKDISTINCT", "rank the rows with QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY x DESC) <= 3", ""},

		{"ARG_MAX ARGMAX", "use MAX_BY", "MAX_BY(s, id)"},
		{"ARG_MIN ARGMIN", "use MIN_BY", "MIN_BY(s, id)"},
		{"EVERY LOGICAL_AND", "use BOOL_AND", "BOOL_AND(id > 0)"},
		{"LOGICAL_OR", "use BOOL_OR", "BOOL_OR(id > 0)"},
		{"SUM_IF SUMIF AVG_IF AVGIF", "give the aggregate a FILTER", "SUM(id) FILTER (WHERE id > 0)"},
		{"PERCENTILE_CONT QUANTILE_CONT", "use PERCENTILE", "PERCENTILE(id, 0.95)"},
		{"MODE", "count the rows of each value, and take the value with MAX_BY(value, n) in an outer query", ""},
		{"LAST", "use LAST_VALUE, which skips nulls, or MAX_BY", ""},
		{"FSUM FAVG", "use SUM or AVG", ""},
		{"WAVG", "divide two sums", "SUM(id * 2.0) / SUM(2.0)"},

		{"ACOSH ASINH ATANH LOG1P", "write the formula with LN", ""},
		{"BROUND", "ROUND rounds a half away from zero, so handle halves with CASE", ""},
		{"FMOD PMOD", "give the remainder the sign of the divisor", "MOD(MOD(id, 7) + 7, 7)"},
		{"ISNULL", "write x IS NULL for a test, or COALESCE(x, y) for a default", ""},
		{"DECADE", "use EXTRACT", "EXTRACT(DECADE FROM NOW())"},
		{"SHA3", "Weir has only SHA-1 and SHA-2, so call your service through CREATE FUNCTION", ""},

		{"LIST_VALUE", "write an array", "ARRAY[1, 2]"},
		{"ARRAY_AGGR", "write a subquery", "(SELECT SUM(x) FROM UNNEST(ARRAY[1, 2]) AS u(x))"},
		{"ARRAY_LENGTH", renamed, "CARDINALITY(ARRAY[1, 2])"},
		{"SLICE", renamed, "ARRAY_SLICE(ARRAY[1, 2, 3], 1, 2)"},
		{"AS_MAP", renamed, "MAP_FROM_ARRAYS(ARRAY['a'], ARRAY[1])"},
		{"ENTRIES", renamed, "MAP_ENTRIES(MAP['a', 1])"},
		{"EXPLODE", "write FROM t CROSS JOIN UNNEST(t.items) AS u(item)", ""},
		{"AS_VALUE", "select the column itself, because a value has the key columns too", ""},

		{"EXTRACTJSONFIELD", "use JSON_QUERY for an object or an array, and else JSON_VALUE", "JSON_VALUE(s, '$.name')"},
		{"IS_JSON_STRING", renamed, "s IS JSON"},
		{"TO_JSON_STRING", renamed, "JSON_STRING(s)"},
		{
			"URL_EXTRACT_HOST URL_EXTRACT_PATH URL_EXTRACT_PROTOCOL URL_EXTRACT_QUERY URL_EXTRACT_FRAGMENT",
			"name the part HOST, PATH, PROTOCOL, QUERY or REF", "PARSE_URL('http://example.com', 'HOST')",
		},
		{"URL_EXTRACT_PARAMETER", "use urlQuery", "urlQuery('/a?q=1', 'q')"},
		{"URL_ENCODE_PARAM", renamed, "URL_ENCODE(s)"},
		{"URL_DECODE_PARAM", renamed, "URL_DECODE(s)"},

		{"FORMAT_TIMESTAMP FORMAT_DATE", renamed, "DATE_FORMAT(NOW(), 'yyyy-MM-dd')"},
		{"TIMESTAMPTOSTRING", renamed, "DATE_FORMAT(TO_TIMESTAMP_LTZ(1500, 3), 'yyyy-MM-dd')"},
		{"PARSE_TIMESTAMP", renamed, "TO_TIMESTAMP('31.01.2026 08:00', 'dd.MM.yyyy HH:mm')"},
		{"STRINGTOTIMESTAMP", "read the time, and convert it", "toMillis(TO_TIMESTAMP('31.01.2026', 'dd.MM.yyyy'))"},
		{"PARSE_DATE", renamed, "TO_DATE('31.01.2026', 'dd.MM.yyyy')"},
		{"DATEADD DATESUB TIMEADD TIMESUB TIMESTAMPSUB", "add or subtract an interval", "NOW() - INTERVAL '1' DAY"},

		{
			"ML_FORECAST ML_DETECT_ANOMALIES",
			"run the model in your service, declare it with CREATE FUNCTION, and pass it the recent values: " +
				"f(ARRAY_AGG(x) OVER (ORDER BY ts ROWS 99 PRECEDING)); see docs/sql/user-functions.md", "",
		},
	}
}
