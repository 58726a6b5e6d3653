package sql

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
)

func TestDerivedAggregatesFollowUpdates(t *testing.T) {
	const lines = `{"id":"a","n":9}
		{"id":"b","n":2}
		{"id":"c","n":2}
		{"id":"d"}
		{"id":"a","n":1}`
	got := finalRowsOver(t, "id STRING PRIMARY KEY, n INT", lines, `SELECT MAX_BY(id, n) a, MIN_BY(MAP[id, n], n) b,
		COUNT_IF(n > 5) c, BOOL_OR(n > 5) d, BOOL_AND(n < 5) e, MEDIAN(n) f, STRING_AGG(id, '' ORDER BY id) g FROM t`)
	if want := `{"a":"c","b":{"a":1},"c":0,"d":false,"e":true,"f":2,"g":"abcd"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestDerivedAggregatesAreRefusedByName(t *testing.T) {
	const frame = " OVER (ORDER BY PROCTIME() ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING)"
	for call, want := range map[string]string{
		"BOOL_OR(n)":           "BOOL_OR cannot take (INT)",
		"MEDIAN(DISTINCT n)":   "MEDIAN(DISTINCT ...) is not supported",
		"MEDIAN(n)" + frame:    "MEDIAN with OVER is not supported",
		"MAX_BY(n, n)" + frame: "with FOLLOWING is not supported",

		"(SELECT MAX_BY(x, -x) FROM UNNEST(ARRAY[n]) AS u(x))": "MAX_BY or MIN_BY in a subquery over an array",
		"PERCENTILE_CONT(0.5) WITHIN GROUP (ORDER BY n)":       "PERCENTILE(x, 0.95)",
	} {
		if got := finalRowsOver(t, "n INT", `{"n":1}`, "SELECT "+call+" FROM t"); !strings.Contains(got, want) {
			t.Errorf("%s gives %s", call, got)
		}
	}
}

func TestAUserFunctionHidesALaterBuiltInOne(t *testing.T) {
	for name := range strings.FieldsSeq("max_by min_by count_if bool_or bool_and median string_agg date_trunc") {
		script := fmt.Sprintf(routedLogs+`CREATE FUNCTION %[1]s(n INT) RETURNS INT WITH ('url' = 'http://127.0.0.1:1/f');
			CREATE TABLE o WITH ('connector' = 'kafka', 'topic' = 'o', 'format' = 'json')
			  AS SELECT app, %[1]s(n) AS n FROM logs`, name)
		c, err := config.Parse("job.sql", []byte(script), nil)
		must(t, err)

		var verbs []string
		for _, o := range c.Graph.Operators {
			verbs = append(verbs, o.Verb)
		}
		if all := strings.Join(verbs, " "); !strings.Contains(all, "apply") || strings.Contains(all, "aggregate") {
			t.Errorf("%s compiles to %s", name, all)
		}
	}
}

func TestTheAdviceForACommaKeepsOtherNumbers(t *testing.T) {
	cast := regexp.MustCompile(`CAST\(REPLACE.*? AS DECIMAL\(8,2\)\)`)
	for _, c := range [][3]string{
		{"18,6", "12.50", "31.10"}, {"1,219.99", "12.50", "1232.49"}, {"1.219,99", "12,50", "1232.49"},
	} {
		lines := fmt.Sprintf("{\"x\":%q}\n{\"x\":%q}", c[0], c[1])
		advice := cast.FindAllString(finalRowsOver(t, "x DECIMAL(8,2)", lines, "SELECT x FROM t"), -1)
		if len(advice) != 1 {
			t.Fatalf("%s gets the advice %q", c[0], advice)
		}

		got := finalRowsOver(t, "x STRING", lines, "SELECT CAST(SUM("+advice[0]+") AS STRING) s FROM t")
		if want := `{"s":"` + c[2] + `"}`; got != want {
			t.Errorf("%s gives %s, want %s", advice[0], got, want)
		}
	}
}
