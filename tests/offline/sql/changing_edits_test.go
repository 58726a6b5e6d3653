package sql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

const (
	dealLog = `CREATE TABLE log (id INT, item INT, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
		WITH ('connector' = 'kafka', 'topic' = 'deals', 'format' = 'json');`
	dealTTL = "SET 'table.exec.state.ttl' = '1 h';"
)

func editDeals(t *testing.T, job *offline.Job, script string) {
	t.Helper()
	o := job.Options()
	o.Graph = load(t, "job.sql", dealTables+script).Graph
	must(t, job.Restart(o))
	must(t, job.Commit(t.Context()))
}

// A recomputation dates its rows by the wall clock, which is in minute 16.
func TestEditsComputeRowsWithProcTimeAgain(t *testing.T) {
	const (
		plain   = "INSERT INTO result SELECT id, n, 0 FROM v"
		stamped = "INSERT INTO result SELECT id, n, MINUTE(PROCTIME()) FROM (SELECT id, n * %d AS n FROM v %s)"
	)

	for seed, settings := range []string{
		"CREATE VIEW v AS SELECT * FROM deals;",
		declaredTime + "CREATE VIEW v AS SELECT * FROM deals;",
		"CREATE VIEW v AS SELECT d.id, d.n FROM deals d LEFT JOIN quotes q ON d.n = q.n;",
	} {
		job := startDeals(t, settings+plain, rand.New(rand.NewPCG(uint64(seed), 57)))
		commitDeals(t, job, dealAt(60, 1, 1, 0), dealAt(61, 2, 2, 0), dealAt(62, 3, 3, 0))

		editDeals(t, job, settings+fmt.Sprintf(stamped, 2, ""))
		dealResults{1: {2, 16}, 2: {4, 16}, 3: {6, 16}}.requireIn(t, job)

		editDeals(t, job, settings+fmt.Sprintf(stamped, 3, "WHERE n > 1"))
		commitDeals(t, job, dealAt(120, 3, 4, 0))
		dealResults{2: {6, 16}, 3: {12, 2}}.requireIn(t, job)
	}
}

func TestAGroupHasTheTimeOfItsLastChange(t *testing.T) {
	const query = "INSERT INTO result SELECT item, SUM(n), SECOND(PROCTIME()) FROM %s GROUP BY item %s"

	for script, want := range map[string][2]int{
		"INSERT INTO result SELECT 1, SUM(n), SECOND(PROCTIME()) FROM log": {3, 11},

		"SET 'table.exec.mini-batch.enabled' = 'true';" + fmt.Sprintf(query, "log", ""): {3, 11},

		fmt.Sprintf(query, "deals", ""):                          {2, 12},
		fmt.Sprintf(query, "log", ""):                            {3, 11},
		dealTTL + fmt.Sprintf(query, "log", ""):                  {3, 11},
		dealTTL + fmt.Sprintf(query, "log", "HAVING SUM(n) > 0"): {3, 11},
	} {
		job := startDeals(t, dealLog+script, nil)
		commitDeals(t, job, dealAt(10, 1, 1, 0), dealAt(11, 2, 2, 0), deal{topic: "deals", id: 1, at: 12, deletes: true})
		dealResults{1: want}.requireIn(t, job)
	}
}

func TestGroupByTakesAWindowOnACallOfProcTime(t *testing.T) {
	job := startDeals(t, `SET 'weir.window_rows.wait' = '0 s';
		INSERT INTO result SELECT CAST(SECOND(TUMBLE_START(PROCTIME(), INTERVAL '10' SECOND)) AS INT), COUNT(*), SUM(n)
		FROM deals GROUP BY TUMBLE(PROCTIME(), INTERVAL '10' SECOND)`, nil)
	commitDeals(t, job, dealAt(10, 1, 1, 0), dealAt(11, 2, 2, 0), dealAt(12, 1, 4, 0), dealAt(25, 2, 8, 0))
	must(t, job.Finish(t.Context()))

	dealResults{10: {2, 6}, 20: {1, 8}}.requireIn(t, job)
}

func TestAViewWithProcTimeWaitsOnlyForReadersInTimeOrder(t *testing.T) {
	const view = declaredTime + "CREATE VIEW stamped AS SELECT *, PROCTIME() AS p FROM rates;"
	random := rand.New(rand.NewPCG(0, 58))
	wantIndependent(t, random, view, totalsOf("stamped"), versionsOf("stamped"), true)
	wantIndependent(t, random, view, totalsOf("stamped"), insertInto("y", windowsOf("stamped")), true)
}

func TestAFirstTTLKeepsABoundedSubquery(t *testing.T) {
	const script = declaredTime + dealLog + `INSERT INTO result SELECT id, n, item FROM log a WHERE EXISTS (
		SELECT * FROM log b WHERE b.n = a.n AND b.ts > a.ts AND b.ts < a.ts + INTERVAL '9' SECOND)`

	job := startDeals(t, script, nil)
	commitDeals(t, job, dealAt(10, 1, 7, 0), dealAt(12, 2, 8, 0))
	editDeals(t, job, dealTTL+script)
	commitDeals(t, job, dealAt(14, 3, 7, 0))
	must(t, job.Finish(t.Context()))

	dealResults{1: {7, 1}}.requireIn(t, job)
}

// The job has two versions, a row that has found one, and a row that waits for its time.
func TestALookupOfChangingRowsContinuesWithOtherColumns(t *testing.T) {
	const operators = `new_deals: {from: deals, filter: n > 0, table: false}
  new_quotes: {from: quotes, filter: n > 0, table: false}
  d: {from: new_deals, map: {due: due, item: item, n: n}, table: true}
  q: {from: new_quotes, map: {id: id, n: n}, table: true}
  result:
    from: d
    key: '{id: 1}'
    join: {with: q, at: as_of, time: left.due, history: 1m, select: {a: left.n, b: right.n}}`

	job := startDealPipeline(t, operators)
	commitDeals(t, job, quoteAt(10, 4), quoteAt(12, 5), dealAt(13, 1, 6, 11), dealAt(14, 2, 7, 40),
		dealAt(20, 3, 8, 12), quoteAt(20, 6))

	reorder := strings.NewReplacer("item: item, n: n", "n: n, item: item", "id: id, n: n", "n: n, id: id")
	o := job.Options()
	o.Graph = load(t, "job.yaml", fmt.Sprintf(dealPipeline, reorder.Replace(operators))).Graph
	must(t, job.Restart(o))

	commitDeals(t, job, dealAt(21, 1, 9, 11))
	must(t, job.Finish(t.Context()))
	dealResults{1: {9, 4}, 2: {7, 6}, 3: {8, 5}}.requireIn(t, job)
}
