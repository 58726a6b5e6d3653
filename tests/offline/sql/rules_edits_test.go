package sql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

// cyclicRows is the number of rows that editHalfway gives each topic. Row i has k = i%2, n = i%3 and m = i%4.
const cyclicRows = 12

// editHalfway edits a job after half of its input, and restarts it later.
func editHalfway(t *testing.T, before, after string) ruleJob {
	t.Helper()
	job := startRuleJob(t, before, offline.Options{Subtasks: 2})
	for i := range cyclicRows {
		if i == cyclicRows/2 || i == cyclicRows-2 {
			must(t, job.edit(load(t, "job.sql", after).Graph))
		}
		for _, topic := range []string{"u", "s", "z"} {
			job.put(topic, i, fmt.Sprintf(`"k":%d,"n":%d,"m":%d`, i%2, i%3, i%4))
		}
		job.commit(nil)
	}
	return job
}

// countedTriples returns the rows of pairScript for x.id and y.id, if each triple occurs so many times.
func countedTriples(times int, matches func(x, y, w int) bool) (rows []string) {
	for pair := range cyclicRows * cyclicRows {
		x, y, n := pair/cyclicRows, pair%cyclicRows, 0
		for w := range cyclicRows {
			if matches(x, y, w) {
				n += times
			}
		}
		if n > 0 {
			rows = append(rows, fmt.Sprintf(`{"p":%d,"q":%d,"n":%d}`, x, y, n))
		}
	}
	slices.Sort(rows)
	return rows
}

func TestJoinOrderContinuesWithOn(t *testing.T) {
	testrun.Slow(t)
	const equal, further = "x.n = w.n AND y.m = w.m", " LEFT JOIN u t ON t.id = x.id"
	const all = equal + " AND x.id < y.id"
	want := countedTriples(1, func(x, y, w int) bool { return x%3 == w%3 && y%4 == w%4 && x < y })
	for _, edit := range [][3]string{
		{"s x, z y, s w", "s x CROSS JOIN z y JOIN s w ON " + all},
		{"u x, u y, s w", "u x JOIN u y ON TRUE JOIN s w ON " + all},
		{"s x, z y, u w", "s x JOIN z y ON x.id < y.id JOIN u w ON " + equal},
		{"s x, z y, s w", "s x JOIN z y ON x.id < y.id, s w WHERE " + equal},
		{"s x, z y, s w" + further, "s x, z y JOIN s w ON " + all + further},
		{"s x, z y, s w, z t", "s x, z y JOIN s w ON " + all + " JOIN z t ON t.id = x.id", " AND t.id = x.id"},
		{"s x, z t, z y, s w", "s x JOIN z t ON t.id = x.id, z y JOIN s w ON " + all, " AND t.id = x.id"},
		{"s x" + further + ", z y, s w", "s x" + further + ", z y JOIN s w ON " + all},
	} {
		t.Run(edit[1], func(t *testing.T) {
			const query = "SELECT x.id p, y.id q FROM "
			after := pairScript(query + edit[1])
			job := editHalfway(t, pairScript(query+edit[0]+" WHERE "+all+edit[2]), after)
			job.wantReordered(true)
			wantRuleRows(t, job.finish(), want)
			startRuleJob(t, after, offline.Options{}).wantReordered(false)
		})
	}
}

// The first query has started in the other order, and the second one in the written order.
func TestJoinOrderIsKeptForEachQuery(t *testing.T) {
	commas := unluckyOrder
	withOn := strings.Replace(commas, ", s w WHERE", " JOIN s w ON", 1)
	script := func(a, b string) string {
		return pairStatements("CREATE VIEW a AS " + a + "; CREATE VIEW b AS " + b + "; INSERT INTO counted " +
			"SELECT p, q, COUNT(*) FROM (SELECT * FROM a UNION ALL SELECT * FROM b) v GROUP BY p, q")
	}
	want := countedTriples(2, func(x, y, w int) bool { return x%3 == w%3 && y%4 == w%4 })
	for _, after := range []string{script(withOn, withOn), script(commas, commas), script(withOn, commas)} {
		job := editHalfway(t, script(commas, withOn), after)
		ofWorker := topology.GraphWith(load(t, "job.sql", after).Graph, job.Plan().Features())
		got := startRuleGraph(t, offline.Options{Graph: ofWorker}).Plan().Features()[topology.FeatureJoinOrder]
		if !slices.Equal(got, []string{"0"}) {
			t.Errorf("a worker reorders the joins %q, want only the first", got)
		}
		wantRuleRows(t, job.finish(), want)
	}
}

// In ON, ID is x.id. In WHERE, it would be the column of t.
func TestJoinOrderKeepsTheMeaningOfOn(t *testing.T) {
	for column, hasOther := range map[string]bool{"ID": false, "other": true} {
		graph := load(t, "job.sql", pairScript("SELECT x.n p, y.m q FROM s x, (SELECT m FROM z) y "+
			"JOIN (SELECT n, m FROM s) w ON x.n = w.n AND y.m = w.m AND ID > 3 "+
			"LEFT JOIN (SELECT k, n AS "+column+" FROM z) t ON t.k = x.k")).Graph
		if got := withFirstJoinsMoved(graph) != graph; got != hasOther {
			t.Errorf("with the column %s, there is another order: got %t, want %t", column, got, hasOther)
		}
	}
}

func TestJoinOrderKeepsAGuardInOn(t *testing.T) {
	for key, hasOther := range map[string]bool{"10 / w.k": false, "w.k": true} {
		graph := load(t, "job.sql", pairScript("SELECT x.n p, y.m q FROM s x, z y "+
			"JOIN s w ON x.n = w.n AND y.m = w.m AND w.k <> 0 LEFT JOIN u t ON t.id = "+key)).Graph
		if got := withFirstJoinsMoved(graph) != graph; got != hasOther {
			t.Errorf("with the key %s, there is another order: got %t, want %t", key, got, hasOther)
		}
	}
}

func withFirstJoinsMoved(g *topology.Graph) *topology.Graph {
	return topology.GraphWith(g, map[topology.StateFeature][]string{topology.FeatureJoinOrder: {"0"}})
}

func TestJoinOrderStaysAsWrittenAfterAnEditOfOn(t *testing.T) {
	const query = "SELECT x.id p, y.id q FROM u x "
	job := editHalfway(t, pairScript(query+"JOIN u w ON x.n = w.n JOIN u y ON y.m = w.m"),
		pairScript(query+"JOIN u y ON TRUE JOIN u w ON x.n = w.n AND y.m = w.m"))
	job.wantReordered(false)
	wantRuleRows(t, job.finish(), countedTriples(1, func(x, y, w int) bool { return x%3 == w%3 && y%4 == w%4 }))
}

// Without the last table, D would stand for x.d.
func TestJoinOrderAddsNoColumnToTheWrittenJoins(t *testing.T) {
	plan := func(column string) string {
		return load(t, "job.sql", pairScript("SELECT x.n p, x.m q FROM s x LEFT JOIN (SELECT k FROM z) a ON a.k = x.k "+
			"JOIN (SELECT k FROM z) b ON b.k = x.k JOIN (SELECT k FROM z) c ON c.k = x.k "+
			"LEFT JOIN (SELECT k, n AS D FROM z) t ON t.k = x.k WHERE "+column+" = 3")).Graph.Blueprint().Text()
	}
	if got, want := plan("D"), plan("t.D"); got != want {
		t.Errorf("got the plan %s, want %s", got, want)
	}
}

func TestPruningLetsAComparisonBeEdited(t *testing.T) {
	script := prunesJoins + pairStatements("INSERT INTO counted SELECT id, 0, 1 FROM s x "+
		"WHERE id = (SELECT MAX(id) FROM z y WHERE y.k = x.k)")
	want := countedTriples(1, func(x, y, w int) bool { return x < cyclicRows-2 && y == 0 && w == 0 })
	for name, before := range map[string]string{
		"TTL": strings.Replace(script, "'0'", "'1 d'", 1),
		"order of time": byKafkaTime +
			strings.ReplaceAll(script, "pt AS PROCTIME()", "ts AS TO_TIMESTAMP_LTZ(id), WATERMARK FOR ts AS ts"),
	} {
		t.Run(name, func(t *testing.T) {
			wantRuleRows(t, editHalfway(t, before, strings.Replace(before, "id = (", "id < (", 1)).finish(), want)
		})
	}
}

func TestPruningLeavesAStreamAndTwoTablesInTheirOrder(t *testing.T) {
	query := strings.Replace(unluckyOrder, "z y, s w", "u y, u w", 1)
	startRuleJob(t, prunesJoins+pairScript(query), offline.Options{}).wantReordered(false)
}
