package sql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
)

func TestTheLastOfRowsWithOneTimeWins(t *testing.T) {
	const script = `CREATE TABLE e (k INT, n INT, xs ARRAY<INT>, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
CREATE TABLE t (k INT PRIMARY KEY);
CREATE VIEW v AS SELECT k, x AS n, ts FROM e, UNNEST(xs) u (x);`
	const last = " QUALIFY ROW_NUMBER() OVER (ORDER BY ts DESC) = 1"
	const lastOfWindow = " QUALIFY ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY ts DESC) = 1"
	files := map[string]string{"t": `{"k":0}`, "e": `{"k":0,"n":9,"ts":1,"xs":[9,9,9,9,9,9,9,9,9,9,9]}
{"k":0,"n":1,"ts":1}
{"k":0,"n":5,"ts":1,"xs":[1,9,9,9,9,9,9,9,9,5]}`}
	for _, from := range []string{
		"TUMBLE(e, ts, INTERVAL '1' HOUR)" + lastOfWindow,
		"TUMBLE(v, ts, INTERVAL '1' HOUR)" + lastOfWindow,
		"(SELECT n FROM e ORDER BY PROCTIME() DESC LIMIT 1)",
		"v" + last,
		"v, UNNEST(ARRAY[1, 2])" + last,
		"v JOIN t FOR SYSTEM_TIME AS OF PROCTIME() USING (k)" + last,
		"(SELECT n, ts FROM e WHERE n = 1 UNION ALL SELECT n, ts FROM v)" + last,
		"(SELECT n, ts FROM v QUALIFY ROW_NUMBER() OVER (PARTITION BY n ORDER BY ts) = 1)" + last,
	} {
		for _, hint := range []string{"", "/*+ STATE_TTL('e' = '1 d') */"} {
			got := ask(t, script+"SELECT "+hint+" n FROM "+from, files, query.Options{Final: true, JSON: true})
			if strings.TrimSpace(got) != `{"n":5}` {
				t.Errorf("%s %s: %s", hint, from, got)
			}
		}
	}
}
