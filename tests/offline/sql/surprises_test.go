package sql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
)

func TestAComparisonWithTheClockWarnsIfRowsLast(t *testing.T) {
	const recent = "ts > NOW() - INTERVAL '10' SECOND"
	for text, warns := range map[string]bool{
		"SELECT COUNT(*) FROM t WHERE " + recent:                                             true,
		"SELECT COUNT(*) FILTER (WHERE " + recent + ") FROM t":                               true,
		"SELECT COUNT(*) FROM t WHERE CAST(ts AS DATE) = CURRENT_DATE":                       true,
		"SELECT COUNT(*) FROM (SELECT TIMESTAMPDIFF(DAY, ts, NOW()) d FROM t) WHERE d < 7":   true,
		"SELECT n FROM t WHERE " + recent + " ORDER BY n LIMIT 3":                            true,
		"SELECT COUNT(*) FROM t WHERE " + recent + " GROUP BY TUMBLE(ts, INTERVAL '1' HOUR)": false,
		"SELECT n FROM t WHERE " + recent:                                                    false,
		"SELECT MAX(seen) FROM (SELECT n, NOW() seen FROM t) WHERE n > 0":                    false,
	} {
		script := "CREATE TABLE t (n INT, ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts);" + text
		for _, final := range []bool{false, true} {
			got := ask(t, script, map[string]string{"t": ""}, query.Options{Final: final})
			if strings.Contains(got, "HOP") != (warns && !final) || strings.Contains(got, "Error") {
				t.Errorf("%s, final %t: %s", text, final, got)
			}
		}
	}
}

func TestSecretsInQueries(t *testing.T) {
	t.Setenv("SALT", "key")
	for value, want := range map[string]string{
		"SHA256('${SALT}' || s)":             "InvalidError: query:1:15: a query does not expand ${SALT}",
		"hmacSHA256(s, secretEnv('SALT'))":   "9c196e32dc0175f8",
		"hmacSHA256(s, 'key')":               "the key must be secretEnv",
		"hmacSHA256(s, secretEnv('NO_KEY'))": "is not set",
		"secretEnv('SALT')":                  "a secret can only be the key",
	} {
		got := ask(t, "SELECT "+value+" FROM t", map[string]string{"t": `{"s":"abc"}`}, query.Options{JSON: true})
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
}

func TestJSONThatAChoiceQuotesWarns(t *testing.T) {
	const quoted, nested = `[\"[1]\"]`, `[[1]]`
	for element, want := range map[string]string{
		"CASE WHEN n = 1 THEN JSON_ARRAY(n) END":       quoted,
		"CASE n WHEN 1 THEN JSON_ARRAY(n) END":         quoted,
		"IF(n = 1, JSON('[1]'), NULL)":                 quoted,
		"IFNULL(IF(n = 1, JSON_ARRAY(n), NULL), '')":   quoted,
		"JSON(CASE WHEN n = 1 THEN JSON_ARRAY(n) END)": nested,
		"JSON(CASE WHEN n = 2 THEN JSON_ARRAY(n) END)": `"[]"`,
		"JSON_ARRAY(n)":                      nested,
		"IF(JSON_ARRAY(n) = '[1]', 'a', '')": `[\"a\"]`,
	} {
		got := ask(t, "SELECT JSON_ARRAY("+element+") FROM t", map[string]string{"t": `{"n":1}`}, query.Options{JSON: true})
		if !strings.Contains(got, want) || strings.Contains(got, "put JSON(...) around") != (want == quoted) {
			t.Errorf("%s: got %s, want %s", element, got, want)
		}
	}
}

func TestAComparisonWithNullWarns(t *testing.T) {
	for condition, advice := range map[string]string{
		"n = NULL": "write IS NULL", "NULL = n": "write IS NULL", "n != NULL": "write IS NOT NULL",
		"n <> NULL OR n > 1": "write IS NOT NULL", "n IS NULL": "", "n IS DISTINCT FROM NULL": "", "n = 1": "",
	} {
		got := ask(t, "SELECT n FROM t WHERE "+condition, map[string]string{"t": `{"n":1}`}, query.Options{})
		if strings.Contains(got, "never true") != (advice != "") || !strings.Contains(got, advice) {
			t.Errorf("%s: %s", condition, got)
		}
	}
}

func TestALostFractionWarnsWhereOneIsExpected(t *testing.T) {
	const average, quotient = "AVG(CAST(n AS DOUBLE))", "CAST(n AS DOUBLE) / 2"
	const tables = "CREATE TABLE t (n INT); CREATE TABLE o (x DOUBLE) WITH ('connector' = 'print');"
	for _, c := range [][2]string{
		{"SELECT ROUND(AVG(n), 2) FROM t", average},
		{"SELECT ROUND(COALESCE(AVG(n), 0) / 2) FROM t", average},
		{"SELECT ROUND(AVG(n) OVER (ORDER BY PROCTIME()), 1) FROM t", average},
		{"SELECT ROUND(a, 1) FROM (SELECT AVG(n) a FROM t)", average},
		{"SELECT CAST(AVG(n) AS DECIMAL(9,2)) FROM t", average},
		{"SELECT COUNT(*) FROM t HAVING AVG(n) > 1.2", average},
		{"INSERT INTO o SELECT AVG(n) FROM t", average},
		{"SELECT CEIL(n / 2) FROM t", quotient},
		{"SELECT n / 2 * 100.0 FROM t", quotient},
		{"SELECT ROUND(SUM(t.n) / COUNT(*) * 100, 1) FROM t", "CAST(SUM(t.n) AS DOUBLE) / COUNT(*)"},
		{"SELECT ROUND(" + average + ", 2), AVG(n), ROUND(AVG(n), -1), TRUNCATE(AVG(n)) * 1.5 FROM t", ""},
		{"SELECT n / 10 * 10, 100.0 * n / 2, FLOOR(n / 2), CAST(n / 2 AS DECIMAL(9,0)) FROM t", ""},
	} {
		got := ask(t, tables+c[0], map[string]string{"t": `{"n":1}`}, query.Options{Final: true})
		warnings := strings.Count(got, "drops the fraction")
		if warnings != min(len(c[1]), 1) || !strings.Contains(got, c[1]) || strings.Contains(got, "Error") {
			t.Errorf("%s: %s", c[0], got)
		}
	}
}
