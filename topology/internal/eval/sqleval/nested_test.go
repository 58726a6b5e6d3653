package sqleval

import (
	"strings"
	"testing"
)

func TestNestedValues(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"ARRAY[x, NULL] = ARRAY[2.0, NULL]", "TRUE"},
		{"ARRAY[-0e0] = ARRAY[0]", "TRUE"},
		{"NAMED_ROW('a', x) = NAMED_ROW('b', 2e0)", "TRUE"},
		{"MAP[1, 'a', x, 'b'] = MAP[2.0, 'b', 1, 'a']", "TRUE"},
		{"ARRAY[1] = ARRAY['1']", "invalid: = cannot take"},
		{"ARRAY[x::DECIMAL(38,30)] = ARRAY[x::BIGINT]", "invalid: comparing ARRAY<DECIMAL(38,30)>"},
		{"(1, 2) = (1, 2, 3)", "invalid: this row has 3 fields"},
		{"MAP[1.5, 'a', 2, 'b'][x]", "b"},
		{"MAP[1, 'a'][1.4]", "NULL"},
		{"MAP[1, 'a']['1']", "invalid: the keys of the MAP are of type INT"},
		{"MAP[ARRAY[1], 1]", "invalid: the key of a MAP cannot"},
		{"MAP[NULLIF(x, 2), 1]", "error: a key is null"},
		{"CAST(MAP['07', 1] AS MAP<INT, INT>)", `{"7":1}`},
		{"CAST(MAP['a', 1] AS MAP<INT, INT>)", "error: the string"},
		{"ROUND(9.999, x)", "10.000"},
		{"ROUND(1.5, x * 20)", "error: ROUND cannot keep 40 places"},
		{"COUNTED_VALUES(MAP[REPEAT('a', 9999), 9999999999])", "error: the ARRAY, MAP or ROW is larger"},
		{"JSON_QUERY('{}', '$' RETURNING ARRAY<STRING> ERROR ON ERROR)", "error: the JSON has no such value"},
		{"`BETWEEN SYMMETRIC`(x)", "invalid: expected the end"},
		{"SORT_KEY(NAMED_ROW('a', ARRAY[1, NULL], 'b', 'c'))", "0202020280000001310001000263000000"},
	} {
		got := evaluate(t, c.text)
		if got != c.want && !(strings.Contains(c.want, ": ") && strings.HasPrefix(got, c.want)) {
			t.Errorf("%s is %q, want %q", c.text, got, c.want)
		}
	}
}

// ascending has values of each scalar type.
var ascending = [][]string{
	{"FALSE", "TRUE"}, {"-10", "-9", "0", "9", "10"}, {"-0.50", "0.05", "0.50"}, {"-1e300", "1e-9", "2e0", "1e30"},
	{"''", "CHR(0)", `'"'`, "'a'", "'a' || CHR(0)", "'a b'", "'é'"}, {"X''", "X'00'", "X'FF'"},
	{"DATE '1969-12-31'", "DATE '2026-01-02'"}, {"TIME '08:00:00.000'", "TIME '08:00:00.001'"},
	{"TIMESTAMP '1969-01-01 00:00:00.000'", "TIMESTAMP '2026-01-01 00:00:00.120'"},
	{"TO_TIMESTAMP_LTZ(9)", "TO_TIMESTAMP_LTZ(10)"},
}

func TestEachScalarTypeServesAsAKeyAndSortsInAnArray(t *testing.T) {
	for _, values := range ascending {
		for i, high := range values[1:] {
			for _, claim := range []string{
				"MAP[LOW, 1, HIGH, 2][LOW] = 1", "MAP[LOW, 1][HIGH] IS NULL", "MAP_KEYS(MAP[HIGH, 1]) = ARRAY[HIGH]",
				"MAP_UNION(MAP[LOW, 1], MAP[HIGH, 2]) = MAP_FROM_ARRAYS(ARRAY[HIGH, LOW], ARRAY[2, 1])",
				"SORT_KEY(ARRAY[LOW, HIGH]) < SORT_KEY(ARRAY[HIGH])", "SORT_KEY(ARRAY[NULL, HIGH]) < SORT_KEY(ARRAY[LOW])",
				"SORT_KEY(ARRAY[LOW]) < SORT_KEY(ARRAY[LOW, NULL])",
			} {
				text := strings.NewReplacer("LOW", values[i], "HIGH", high).Replace(claim)
				if got := evaluate(t, text); got != "TRUE" {
					t.Errorf("%s is %s", text, got)
				}
			}
		}
	}
}
