package sql

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

const oneDay = "SET 'table.exec.state.ttl' = '1 d';"

func TestAGroupExpiresWhateverFollows(t *testing.T) {
	const having = " HAVING SUM(n) > 0"
	for name, edit := range map[string][]string{
		"alone":            {having, ""},
		"HAVING":           nil,
		"WHERE on the sum": {having, "", "FROM totals", "FROM totals WHERE total > 0"},
		"a second group":   {having, "", "total FROM totals", "MAX(total) FROM totals GROUP BY key, item"},
	} {
		t.Run(name, func(t *testing.T) {
			loaded, err := config.Parse("job.sql", []byte(strings.NewReplacer(edit...).Replace(totals)+oneDay), nil)
			must(t, err)
			if strings.Contains(fmt.Sprint(loaded.Warnings), "forever") {
				t.Errorf("warnings: %v", loaded.Warnings)
			}
			if got := afterOrdersAWeekApart(t, offline.Options{Graph: loaded.Graph}); got != `{"n":5}` {
				t.Errorf("the last result is %s, want the second order alone", got)
			}
		})
	}
}

func afterOrdersAWeekApart(t *testing.T, o offline.Options) string {
	const day = 86_400_000
	o.Start = time.UnixMilli(8 * day)
	job, err := offline.Start(o)
	must(t, err)
	for _, at := range []int64{day, 8 * day} {
		_, err := job.Append("orders", record.Record{Value: []byte(`{"shop":"a","n":5}`), Timestamp: at})
		must(t, err)
		must(t, job.Commit(t.Context()))
	}
	must(t, job.Finish(t.Context())) // the second order waits until the first is known to have expired
	written := job.Output("result")
	return string(written[len(written)-1].Value)
}

// These queries join or group the rows of a GROUP BY.
func TestNexmarkCompilesWithATTL(t *testing.T) {
	views, err := os.ReadFile("../../../examples/nexmark/queries.sql")
	must(t, err)
	script := strings.Replace(string(views), "SET 'table.exec.state.ttl' = '0';", oneDay, 1)
	for _, view := range []string{"q4", "q5", "q6"} {
		file := ask(t, script+"EXPLAIN SELECT * FROM "+view, nil, query.Options{Warn: quiet})
		load(t, "job.yaml", file)
		if !strings.Contains(file, "expire after 1d") {
			t.Errorf("no join of %s has the TTL:\n%s", view, file)
		}
	}
}
