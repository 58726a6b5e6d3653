package sql

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// The flag -rewrite updates the file.
func TestRulesInExplain(t *testing.T) {
	nexmark, err := os.ReadFile("../../../examples/nexmark/queries.sql")
	must(t, err)

	alsoShown := []string{"left_until", "right_until", "event_time", "filter_in_join"}
	datadriven.RunTest(t, "testdata/optimizer/plans", func(t *testing.T, d *datadriven.TestData) (notes string) {
		last := strings.LastIndex(d.Input, "\n") + 1
		script := map[string]string{
			"nexmark": string(nexmark) + d.Input[:last] + "EXPLAIN " + d.Input[last:],
			"default": ruleScript(nil, dropsRecords, d.Input) + "EXPLAIN",
			"pruned":  prunesState + ruleScript(nil, dropsRecords, d.Input) + "EXPLAIN",
			"letters": prunesState + ruleScript(nil, writesLetters, d.Input) + "EXPLAIN",
		}[d.Cmd]
		file := ask(t, script, nil, query.Options{Warn: quiet})
		load(t, "job.yaml", file)

		for line := range strings.Lines(file) {
			name, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "# Rule "), ":")
			if ruleQueries[name] != nil || slices.Contains(alsoShown, name) {
				notes += line
			}
		}
		return notes
	})
}

// A short TTL has repeatable results only in the order of time.
const ruleSettings = "[||SET 'table.exec.state.ttl' = '0';|SET 'weir.order' = 'time';|" +
	"SET 'weir.order' = 'time'; SET 'table.exec.state.ttl' = '12 s';|SET 'weir.event_time' = 'declared';] "

func TestRulesKeepTheRowsOfRandomQueries(t *testing.T) {
	for rule, queries := range ruleQueries {
		t.Run(rule, func(t *testing.T) {
			applied, pruning := 0, prunesState
			if rule == "narrow_join" {
				pruning = "" // prune_table would leave it nothing to drop
			}
			for seed := range testrun.Seeds(t, 10) {
				query := queries[int(seed)%len(queries)]
				if compareRules(t, seed, rule, pruning, query) {
					applied++
				}
				compareRules(t, seed, rule, prunesJoins, query)
			}

			t.Logf("the rule has saved work for %d seeds", applied)
			if applied == 0 && !testing.Short() {
				t.Fail()
			}
		})
	}
}

// compareRules reports whether the rule has saved work in a query with results.
func compareRules(t *testing.T, seed uint64, rule, pruning, text string) bool {
	random := rand.New(rand.NewPCG(seed, 0))
	policy := []string{writesLetters, dropsRecords, dropsRecords, dropsRecords, writesLetters}[seed%5]
	script := pruning + ruleScript(random, policy, ruleSettings+text)
	defer func() {
		if t.Failed() {
			t.Fatalf("seed %d:\n%s", seed, script)
		}
	}()

	records := ruleRecords(random, 90)
	if strings.Contains(text, "$TABLE") {
		records = withTableKeys(records)
	}
	plain := startRuleJob(t, rulesOff+script, offline.Options{})
	job := startRuleJob(t, script, offline.Options{Random: random, Subtasks: 2, Unaligned: random.IntN(2) == 0})
	whole := startRuleGraph(t, offline.Options{Graph: job.Options().Graph})
	taken := job.Shortcuts()

	for part := range slices.Chunk(records[:60], 20) {
		job.send(part)
		job.crash()
	}
	if got := job.Shortcuts(); !slices.Equal(got, taken) || plain.Shortcuts() != nil {
		t.Errorf("the job has %q after its restarts, want %q, and none without rules", got, taken)
	}

	// The last checkpoint may have in-flight records for a shared operator.
	if random.IntN(2) == 0 {
		setting := []string{rulesOff, sharingOff, sharingOff}[random.IntN(3)]
		must(t, job.edit(load(t, "job.sql", setting+script).Graph))
	}
	job.send(records[60:])
	plain.send(records)
	want := plain.finish()
	got := job.finish()
	if strings.Contains(text, "$TABLE") && !slices.Equal(got, want) {
		possible := lettersOfEachVersion(t, rulesOff+script, records)
		got = slices.DeleteFunc(got, func(row string) bool {
			return slices.Contains(possible, row) && !slices.Contains(want, row)
		})
	}
	wantRuleRows(t, got, want)

	whole.send(records)
	wantRuleRows(t, whole.finish(), want)
	if rule == "dimensions_first" {
		return len(want) > 0 && whole.Plan().Features()[topology.FeatureJoinOrder] != nil
	}
	if rule == "narrow_join" {
		return len(want) > 0 && whole.savedBytes(rule, plain)
	}
	if strings.HasPrefix(rule, "prune_") {
		return len(want) > 0 && whole.savedBytes(rule, plain) && !whole.savedWork(rule, plain)
	}
	return len(want) > 0 && whole.savedWork(rule, plain)
}

// lettersOfEachVersion returns the dead letters of a job with a checkpoint after each record. A bad
// row of a table gets a dead letter only if a checkpoint comes before the row is replaced, so a job
// with fewer checkpoints has some of these.
func lettersOfEachVersion(t *testing.T, script string, records []record.Record) []string {
	job := startRuleJob(t, script, offline.Options{})
	for one := range slices.Chunk(records, 1) {
		job.send(one)
		job.commit(nil)
	}
	return slices.DeleteFunc(job.finish(), func(row string) bool { return !strings.HasPrefix(row, "letters ") })
}

// allRules has a query for each rule that shares or skips rows.
const allRules = `SET 'table.exec.state.ttl' = '0';
CREATE VIEW u AS SELECT k, SUM(n) AS n FROM TUMBLE(a, ts, $TEN) WHERE n > 0 GROUP BY k, $BOUNDS;
CREATE VIEW v AS SELECT k, SUM(n) AS n FROM TUMBLE(a, ts, $TEN) WHERE (n > 0) GROUP BY k, $BOUNDS;
CREATE VIEW pairs AS SELECT x.n, y.m FROM a x JOIN b y ON x.k = y.k WHERE x.n > 5;
CREATE VIEW best AS SELECT x.k, x.n FROM a x JOIN (SELECT window_end e, MAX(n) v FROM TUMBLE(a, ts, $TEN)
  GROUP BY $BOUNDS) y ON x.n = v AND ts BETWEEN e - $TEN AND e;
$APPEND SELECT * FROM u UNION ALL SELECT * FROM v UNION ALL
  SELECT * FROM pairs WHERE m > 0 UNION ALL SELECT * FROM best`

func allRulesJob() (script string, before, after []record.Record) {
	records := ruleRecords(rand.New(rand.NewPCG(1, 0)), 90)
	return prunesState + ruleScript(nil, dropsRecords, allRules), records[:55], records[55:]
}

// An edit has the results that it has without the rules, unless it needs rows that were skipped.
func TestEditsOfAJobWithRules(t *testing.T) {
	script, before, after := allRulesJob()
	graph := load(t, "job.sql", script).Graph
	const counts = "INSERT INTO counted SELECT n, 0, COUNT(*) FROM %s GROUP BY n; INSERT"

	for name, c := range map[string]struct {
		edit []string
		// shortcuts counts those that go on.
		shortcuts      int
		drops, refused bool
	}{
		"a reader of the join":   {edit: []string{"INSERT", fmt.Sprintf(counts, "pairs")}, shortcuts: 3},
		"WHERE behind a view":    {edit: []string{"WHERE m > 0", ""}, shortcuts: 3},
		"a further condition":    {edit: []string{"x.n > 5", "y.m < 2 AND x.n > 5"}, shortcuts: 3},
		"a condition that fails": {edit: []string{"x.n > 5", "6 / y.m > 3 AND x.n > 5"}, shortcuts: 3},
		"both copies":            {edit: []string{"n > 0", "n > 3"}, shortcuts: 3},
		"a new name":             {edit: []string{"VIEW u", "VIEW w", "FROM u", "FROM w"}, shortcuts: 3},
		"the first copy":         {edit: []string{"WHERE n > 0", "WHERE n > 3"}, shortcuts: 2},
		"the second copy":        {edit: []string{"(n > 0)", "n > 3"}, shortcuts: 2},
		"dead letters":           {edit: []string{dropsRecords, writesLetters}, shortcuts: 2},
		"no first copy":          {edit: []string{"SELECT * FROM u UNION ALL", ""}, shortcuts: 2, drops: true},
		"no second copy":         {edit: []string{"SELECT * FROM v UNION ALL", ""}, shortcuts: 2, drops: true},
		"a weaker condition":     {edit: []string{"x.n > 5", "x.n > 4"}, refused: true},
		"a maximum of some rows": {edit: []string{"\n  GROUP BY", " WHERE k > 0 GROUP BY"}, refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			edited := load(t, "job.sql", strings.NewReplacer(c.edit...).Replace(script)).Graph

			// This job starts as one of an earlier release, and must not take shortcuts later.
			plain := startRuleGraph(t, offline.Options{Graph: graph, FirstForms: true, DropState: c.drops})
			plain.commit(before)
			must(t, plain.edit(edited))

			job := startRuleGraph(t, offline.Options{Graph: graph, DropState: c.drops})
			job.commit(before)
			err := job.edit(edited)
			if c.refused {
				if err == nil || !strings.Contains(err.Error(), "it has not stored the left rows") {
					t.Errorf("got %v, want a refusal", err)
				}
				return
			}

			must(t, err)
			if got, old := job.Shortcuts(), plain.Shortcuts(); len(got) != c.shortcuts || old != nil {
				t.Errorf("the jobs have %q and %q, want %d shortcuts and none", got, old, c.shortcuts)
			}
			plain.send(after)
			job.send(after)
			wantRuleRows(t, job.finish(), plain.finish())
		})
	}
}

func TestStoredShortcutsContinue(t *testing.T) {
	script, before, after := allRulesJob()
	whole, restored := startRuleJob(t, script, offline.Options{}), startRuleJob(t, script, offline.Options{})
	whole.commit(before)
	restored.commit(before)

	must(t, restored.Restore(storedCheckpoint(t, "testdata/shortcuts-1.json", whole.Job), restored.Options()))
	if got := restored.Shortcuts(); len(got) != 3 {
		t.Errorf("the job continues with %q, want the three shortcuts of allRules", got)
	}

	whole.send(after)
	restored.send(after)
	wantRuleRows(t, restored.finish(), whole.finish())
}

func TestABeatenRowStillMatchesTheWindowBeforeItOrIsLate(t *testing.T) {
	const highest = `$APPEND SELECT x.k, x.n FROM a x JOIN (SELECT window_end e, MAX(n) v FROM TUMBLE(a, ts, $TEN)
  GROUP BY $BOUNDS) y ON x.n = v AND ts BETWEEN e - $TEN AND e`
	job := startRuleJob(t, prunesState+ruleScript(nil, writesLetters, highest), offline.Options{})

	for k, r := range []struct{ n, second int64 }{{5, 5}, {9, 11}, {5, 10}, {1, 18}, {2, 1}} {
		value := fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%d}`, k, r.n, 1000*r.second)
		job.send([]record.Record{{Value: value, Timestamp: 1000 * r.second}})
	}

	got := job.finish()
	want := []string{`appended {"p":0,"q":5}`, `appended {"p":1,"q":9}`, `appended {"p":2,"q":5}`}
	if len(got) != 5 || !slices.Equal(got[:3], want) || !strings.Contains(got[4], `"l_k":4`) {
		t.Errorf("got %q, want %q and the last row as a late record of the window and of the join", got, want)
	}
	if n := job.recordsInto("appended-join-y"); n != 6 {
		t.Errorf("the join has got %d records, want four rows and two maxima", n)
	}
}
