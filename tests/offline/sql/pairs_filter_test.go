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
)

func TestFilterInJoinFormsOnlyTheNeededPairs(t *testing.T) {
	for from, want := range map[string]int{
		"JOIN u y ON x.k = y.k WHERE x.n < 3 AND y.n > 37":                          6,
		"JOIN u y ON x.k = y.k JOIN u w ON w.id = x.n WHERE x.n < 3 AND y.n > 37":   6,
		", u y WHERE x.n = y.id AND y.n < 3 OR x.n = y.id AND x.k = 1 AND y.n > 37": 5,
	} {
		job := startRuleJob(t, pairScript(pairTables+from), offline.Options{})
		for i := range 40 {
			job.put("u", i, fmt.Sprintf(`"k":1,"n":%d`, i))
		}

		rows := job.finish()
		if pairs := job.recordsInto("counted-v-join-y.rows"); len(rows) != want || pairs != int64(want) {
			t.Errorf("%s: got %d rows from %d pairs with %q, want %d", from, len(rows), pairs, job.Shortcuts(), want)
		}
	}
}

// At each edit, the topic gets the same rows as without the rule, and so no partial total.
func TestFilterInJoinFollowsEdits(t *testing.T) {
	testrun.Slow(t)
	const from = " FROM u x JOIN u y ON x.k = y.k WHERE x.n > 15 AND y.m < 9"
	reversed := [2]string{"x.n >", "x.n <"}
	for _, statement := range []string{"x.id, y.id, x.n + y.m" + from, "x.k, 0, SUM(x.n + y.m)" + from + " GROUP BY x.k"} {
		insert := "INSERT INTO counted SELECT " + statement
		for name, edits := range map[string][][2]string{
			"reversed":      {reversed, {"x.n < 15 AND y.m < 9", "TRUE"}},
			"other column":  {{"x.n >", "x.d >"}},
			"TTL":           {{"'0'", "'1 d'"}, reversed},
			"both at once":  {{insert, byKafkaTime + strings.Replace(insert, reversed[0], reversed[1], 1)}},
			"order of time": {{"SET", byKafkaTime + "SET"}, reversed},
		} {
			t.Run(name, func(t *testing.T) {
				script := pairStatements(insert)
				want := rowsThroughEdits(t, rulesOff+script, edits)
				wantRuleRows(t, rowsThroughEdits(t, script, edits), want)
			})
		}
	}
}

// rowsThroughEdits returns the different rows that each edit writes, and then the final ones.
func rowsThroughEdits(t *testing.T, script string, edits [][2]string) (rows []string) {
	job := startRuleJob(t, script, offline.Options{Subtasks: 2})
	if strings.HasPrefix(script, rulesOff) != (job.Shortcuts() == nil) {
		t.Errorf("the job has the shortcuts %q", job.Shortcuts())
	}

	job.pairRounds(1, 0, 9)
	for i, edit := range edits {
		script = strings.Replace(script, edit[0], edit[1], 1)
		before := len(job.Output("counted"))
		must(t, job.edit(load(t, "job.sql", script).Graph))
		job.commit(nil)
		for _, r := range job.Output("counted")[before:] {
			if r.Value != nil {
				rows = append(rows, fmt.Sprintf("edit %d: %s", i, r.Value))
			}
		}
		job.pairRounds(1, 9+3*i, 12+3*i)
	}
	slices.Sort(rows)
	return append(slices.Compact(rows), job.finish()...)
}

// The checkpoint also has a percentile with room for further values.
func TestFilterInJoinContinuesFromACheckpoint(t *testing.T) {
	script := pairScript(pairTables + "JOIN u y ON x.k = y.k WHERE y.m < 3 AND x.n > 20 " +
		"UNION ALL SELECT -1, CAST(PERCENTILE(id, 0.5) AS INT) FROM s")
	whole, restored := startRuleJob(t, script, offline.Options{}), startRuleJob(t, script, offline.Options{})
	whole.pairRounds(1, 0, 8)
	restored.pairRounds(1, 0, 8)

	// Without the rules, a join keeps only a shortcut whose stored text still matches.
	o := restored.Options()
	o.Graph = load(t, "job.sql", rulesOff+script).Graph
	must(t, restored.Restore(storedCheckpoint(t, "testdata/pairs-2.json", whole.Job), o))
	if got := restored.Shortcuts(); len(got) != 1 {
		t.Errorf("the job continues with %q, want one shortcut", got)
	}
	whole.pairRounds(1, 8, 12)
	restored.pairRounds(1, 8, 12)
	wantRuleRows(t, restored.finish(), whole.finish())
}

func TestFilterInJoinKeepsErrors(t *testing.T) {
	for _, where := range []string{"6 / x.m > 2 AND y.n > 5", "y.n < 5 AND 6 / (x.m - y.m) > 2"} {
		job := startRuleJob(t, pairScript(pairTables+"JOIN u y ON x.k = y.k WHERE "+where), offline.Options{})
		job.put("u", 1, `"k":1,"n":1,"m":0`)
		if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "zero") {
			t.Errorf("%s: got %v, want a division by zero", where, err)
		}
	}
}

// The reference hides the OR in a CASE.
func TestAKeyInsideOrKeepsTheRows(t *testing.T) {
	const (
		branch = "[x.k = y.k|y.k = x.k|x.k = y.k|x.k = y.n|x.k IS NOT DISTINCT FROM y.k] AND [x.n > 1|y.n < 2|x.n = y.n]"
		script = "CREATE TABLE u (id INT [|PRIMARY KEY], k INT, n INT); SELECT x.id p, y.id q FROM u x " +
			"[, u y WHERE|JOIN u y ON|LEFT JOIN u y ON|FULL JOIN u y ON|LEFT JOIN u y ON x.n < y.n WHERE] "
	)
	files := map[string]string{}
	for i := range 12 {
		files["u"] += fmt.Sprintf(`{"id":%d,"k":%s,"n":%d}`+"\n", i, []string{"1", "2", "null"}[i%3], i%4)
	}
	rows := func(text string) []string {
		return slices.Collect(strings.Lines(ask(t, text, files, query.Options{Final: true, JSON: true, Warn: quiet})))
	}

	for seed := range testrun.Seeds(t, 20) {
		random := rand.New(rand.NewPCG(seed, 0))
		start, condition := spellOut(random, script), spellOut(random, branch+" OR "+branch+" [|OR "+branch+"]")
		want := rows(start + "CASE WHEN " + condition + " THEN 1 END = 1")
		if len(want) > 0 && want[0][0] != '{' {
			t.Fatal(want)
		}
		wantRuleRows(t, rows(start+condition), want)
	}
}
