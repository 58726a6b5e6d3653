package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// The row of each key stays until the next record of that key, also through further edits.
func TestTheReadersOfADroppedTopOneKeepTheirState(t *testing.T) {
	view := rankingSettings["plain"] + "CREATE VIEW best AS SELECT k, n FROM events " +
		"QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) = 1;"
	const sums = "SELECT MOD(k, 2), 0, CAST(SUM(n) AS STRING) FROM best GROUP BY MOD(k, 2)"
	grouped, added := rankingSink("sums", sums), rankingSink("added", strings.Replace(sums, "SUM", "MAX", 1))
	dated := rankingSink("shared", "SELECT n, n, 'x' FROM best") // the table then has its own rows

	for name, c := range map[string]struct{ order, first, later string }{
		"recomputed":     {"n", "", added},
		"other column":   {"id", "", added},
		"gets own rows":  {"n", "", dated},
		"loses own rows": {"n", dated, ""},
	} {
		t.Run(name, func(t *testing.T) {
			edited := strings.Replace(view, "n DESC", c.order, 1) + grouped
			job, fresh := startRanking(t, view+grouped+c.first, 1), startRanking(t, edited+c.later, 1)
			add := func(n, stride int) {
				appendToKeys(t, job, n, stride)
				appendToKeys(t, fresh, n, stride)
				wantSameTopics(t, job, fresh, []string{"sums"})
			}
			add(900, 1)

			dropping := rankingOptions(t, "job.sql", rankingTables+edited+c.first, 1)
			dropping.DropState, dropping.Groups = true, 4
			must(t, job.Restart(dropping))
			add(800, 5)

			later := rankingOptions(t, "job.sql", rankingTables+edited+c.later, 1)
			must(t, job.Restart(later))
			add(700, 3)
			if c.later == added {
				wantSameTopics(t, job, fresh, []string{"added"})
			}
			must(t, job.Restart(later))
			add(600, 1)
		})
	}
}

func appendToKeys(t *testing.T, job *offline.Job, n, stride int) {
	for k := 0; k < 20; k += stride {
		value := fmt.Appendf(nil, `{"k":%d,"n":%d,"id":%d}`, k, n+k, n)
		_, err := job.Append("events", record.Record{Value: value, Timestamp: rankingStart.UnixMilli()})
		must(t, err)
	}
}
