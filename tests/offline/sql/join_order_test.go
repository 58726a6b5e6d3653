package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

const unluckyOrder = "SELECT x.id p, y.id q FROM s x, z y, s w WHERE x.n = w.n AND y.m = w.m"

func (j ruleJob) wantReordered(want bool) {
	j.t.Helper()
	if got := j.Plan().Features()[topology.FeatureJoinOrder] != nil; got != want {
		j.t.Errorf("the joins are reordered: got %t, want %t", got, want)
	}
}

// Each job keeps the order with which it has started, whichever order a new job would get.
func TestJoinOrderKeepsTheRows(t *testing.T) {
	queries := []string{
		"SELECT x.id p, y.id q FROM [s|u] x, [z|u] y, [s|z|u] w WHERE x.n = w.n AND y.m = w.m [|AND x.d < y.d]",
		"SELECT x.n p, y.m q FROM u x CROSS JOIN u y CROSS JOIN [s|u] w WHERE x.id = w.m AND y.id = w.[id|n]",
		"SELECT x.id p, y.id q FROM [s|u] x, z y, u t, s w WHERE x.e = t.e AND t.k = w.k AND w.n = y.n",
	}
	for seed := range testrun.Seeds(t, 12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			query := spellOut(rand.New(rand.NewPCG(seed, 0)), queries[int(seed)%len(queries)])
			t.Log(query)
			rows := func(first, later string) []string {
				graph := load(t, "job.sql", first+prunesJoins+pairScript(query)).Graph
				tables := strings.Count(query, " u ")
				mixed := tables > 1 && (strings.Contains(query, " s x") || strings.Contains(query, " z y"))
				if first != rulesOff && mixed { // such a job gets the other order only through an edit
					graph = withFirstJoinsMoved(graph)
				}
				job := startRuleGraph(t, offline.Options{Graph: graph, Subtasks: 2})
				job.pairRounds(seed, 0, 4)
				must(t, job.edit(load(t, "job.sql", later+prunesJoins+pairScript(query)).Graph))
				job.wantReordered(first != rulesOff)
				job.pairRounds(seed, 4, 7)
				return job.finish()
			}
			wantRuleRows(t, rows("", rulesOff), rows(rulesOff, ""))
		})
	}
}

// The sink has another input in each order, and the tables have the names of their foreign keys.
func TestJoinOrderOfAStarBeforeItsSink(t *testing.T) {
	tables, _, _ := strings.Cut(pairScript(""), "INSERT")
	script := tables + "INSERT INTO counted SELECT o.id, k.n, m.n FROM u k, u m, u o WHERE o.k = k.id AND o.m = m.id"
	rows := func(first, later string) []string {
		job := startRuleJob(t, first+script, offline.Options{Subtasks: 2})
		job.pairRounds(1, 0, 4)
		must(t, job.edit(load(t, "job.sql", later+script).Graph))
		job.wantReordered(first != rulesOff)
		job.pairRounds(1, 4, 9)
		final := job.finish()
		if len(final) == 0 {
			t.Error("the join has no rows")
		}
		return final
	}
	wantRuleRows(t, rows("", rulesOff), rows(rulesOff, ""))

	script = strings.Replace(script, "PRIMARY KEY (p, q)", "PRIMARY KEY (p)", 1)
	wantRuleRows(t, rows("", rulesOff), rows(rulesOff, ""))
}

func TestJoinOrderContinuesAfterEdits(t *testing.T) {
	script := pairScript(unluckyOrder)
	whole := startRuleJob(t, script, offline.Options{})
	whole.pairRounds(1, 0, 9)
	want := whole.finish()
	if !whole.hasRule("reorder_joins") {
		t.Error("the plan does not list the rule")
	}

	for _, edit := range [][2]string{
		{"z y, s w", "s w, z y"}, {"w.m", "w.m AND x.id >= 0"}, {"'0'", "'1 d'"},
		{", z y, s w WHERE x.n = w.n AND", " JOIN s w ON x.n = w.n JOIN z y ON"},
	} {
		job := startRuleJob(t, script, offline.Options{})
		job.pairRounds(1, 0, 5)
		must(t, job.edit(load(t, "job.sql", strings.Replace(script, edit[0], edit[1], 1)).Graph))
		job.pairRounds(1, 5, 9)
		wantRuleRows(t, job.finish(), want)
	}
}

func TestJoinOrderStaysIfAResultCouldShowIt(t *testing.T) {
	const byPrimaryKeys = "u x, u y, u w WHERE x.id = w.n AND y.id = w.m"
	withTime := strings.NewReplacer("pt AS PROCTIME()", "ts AS TO_TIMESTAMP_LTZ(id), WATERMARK FOR ts AS ts").Replace
	for i, script := range []string{
		strings.Replace(pairScript(unluckyOrder), "'0'", "'1 d'", 1),
		pairScript(unluckyOrder + " / w.k"),
		withTime(pairScript(unluckyOrder + " AND w.ts BETWEEN x.ts AND x.ts + INTERVAL '1' HOUR")),
		pairScript("SELECT id p, n q FROM s") + "CREATE TABLE o (p INT, q INT) WITH ('connector' = 'kafka', " +
			"'topic' = 'o', 'format' = 'json', 'weir.omit_key' = 'false'); INSERT INTO o " + unluckyOrder,
		pairStatements("CREATE TABLE o (p INT, q INT) WITH ('connector' = 'kafka', 'topic' = 'o', 'format' = 'json');" +
			"INSERT INTO o " + unluckyOrder),
		// Only the written order has the time bounds, the TTL or the key that can fail.
		"SET 'weir.event_time' = 'declared';" +
			withTime(pairScript(unluckyOrder+" AND y.ts BETWEEN x.ts AND x.ts + INTERVAL '1' HOUR")),
		pairScript("SELECT /*+ STATE_TTL('y' = '1d') */ x.id p, y.id q FROM " + byPrimaryKeys),
		pairScript("SELECT x.id p, y.id q FROM " + byPrimaryKeys + " AND y.n = w.n / w.k"),
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			startRuleJob(t, script, offline.Options{}).wantReordered(false)
			if strings.Contains(fileOfExplain(t, script), "reorder_joins") {
				t.Error("EXPLAIN reorders the joins")
			}
		})
	}
}

func fileOfExplain(t *testing.T, script string) string {
	return ask(t, script+"; EXPLAIN", nil, query.Options{Warn: quiet})
}

func TestJoinOrderOfExplainIsThatOfTheJob(t *testing.T) {
	for _, setting := range []string{"", rulesOff} {
		script := setting + pairScript(unluckyOrder)
		whole, job := startRuleJob(t, script, offline.Options{}), startRuleJob(t, script, offline.Options{})
		whole.pairRounds(1, 0, 9)

		job.pairRounds(1, 0, 5)
		must(t, job.edit(load(t, "job.yaml", fileOfExplain(t, script)).Graph))
		job.pairRounds(1, 5, 7)
		must(t, job.edit(whole.Options().Graph))
		job.pairRounds(1, 7, 9)
		wantRuleRows(t, job.finish(), whole.finish())
	}
}

func TestJoinOrderContinuesOnceTheTableIsMoved(t *testing.T) {
	added := "CREATE TABLE o (p INT, q INT, n INT, PRIMARY KEY (p, q, n) NOT ENFORCED) " + upserts + "'o');" +
		"INSERT INTO o SELECT x.id, y.id, w.id FROM u x, u y, u w WHERE x.id = w.n AND y.id = w.m"
	script := pairScript(unluckyOrder)
	whole, job := startRuleJob(t, script, offline.Options{}), startRuleJob(t, script, offline.Options{})
	whole.pairRounds(1, 0, 9)
	job.pairRounds(1, 0, 5)

	must(t, job.edit(load(t, "job.sql", strings.Replace(script, "z y, s w", "s w, z y", 1)+added).Graph))
	job.pairRounds(1, 5, 9)
	wantRuleRows(t, job.finish(), whole.finish())
}

// Each edit of an equality that the written order accepts gives the same rows with the rule.
func TestJoinOrderRefusesNoEditOfAnEquality(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	const connected = "x.n = w.n AND y.m = w.m"
	edits := []string{connected + " AND x.k = y.k", connected + " AND x.k + w.k = y.k", "x.k = w.n AND y.m = w.m"}
	accepted := 0
	for from, reorders := range map[string]bool{
		"s x, z y, s w": true, "u x, z y, s w": true, "s x, u y, s w": true, "s x, z y, u w": true,
		"u x, u y, s w": true, "u x, u y, u w": true, "s x, u y, u w": false, "u x, z y, u w": false,
	} {
		script := pairScript("SELECT x.id + x.n + x.k p, y.id + y.k + w.k q FROM " + from + " WHERE " + connected)
		for _, edit := range edits {
			rows := func(setting string) ([]string, error) {
				job := startRuleJob(t, setting+script, offline.Options{})
				job.wantReordered(reorders && setting != rulesOff)
				job.pairRounds(1, 0, 4)
				if err := job.edit(load(t, "job.sql", setting+strings.Replace(script, connected, edit, 1)).Graph); err != nil {
					return nil, err
				}
				job.pairRounds(1, 4, 7)
				return job.finish(), nil
			}

			want, refusal := rows(rulesOff)
			if refusal != nil {
				continue
			}
			accepted++
			if got, err := rows(""); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s WHERE %s: got %s and %v, want %s", from, edit, got, err, want)
			}
		}
	}
	if accepted < 12 {
		t.Errorf("the written order accepts only %d edits", accepted)
	}
}

// Only the reordered joins are by primary keys, so the sink gets its keys from another kind of operator.
func TestJoinOrderChangesBeforeASinkWithAnotherKey(t *testing.T) {
	script := pairStatements("INSERT INTO counted SELECT w.id + 1, w.k, y.n FROM u x, u y, u w " +
		"WHERE x.id = w.n AND y.id = w.m")
	edited := script + " AND x.k = y.k"
	job, fresh := startRuleJob(t, script, offline.Options{Subtasks: 2}), startRuleJob(t, edited, offline.Options{})
	job.wantReordered(true)
	job.pairRounds(1, 0, 12)
	must(t, job.edit(load(t, "job.sql", edited).Graph))

	job.pairRounds(1, 12, 13)
	fresh.pairRounds(1, 0, 13)
	wantRuleRows(t, job.finish(), fresh.finish())
}
