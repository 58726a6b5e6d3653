package sql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
)

func TestAStringThatIsNoTimeIsNullUnlessItIsCast(t *testing.T) {
	const table = "CREATE TABLE t (good STRING, bad STRING, ts TIMESTAMP(3)); "
	const line = `{"good":"2026-03-07 08:05:09","bad":"","ts":"2026-03-07 08:05:09"}`
	const null, fails = `{"v":null}`, "cannot be read as"

	for text, want := range map[string]string{
		"DATE_FORMAT(good, 'dd HH')":                     `{"v":"07 08"}`,
		"DATE_FORMAT(good || ' sharp', 'dd HH')":         `{"v":"07 08"}`,
		"DATE_FORMAT(bad, 'dd')":                         null,
		"MAX(DATE_FORMAT(bad, 'dd'))":                    null,
		"ts = good":                                      `{"v":true}`,
		"ts = bad":                                       null,
		"bad <> CAST(ts AS DATE)":                        null,
		"bad = CAST(ts AS TIME)":                         null,
		"CAST(ts AS TIMESTAMP_LTZ(3)) = good":            `{"v":true}`,
		"CAST(ts AS TIMESTAMP_LTZ(3)) = bad":             null,
		"(SELECT MAX(good) FROM t u WHERE u.bad = t.ts)": null,
		"DATE_FORMAT(CAST(bad AS TIMESTAMP(3)), 'dd')":   fails,
		"ts = CAST(bad AS TIMESTAMP(3))":                 fails,
		"ts = CAST(CAST(bad AS INT) AS STRING)":          fails,
		"ts = 'noon'":                                    fails,
		"ts < bad":                                       fails,
	} {
		for _, zone := range []string{"", "SET 'table.local-time-zone' = 'Asia/Tokyo'; "} {
			script := zone + table + "SELECT " + text + " AS v FROM t"
			got := ask(t, script, map[string]string{"t": line}, query.Options{Final: true, JSON: true, Warn: quiet})
			if !strings.Contains(got, want) {
				t.Errorf("%s%s: got %s, want %s", zone, text, got, want)
			}
		}
	}
}

// The releases have stored the plan of the explicit cast for both.
func TestAnImpliedCastHasTheStoredPlanOfAnExplicitOne(t *testing.T) {
	const day = "ASCII(DATE_FORMAT([CAST(payer AS STRING)], 'dd'))"
	for _, text := range []string{
		"SELECT @, SUM(@) + COUNT(DISTINCT @) FROM payments WHERE ts <> [CAST(fee AS STRING)] GROUP BY @",
		"SELECT @, MAX(@) FROM payments GROUP BY @, SESSION(ts, INTERVAL '1' HOUR)",
		"SELECT @, SUM(same(@)) FROM (SELECT owner AS payer FROM accounts) WHERE @ > 0 GROUP BY @",
		"SELECT @, balance FROM (SELECT owner AS payer, balance FROM accounts) ORDER BY @ LIMIT 3",
		"SELECT amount, SUM(@) OVER (PARTITION BY @ ORDER BY ts) + LAG(@) OVER (PARTITION BY @ ORDER BY ts) FROM payments",
		"SELECT amount, balance FROM payments LEFT JOIN accounts ON @ = owner AND @ < balance",
		"SELECT amount, balance FROM payments JOIN accounts ON ts = [CAST(owner AS STRING)] WHERE @ > 0",
		"SELECT amount, 1 FROM payments QUALIFY ROW_NUMBER() OVER (PARTITION BY @ ORDER BY ts) = 1",
		"SELECT amount, @ + LAG(amount, 1, @) OVER (ORDER BY ts) FROM payments",
		"SELECT amount, SUM(i) FROM payments, UNNEST(SPLIT(CAST(@ AS STRING), ',')) AS u (s), " +
			"LATERAL TABLE(up_to(@)) GROUP BY ROLLUP (amount)",
		"SELECT a, b FROM payments MATCH_RECOGNIZE (ORDER BY ts MEASURES @ AS a, SUM(@) AS b PATTERN (A) DEFINE A AS @ > 2)",
	} {
		plan := func(open, end string) string {
			written := strings.NewReplacer("[", open, "]", end).Replace(strings.ReplaceAll(text, "@", day))
			return load(t, "job.sql", declaredFunctions+bankScript(written)).Graph.Blueprint().Text()
		}
		if got, want := plan("", ""), plan("CAST(", " AS TIMESTAMP(3))"); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", text, got, want)
		}
	}
}
