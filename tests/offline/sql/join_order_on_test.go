package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

// guardedRows appends rows from one id to another. From id 6 on, each second row has k = 0 and no f.
func (j ruleJob) guardedRows(from, to int) {
	for i := from; i < to; i++ {
		divisor := `"k":1,"f":1`
		if i >= 6 && i%2 == 0 {
			divisor = `"k":0`
		}
		for _, topic := range []string{"u", "s", "z"} {
			j.put(topic, i, fmt.Sprintf(`%s,"n":%d,"m":%d`, divisor, i%3, i%4))
			j.commit(nil)
		}
	}
}

// Each edited job is compared with a new one, which runs its joins as written.
func TestJoinOrderKeepsTheRowsOfOn(t *testing.T) {
	testrun.Slow(t)
	const equal = "x.n = w.n AND y.m = w.m"
	const exists = "EXISTS (SELECT 1 FROM z t WHERE t.id = w.k + 1)"
	for name, c := range map[string]struct{ on, later, where string }{
		"a guard after its division": {on: " AND 10 / w.k > 1 AND w.k <> 0"},
		"a null guard":               {on: " AND w.f > 0 AND 10 / w.k > 1"},
		"a guard that can fail":      {on: " AND w.f + 1 > 0 AND 10 / w.k > 1"},
		"a null guard of WHERE":      {on: " AND w.f > 0", where: "10 / w.k > 1"},
		"a half of BETWEEN":          {on: " AND 10 / w.k > 1 AND w.k BETWEEN 1 AND x.n + 5"},
		"a guard in IS TRUE":         {on: " AND (10 / w.k > 1 AND w.k <> 0) IS TRUE"},
		"a computed key":             {later: " LEFT JOIN u t ON t.id = w.k + 1"},
		"a lookup":                   {later: " JOIN u FOR SYSTEM_TIME AS OF x.pt t ON t.id = w.k"},
		"UNNEST":                     {later: ", UNNEST(ARRAY[x.k, w.k]) t(c)"},
		"a subquery":                 {where: exists},
		"a harmless subquery":        {on: " AND w.k <> 0", where: "EXISTS (SELECT 1 FROM z t WHERE t.id = w.k)"},
		"a second row": {
			on: " AND w.k <> 0", where: "(SELECT t.id FROM z t WHERE t.k = w.k AND t.id IN (1, 6, 8)) > 0",
		},
	} {
		t.Run(name, func(t *testing.T) {
			const query = "SELECT x.id p, y.id q FROM s x, z y"
			before := query + ", s w" + c.later + " WHERE " + equal + c.on
			after := query + " JOIN s w ON " + equal + c.on + c.later
			if c.where != "" {
				before, after = before+" AND "+c.where, after+" WHERE "+c.where
			}
			fresh := startRuleJob(t, pairScript(after), offline.Options{})
			fresh.guardedRows(0, cyclicRows)

			job := startRuleJob(t, pairScript(before), offline.Options{})
			job.guardedRows(0, 6)
			must(t, job.edit(load(t, "job.sql", pairScript(after)).Graph))
			job.wantReordered(true)
			job.guardedRows(6, cyclicRows)
			wantRuleRows(t, job.finish(), fresh.finish())
		})
	}
}

func TestJoinOrderMovesNoConditionThatIsNeededEarlier(t *testing.T) {
	const from = " FROM s x, z y JOIN s w ON x.n = w.n AND y.m = w.m"
	const guardedY = "y.id q FROM u x JOIN u y ON y.k <> 0 JOIN u w ON x.n = w.n AND "
	for _, query := range []string{
		guardedY + "10 / y.k = w.m",
		guardedY + "y.m = w.m AND 10 / y.k IS NOT DISTINCT FROM w.k",
		"y.id q" + from + " AND w.k <> 0 WHERE EXISTS (SELECT 1 FROM z t WHERE t.id = 10 / w.k)",
		"(SELECT MAX(n) FROM z t WHERE t.id = 10 / w.k) q" + from + " AND w.k <> 0",
		"y.id q" + from + " AND w.k <> 0, UNNEST(ARRAY[10 / w.k]) t(c)",
		"(SELECT MAX(t.n / w.k) FROM z t WHERE t.id = w.id) q" + from + " AND w.k <> 0",
		"COUNT(*) q" + from + " AND w.k <> 0 WHERE 10 / w.k IN (SELECT id FROM z) " +
			"GROUP BY x.id HAVING COUNT(*) > (SELECT MAX(n) FROM z)",
		// ON draws one number for each pair, and WHERE would draw one for each result.
		"y.id q FROM s x JOIN z y ON RAND() < 0.5 JOIN s w ON x.n = w.n AND y.m = w.m",
		// A join by a primary key leaves the other equality to WHERE.
		"y.id q FROM u x, u y JOIN u w ON x.id = w.n AND y.id = w.m AND y.k = w.k LEFT JOIN u t ON t.id = 10 / w.k",
	} {
		graph := load(t, "job.sql", pairScript("SELECT x.id p, "+query)).Graph
		if withFirstJoinsMoved(graph) != graph {
			t.Errorf("there is another order for %s", query)
		}
	}
}

func TestJoinOrderContinuesBesideManyStars(t *testing.T) {
	script := pairScript(unluckyOrder)
	for i := range 3 {
		script += fmt.Sprintf("CREATE TABLE o%[1]d (p INT PRIMARY KEY, q BIGINT) "+upserts+"'o%[1]d');"+
			"INSERT INTO o%[1]d SELECT c.id, COUNT(*) FROM u a JOIN u b ON a.k = b.k "+
			"JOIN s c ON c.n = a.id AND c.m = b.id GROUP BY c.id;", i)
	}
	job := editHalfway(t, script, strings.Replace(script, ", s w WHERE", " JOIN s w ON", 1))
	wantRuleRows(t, job.finish(), countedTriples(1, func(x, y, w int) bool { return x%3 == w%3 && y%4 == w%4 }))
}

// Both scripts have one revision, so their instances run the job together.
func TestJoinOrderOfAWorkerIgnoresUnusedViews(t *testing.T) {
	script := pairScript(unluckyOrder)
	withView := strings.Replace(script, "INSERT", "CREATE VIEW unused AS "+unluckyOrder+"; INSERT", 1)
	for ofLeader, ofWorker := range map[string]string{script: withView, withView: script} {
		leader := load(t, "job.sql", ofLeader).Graph
		features := startRuleGraph(t, offline.Options{Graph: leader}).Plan().Features()
		worker := topology.GraphWith(load(t, "job.sql", ofWorker).Graph, features)
		if worker.Blueprint().Text() != topology.GraphFor(leader, nil).Blueprint().Text() {
			t.Errorf("with %q, the worker has other joins than its leader", features)
		}
	}
}

func TestPruningLetsAJobGainATTLOrAnOrder(t *testing.T) {
	withTime := strings.NewReplacer("pt AS PROCTIME()", "ts AS TO_TIMESTAMP_LTZ(id), WATERMARK FOR ts AS ts").Replace
	for _, query := range []string{pairLatest, unluckyOrder} {
		script := prunesJoins + "SET 'weir.event_time' = 'declared';" + withTime(pairScript(query))
		for _, edited := range []string{strings.Replace(script, "'0'", "'1 d'", 1), byKafkaTime + script} {
			want := editHalfway(t, rulesOff+script, rulesOff+edited).finish()
			wantRuleRows(t, editHalfway(t, script, edited).finish(), want)
		}
	}
}
