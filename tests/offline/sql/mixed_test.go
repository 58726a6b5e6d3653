package sql

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
)

// Each case sends rows of bank through an operator of the file, and back into SQL. The reference
// has a view in place of that operator.
func TestSQLAndYAMLReadEachOther(t *testing.T) {
	const keyed, timed = "k INT PRIMARY KEY, n BIGINT", "k INT, n BIGINT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts"
	const total = "SELECT k % 3, SUM(same(n)) FROM large GROUP BY k % 3"

	for i, c := range []struct{ columns, inserted, reference, query string }{
		{keyed, "SELECT id AS k, balance AS n FROM accounts", "", total},
		{keyed, "SELECT balance AS k, balance AS n FROM accounts", "", total},
		{keyed, "SELECT payer AS k, SUM(same(amount)) / 3 AS n FROM payments GROUP BY payer", "", total},
		{
			keyed, "SELECT payer, amount FROM payments",
			"SELECT payer AS k, LAST_VALUE(amount) AS n FROM payments GROUP BY payer", total,
		},
		{
			timed, "SELECT payer AS k, amount AS n, ts FROM payments", "",
			"SELECT MIN(n), SUM(n) FROM large GROUP BY TUMBLE(ts, INTERVAL '20' SECOND)",
		},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			script := declaredFunctions + bankScript(fmt.Sprintf(
				"CREATE TABLE sent (%s) WITH ('connector' = 'pipeline'); CREATE TABLE large LIKE sent; INSERT INTO sent %s; %s",
				c.columns, c.inserted, c.query))
			script = strings.Replace(script, "'payments',", "'payments', 'weir.on_late' = 'fail',", 1)
			script = strings.Replace(script, "ttl' = '0'", "ttl' = '1 d'", 1)
			file := "operators: {large: {from: sent, filter: n > 3000}}\nsql: |" + strings.ReplaceAll(script, "\n", "\n  ")

			b := newBank(t, uint64(i))
			o := load(t, "job.yaml", file)
			o.Subtasks, o.Random, o.Start = 3, b.random, time.Unix(0, 0)
			job, err := offline.Start(o)
			must(t, err)
			defer job.Close()

			b.Job = job
			b.feedWithCrashes()
			view := "CREATE VIEW large AS SELECT * FROM (" + cmp.Or(c.reference, c.inserted) + ") WHERE n > 3000;"
			b.expectRowsOf(bankScript(withBuiltIns.Replace(view + c.query)))
			if len(b.Output("res")) == 0 {
				t.Error("the query has no results")
			}
		})
	}
}
