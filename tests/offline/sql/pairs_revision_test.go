package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

func TestAComparisonIsEditedAfterOtherEdits(t *testing.T) {
	withTime := strings.NewReplacer("pt AS PROCTIME()", "ts AS TO_TIMESTAMP_LTZ(id), WATERMARK FOR ts AS ts").Replace
	ungrouped := func(query string) string {
		return pairStatements("INSERT INTO counted SELECT p, 0, q FROM (" + query + ") v")
	}
	gainsTTL, reversed := [2]string{"'0'", "'1 d'"}, [2]string{"n > ", "n < "}
	const joined = "SELECT x.id p, y.n q FROM s x LEFT JOIN u y ON x.m = y.id WHERE x.n > y.n"
	for name, c := range map[string]struct {
		script string
		edits  [][2]string
	}{
		"TTL":         {ungrouped(pairAbove), [][2]string{gainsTTL, reversed}},
		"removed":     {ungrouped(joined), [][2]string{gainsTTL, reversed, {"x.n < y.n", "x.n <> 3"}}},
		"foreign key": {ungrouped(strings.Replace(joined, "s x", "u x", 1)), [][2]string{reversed, {"n < ", "n <> "}}},
		"order of time": {
			withTime(pairScript(pairLatest)), [][2]string{{"SET", byKafkaTime + "SET"}, {"n = (", "n < ("}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			rows := func(script string, applies bool) []string {
				job := startRuleJob(t, script, offline.Options{Subtasks: 2})
				job.pairRounds(1, 0, 9)
				if applies != (job.Shortcuts() != nil) {
					t.Errorf("the job has the shortcuts %q", job.Shortcuts())
				}
				for i, edit := range c.edits {
					script = strings.Replace(script, edit[0], edit[1], 1)
					must(t, job.edit(load(t, "job.sql", script).Graph))
					job.pairRounds(1, 9+2*i, 11+2*i)
				}
				return job.finish()
			}
			want := rows(rulesOff+c.script, false)
			wantRuleRows(t, rows(c.script, true), want)
		})
	}
}

// A right row has more results than one call emits, so the edit finds it begun.
// The last edit shows each pair that the join has left behind.
func TestAComparisonIsEditedWhileRecordsWait(t *testing.T) {
	testrun.Slow(t)
	once, twice := []string{"x.n > 0"}, []string{"x.n < y.n", "x.n > 0"}
	script := func(condition string) string {
		return pairScript("SELECT COALESCE(y.n, -1) p, CHAR_LENGTH(x.e) q " +
			"FROM s x LEFT JOIN u y ON x.k = y.k WHERE " + condition)
	}
	for name, c := range map[string]struct {
		was, is string
		edits   []string
	}{
		"insert":   {"", `"k":1,"n":1`, once},
		"reversed": {"", `"k":1,"n":1`, twice},
		"update":   {`"k":1,"n":9`, `"k":1,"n":1`, twice},
		"delete":   {`"k":1,"n":1`, "", twice},
	} {
		t.Run(name, func(t *testing.T) {
			job := interruptedJoin(t, script("x.n > y.n"), c.was, c.is)
			for _, condition := range c.edits {
				must(t, job.edit(load(t, "job.sql", script(condition)).Graph))
				job.commit(nil)
			}
			wantRuleRows(t, job.finish(), []string{fmt.Sprintf(`{"p":-1,"q":100000,"n":%d}`, wideRows)})
		})
	}
}

const wideRows = 35

// interruptedJoin changes a right row and then deletes it. In the last checkpoint, the change has met only some rows.
func interruptedJoin(t *testing.T, script, was, is string) ruleJob {
	for turns := range 12 {
		job := startRuleJob(t, script, offline.Options{Unaligned: true, Random: rand.New(rand.NewPCG(1, 0))})
		job.put("u", 1, was)
		for i := range wideRows {
			job.put("s", i, fmt.Sprintf(`"k":1,"n":5,"e":"%0100000d"`, 0))
		}
		job.commit(nil)

		job.put("u", 1, is)
		must(t, job.Step(t.Context(), turns))
		must(t, job.Checkpoint(t.Context()))
		if len(waitingSteps(t, job.Job)) > 0 {
			job.put("u", 1, "")
			return job
		}
	}
	t.Fatal("no record waits")
	return ruleJob{}
}

func TestARevisionOfPairsSurvivesCrashes(t *testing.T) {
	queries := slices.Concat(pairQueries["compare_in_join"], pairQueries["filter_in_join"])
	reverse := strings.NewReplacer("= (", "< (", ">= (", "< (", "<=", ">", "n >", "n <", "n = y", "n < y").Replace
	for seed := range testrun.Seeds(t, 18) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			query := spellOut(random, queries[int(seed)%len(queries)])
			t.Log(query)
			job := startRuleJob(t, pairScript(query), offline.Options{Subtasks: 2, Random: random})
			job.pairRounds(seed, 0, 9)
			must(t, job.edit(load(t, "job.sql", pairScript(reverse(query))).Graph))
			job.crash()
			job.pairRounds(seed, 9, 12)

			plain := startRuleJob(t, rulesOff+pairScript(reverse(query)), offline.Options{})
			plain.pairRounds(seed, 0, 12)
			wantRuleRows(t, job.finish(), plain.finish())
		})
	}
}

// A sink that shares its topic gets no backfill, so it lacks some rows of the new comparison. A revision adds those.
func TestAComparisonIsEditedBeforeASharedTopic(t *testing.T) {
	before := pairStatements("INSERT INTO counted SELECT id, 1, n FROM u; " +
		"INSERT INTO counted SELECT id, 0, n FROM u x WHERE n > (SELECT AVG(n) FROM u y WHERE y.k = x.k)")
	after := strings.Replace(before, "n > (", "n < (", 1)
	rows := func(first, later string) []string {
		job := startRuleJob(t, first, offline.Options{})
		job.pairRounds(1, 0, 9)
		must(t, job.edit(load(t, "job.sql", later).Graph))
		return job.finish()
	}

	want := slices.Concat(rows(rulesOff+before, rulesOff+after), rows(after, after))
	slices.Sort(want)
	wantRuleRows(t, rows(before, after), slices.Compact(want))
}
