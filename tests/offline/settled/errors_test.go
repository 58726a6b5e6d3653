package settled

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/task"
)

// The column whole is 0 while only some orders have the latest rate, and for the rate 0.
const spread = byForeignKey + `CREATE VIEW spread AS SELECT currency, IF(MIN(rate) = MAX(rate), MIN(rate), 0) AS whole
  FROM priced WHERE note <> '' OR amount = 0 GROUP BY currency;
INSERT INTO totals `

const ratio = `SELECT currency, 60 / whole FROM spread`

func TestOnlyARowThatStaysFails(t *testing.T) {
	for name, query := range map[string]string{
		"map":      ratio,
		"filter":   `SELECT currency, whole FROM spread WHERE 60 / whole > 0`,
		"key":      `SELECT 60 / whole, COUNT(*) FROM spread GROUP BY 60 / whole`,
		"argument": `SELECT 1, SUM(60 / whole) FROM spread`,
		"list":     `SELECT currency, SUM(n) FROM spread, UNNEST(ARRAY[60 / whole]) AS u(n) GROUP BY currency`,
		"ranking":  `SELECT currency, whole FROM spread ORDER BY 60 / whole LIMIT 1`,
		"join key": `SELECT s.currency, o.id FROM spread s JOIN orders o ON o.id = 40 / whole`,
		"condition": `SELECT s.currency, o.id FROM spread s
  LEFT JOIN orders o ON o.id = s.currency AND o.amount / whole >= 0`,
		"pair": `SELECT s.currency, COUNT(o.id) FROM spread s
  LEFT JOIN orders o ON o.id + 0 = s.currency + 0 AND o.amount / whole >= 0 GROUP BY s.currency`,
	} {
		t.Run(name, func(t *testing.T) {
			graph := compile(t, spread+query, "POLICY", deadLetters)
			for seed := range testrun.Seeds(t, 2) {
				j := start(t, randomOptions(graph, seed))
				j.sendOrders(orders)
				j.commit()
				for _, rate := range []int{1, 2, 3} {
					j.sendRate(rate)
					j.disturb(func() {})
				}
				j.commit()
				if dead := j.Output("dead"); len(dead) > 0 || len(j.totals()) == 0 {
					t.Fatalf("seed %d: %d dead letters, and the totals %v", seed, len(dead), j.totals())
				}

				j.sendRate(0)
				j.disturb(func() {})
				j.commit()
				if dead := j.Output("dead"); len(dead) != 1 {
					t.Fatalf("seed %d: a row that stays has %d dead letters", seed, len(dead))
				}
			}
		})
	}
}

// Only an attempt that does not merge stores such an error. The later ones may merge.
func TestAStoredErrorStopsTheJobUntilTheQueryIsFixed(t *testing.T) {
	j := start(t, offline.Options{Graph: compile(t, spread+ratio), SettleTimeout: never, Unmerged: true})
	j.sendOrders(orders)
	j.sendRate(2)
	j.commit()
	j.interrupt(0)

	o := j.Options()
	o.Unmerged = false
	for range 2 {
		must(t, j.Restart(o))
		err := j.Commit(t.Context())
		if !errors.As(err, new(*task.RecordError)) || !strings.Contains(err.Error(), "division by zero") {
			t.Fatalf("got %v", err)
		}
	}
	if j.lastTotal() != 30 {
		t.Errorf("the failed job has published %v", j.totals())
	}

	o.Graph = compile(t, spread+`SELECT currency, COALESCE(60 / NULLIF(whole, 0), 7) FROM spread`)
	must(t, j.Restart(o))
	j.commit()
	if j.lastTotal() != 7 {
		t.Errorf("the fixed job has published %v", j.totals())
	}
}

func TestErrorsBeyondTheLimitCountAtOnce(t *testing.T) {
	const rows = 100
	graph := compile(t, `INSERT INTO totals SELECT id, CHAR_LENGTH(note) / rate FROM rates`, "POLICY", deadLetters)
	j := start(t, offline.Options{Graph: graph})
	for id := range rows {
		j.send("rates", id, fmt.Sprintf(`"rate":0,"note":%q`, strings.Repeat("x", noteBytes)))
	}

	must(t, j.Settle(t.Context()))
	if n := j.Stats(0).DeadLetters.Load(); n == 0 || n == rows {
		t.Errorf("%d of %d errors have counted before the checkpoint", n, rows)
	}
	j.commit()
	if n := len(j.Output("dead")); n != rows {
		t.Errorf("%d dead letters, want %d", n, rows)
	}
}

func TestAnErrorNamesTheRecordSinceWhichItsRowFails(t *testing.T) {
	graph := compile(t, `INSERT INTO totals SELECT currency, COUNT(*) / SUM(amount) FROM orders GROUP BY currency`)
	j := start(t, offline.Options{Graph: graph})
	for id, amount := range []int{0, 1, -1, 0, 0} {
		j.send("orders", id, fmt.Sprint(`"currency":1,"amount":`, amount))
	}

	var failed *task.RecordError
	if err := j.Commit(t.Context()); !errors.As(err, &failed) || failed.Offset != 2 {
		t.Errorf("got %v, want an error at offset 2", err)
	}
}

func TestAllRowsOfALargeFanOutMayFailForAMoment(t *testing.T) {
	testrun.Slow(t)
	const rows = 20_000
	graph := compile(t, byForeignKey+`INSERT INTO totals SELECT 1, SUM(6 / rate) FROM priced`)
	j := start(t, offline.Options{Graph: graph})
	j.sendOrders(rows)
	for _, rate := range []string{"0", "2"} {
		j.send("rates", 1, `"currency":1,"rate":`+rate)
		must(t, j.Settle(t.Context()))
	}
	j.commit()
	if j.lastTotal() != 3*rows {
		t.Errorf("the totals are %v", j.totals())
	}
}

// The quotient fails from the second of three orders on. The fan-out of a rate leaves the next
// checkpoint unsettled.
func TestAnUnsettledCheckpointKeepsTheCauseOfAMergedError(t *testing.T) {
	graph := compile(t, byForeignKey+`INSERT INTO totals SELECT currency, 60 / MIN(amount) FROM (
  SELECT currency, amount FROM priced WHERE note <> '' UNION ALL SELECT currency, amount FROM orders WHERE currency = 2
) GROUP BY currency`)
	j := start(t, offline.Options{Graph: graph, SettleTimeout: never})
	j.sendOrders(manyOrders)
	j.sendRate(2)
	j.commit()
	for i, amount := range []int{5, 0, 7} {
		j.send("orders", manyOrders+i, fmt.Sprint(`"currency":2,"amount":`, amount))
	}
	j.sendRate(3)

	err := j.Commit(t.Context())
	if cause, ok := errors.AsType[*task.RecordError](err); !ok || cause.Offset != manyOrders+1 {
		t.Errorf("got %v, want an error that names the second order", err)
	}
}
