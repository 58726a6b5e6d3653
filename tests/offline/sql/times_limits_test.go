package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
)

// The meaning of a column multiplies with each of these views.
func TestLongChainsOfViewsRun(t *testing.T) {
	for _, c := range []struct {
		view         string
		levels, want int
	}{
		{"SELECT k, n, ts FROM TUMBLE(v%d, ts, INTERVAL '1' HOUR) " +
			"QUALIFY ROW_NUMBER() OVER (PARTITION BY k, window_start, window_end ORDER BY n) <= 2", 6, 1},
		{"SELECT n - k AS k, n + k AS n, ts FROM v%d", 40, 1 << 20},
	} {
		script := fmt.Sprintf(timedTables, "UTC", "TIMESTAMP(3)") + "CREATE VIEW v0 AS SELECT * FROM b WHERE k = 0;"
		for i := range c.levels {
			script += fmt.Sprintf("CREATE VIEW v%d AS "+c.view+";", i+1, i)
		}
		o := load(t, "job.sql", script+fmt.Sprint("INSERT INTO results (n) SELECT n FROM v", c.levels))

		inputs := []timedInput{{"b", 0, timedRow{n: 1, ts: minute}}, {"b", 0, timedRow{k: 1, ts: 100_000 * minute}}}
		got := runTimed(t, o.Graph, inputs, rand.New(rand.NewPCG(1, 0)))
		if !slices.Equal(got, []timedRow{{n: c.want}}) {
			t.Errorf("%s gives %v, want n = %d", c.view, got, c.want)
		}
	}
}

func TestAWindowWarnsOfNullTimes(t *testing.T) {
	script := fmt.Sprintf(timedTables, "UTC", "TIMESTAMP(3)") + `
CREATE VIEW pairs AS SELECT a.ts, b.ts AS paid FROM a LEFT JOIN b ON b.ts BETWEEN a.ts AND a.ts + INTERVAL '1' HOUR;
CREATE VIEW matched AS SELECT * FROM (SELECT * FROM pairs WHERE paid IS NOT NULL);
CREATE VIEW filled AS SELECT COALESCE(paid, ts) AS paid FROM pairs;
EXPLAIN `

	for _, window := range []string{
		"SELECT * FROM TUMBLE(%s, paid, INTERVAL '1' HOUR) %s",
		"SELECT COUNT(*) FROM TUMBLE(%s, paid, INTERVAL '1' HOUR) %s GROUP BY window_start, window_end",
		"SELECT COUNT(*) FROM %s %s GROUP BY SESSION(paid, INTERVAL '1' HOUR)",
	} {
		for _, c := range []struct {
			view, where string
			warns       bool
		}{
			{"pairs", "", true}, {"pairs", "WHERE ts IS NOT NULL", true}, {"pairs", "WHERE paid IS NOT NULL", false},
			{"matched", "", false}, {"filled", "", false},
		} {
			statement := fmt.Sprintf(window, c.view, c.where)
			got := ask(t, script+statement, nil, query.Options{})
			if !strings.Contains(got, "operators:") || strings.Contains(got, "paid can be NULL") != c.warns {
				t.Errorf("%s: want a warning: %t, got\n%s", statement, c.warns, got)
			}
		}
	}
}
