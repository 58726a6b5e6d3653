package timers

import (
	"strings"
	"testing"
)

const declarations = `CREATE FUNCTION f(input TABLE) RETURNS TABLE (a INT) WITH ('url' = 'http://service.invalid');
CREATE FUNCTION g(l TABLE, r TABLE, n INT) RETURNS TABLE (a INT) WITH ('url' = 'http://service.invalid');
CREATE VIEW sums AS SELECT who, SUM(n) AS n FROM clicks GROUP BY who;
CREATE TABLE o (a INT) WITH ('connector' = 'blackhole');
`

func TestMistakesInCalls(t *testing.T) {
	for from, want := range map[string]string{
		"DELAI(TABLE clicks)":                    "unknown table function DELAI, did you mean DELAY?",
		"f()":                                    "f needs the argument input",
		"f(clicks)":                              "the argument input of f must be TABLE name or a subquery",
		"f(rows => TABLE clicks)":                "f has no parameter rows, expected one of input, on_time, uid",
		"f(TABLE clicks, input => TABLE clicks)": "has the argument input twice",
		"f(input => TABLE clicks, DEFAULT)":      "needs a name too",
		"f(TABLE clicks, DEFAULT, 'a', 1)":       "takes at most 3 arguments",
		"f(TABLE clicks, uid => 1)":              "uid names the state",
		"f(TABLE sums)":                          "TO_CHANGELOG",
		"f(TABLE clicks PARTITION BY whom)":      "unknown column whom",
		"f(TABLE clicks, DESCRIPTOR(due))":       "due is not the event time",
		"f(TABLE clicks, DESCRIPTOR(ts, due))":   "exactly one column of input",
		"f(TABLE clicks ORDER BY ts DESC)":       "remove DESC",
		"f(TABLE clicks ORDER BY ts, n)":         "add on_time",
		"clicks WHERE f(n) > 0":                  "f takes a table",

		"DELAY(TABLE clicks, DESCRIPTOR(due)) GROUP BY TUMBLE(due, INTERVAL '1' DAY)": "after DELAY without on_time",
		"f((SELECT * FROM DELAY(TABLE clicks, DESCRIPTOR(due))), DESCRIPTOR(ts))":     "after DELAY without on_time",

		"f(TABLE clicks) GROUP BY TUMBLE(PROCTIME(), INTERVAL '1' DAY)":  "a window after f without on_time",
		"f(TABLE clicks ORDER BY due, DESCRIPTOR(ts))":                   "must start with ts",
		"f(TABLE clicks, uid => 'a') x, f(TABLE clicks, uid => 'a') y":   "two calls have the uid 'a'",
		"g(TABLE clicks PARTITION BY who, TABLE clicks)":                 "give each table the same key",
		"g(TABLE clicks PARTITION BY who, TABLE clicks PARTITION BY ts)": "use CAST in a view",
		"g(TABLE clicks ORDER BY ts, TABLE clicks)":                      "r needs one too",
		"g(TABLE clicks, TABLE clicks, 'x')":                             "the parameter n of g is of type INT",
		"DELAY(TABLE clicks, DESCRIPTOR(n))":                             "n is of type INT, expected a timestamp",
		"DELAY(TABLE clicks, DESCRIPTOR())":                              "until must name one column",
		"DELAY(TABLE clicks ORDER BY ts, DESCRIPTOR(due))":               "remove ORDER BY",
	} {
		expectError(t, declarations+"INSERT INTO o SELECT 1 FROM "+from, want)
	}
}

func TestMistakesInDeclarations(t *testing.T) {
	for declaration, want := range map[string]string{
		"(t TABLE) RETURNS INT LANGUAGE GO":                                "write RETURNS TABLE",
		"(t TABLE, uid STRING) RETURNS TABLE (a INT) LANGUAGE GO":          "has the parameter uid",
		"(t TABLE) RETURNS TABLE (a INT) LANGUAGE GO WITH ('lanes' = '2')": "this option is for a service",
		"(input TABLE) RETURNS TABLE (a INT) LANGUAGE GO":                  "this binary has no functions",

		"(t TABLE) RETURNS TABLE (a INT) WITH ('url' = 'http://a.invalid', 'retry.after' = 'soon')": "is not a duration",
	} {
		expectError(t, declarations+"CREATE FUNCTION h"+declaration+"; INSERT INTO o SELECT a FROM h(TABLE clicks)", want)
	}
	expectError(t, "CREATE FUNCTION h(x INT) RETURNS INT LANGUAGE GO WITH ('ttl' = '1 h')", "with a TABLE parameter")
}

func expectError(t *testing.T, script, want string) {
	t.Helper()
	if _, err := compile(clicks + script); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s\nhas the error %v, want %q", strings.TrimPrefix(script, declarations), err, want)
	}
}
