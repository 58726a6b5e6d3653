package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

func capturedScript(settings, query string) string {
	return settings + rankingTables + capturedTables + rankingSink("out_", query) +
		rankingSink("notes", "SELECT id, 0, note FROM items")
}

// runEdited runs a script with crashes, and continues with another one. The result has read all input.
func runEdited(t *testing.T, script, edited string, seed uint64, unaligned bool) *offline.Job {
	o := rankingOptions(t, "job.sql", script, seed)
	o.Unaligned = unaligned
	job, err := offline.Start(o)
	must(t, err)

	for i := range rankingsStored + 8 {
		if i == rankingsStored {
			must(t, job.Commit(t.Context()))
			o.Graph = load(t, "job.sql", edited).Graph
			must(t, job.Restart(o))
		}
		appendRanked(t, job, i, i+1)
		disturb(t, job, o.Random)
	}
	job.End()
	must(t, job.Commit(t.Context()))
	return job
}

// wantRowsWithoutRules compares a result of runEdited with a new job that has no rules, and returns that job.
func wantRowsWithoutRules(t *testing.T, job *offline.Job, script string) *offline.Job {
	plain, err := offline.Start(rankingOptions(t, "job.sql", rulesOff+script, 0))
	must(t, err)
	appendRanked(t, plain, 0, rankingsStored+8)
	must(t, plain.Finish(t.Context()))

	want := compactedTopic(plain, "out_")
	if len(want) == 0 {
		t.Fatal("the query has no rows")
	}
	wantCompacted(t, job, "out_", want)
	return plain
}

func storesCopy(job *offline.Job) bool {
	state := job.State()
	return len(state["out_-join-x-key"])+len(state["out_-join-x-key.rows"]) > 0
}

func TestATableIsNotStoredAgainUnderItsKey(t *testing.T) {
	testrun.Slow(t)
	for name, settings := range rankingSettings {
		for seed, clause := range []string{"tables", "versions", "versions", "tables"} {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				script := capturedScript(writesNulls+settings, objectQuery(clause, []string{"own", "sums"}[seed/2]))
				job := runEdited(t, script, script, uint64(seed), true)
				copies := clause == "versions"
				if plain := wantRowsWithoutRules(t, job, script); storesCopy(job) != copies || !storesCopy(plain) {
					t.Errorf("a copy is stored with the rules: %t, and without: %t", storesCopy(job), storesCopy(plain))
				}
			})
		}
	}
}

func TestEditsOfAJoinWhoseTableIsStoredOnce(t *testing.T) {
	testrun.Slow(t)
	const rules = "SET 'weir.optimizer.rules' = 'true';"
	for name, c := range map[string]struct {
		edit []string
		// reversed starts with the edited script.
		reversed, copies bool
	}{
		"a left column":           {edit: []string{"x.note,", "x.note, i.note,"}},
		"a right column":          {edit: []string{"x.note,", "CAST(x.n AS STRING),"}},
		"the key":                 {edit: []string{"i.n =", "i.k ="}},
		"the type":                {edit: []string{"LEFT JOIN", "JOIN"}},
		"no rules":                {edit: []string{rules, rulesOff}},
		"no rules and the key":    {edit: []string{rules, rulesOff, "i.n =", "i.k ="}, copies: true},
		"rules for a stored copy": {edit: []string{rules, rulesOff, "i.n =", "i.k ="}, reversed: true, copies: true},
		"a key that is rounded":   {edit: []string{"captured (k INT, id INT", "captured (k INT, id DOUBLE"}, copies: true},
	} {
		for seed, settings := range []string{"plain", "sorted"} {
			t.Run(name+"/"+settings, func(t *testing.T) {
				script := capturedScript(rules+rankingSettings[settings], objectQuery("tables", "own"))
				edited := strings.NewReplacer(c.edit...).Replace(script)
				if c.reversed {
					script, edited = edited, script
				}

				job := runEdited(t, script, edited, uint64(seed), true)
				wantRowsWithoutRules(t, job, strings.NewReplacer(rules, "", rulesOff, "").Replace(edited))
				if storesCopy(job) != c.copies {
					t.Errorf("a copy is stored: %t, want %t", !c.copies, c.copies)
				}
			})
		}
	}
}

// Two rows under Kafka keys may have one primary key for a while, so a new join needs its top-1.
func TestANewJoinKeepsTheRowThatMovesBetweenKafkaKeys(t *testing.T) {
	const tables = cdcSettings + `CREATE TABLE items (id INT PRIMARY KEY, n INT) WITH ('topic' = 'items', %s);
		CREATE TABLE sums (id INT PRIMARY KEY, n INT) WITH ('topic' = 'sums', ` + cdcResults + `);
		INSERT INTO sums SELECT id, SUM(n) FROM items GROUP BY id;`
	const join = `CREATE TABLE pairs (id INT PRIMARY KEY, n INT) WITH ('topic' = 'pairs', ` + cdcResults + `);
		INSERT INTO pairs SELECT a.id, SUM(b.n) FROM items a LEFT JOIN items b ON a.n = b.id GROUP BY a.id;`
	const row = `{"id":1,"n":1}`

	job, err := offline.Start(load(t, "job.sql", fmt.Sprintf(tables, cdcOptions+byKafkaKey)))
	must(t, err)
	must(t, sendChanges(t, job, `0@1 {"s":1} c null `+row))
	must(t, job.Restart(load(t, "job.sql", fmt.Sprintf(tables, cdcOptions)+join)))
	must(t, sendChanges(t, job, `0@2 {"s":2} c null `+row, `0@3 {"s":1} d `+row+` null`))
	wantCompacted(t, job, "pairs", map[string]string{`{"id":1}`: `{"n":1}`})
}

// Checkpoints have this form.
func TestTheStoredFormOfABypass(t *testing.T) {
	script := capturedScript(rankingSettings["plain"], objectQuery("tables", "own"))
	o := rankingOptions(t, "job.sql", script, 0)
	writer, err := offline.Start(o)
	must(t, err)
	appendRanked(t, writer, 0, rankingsStored+5)
	must(t, writer.Commit(t.Context()))

	edited := strings.Replace(script, "i.n =", "i.k =", 1)
	o.Graph = load(t, "job.sql", edited).Graph
	job, err := offline.Start(o)
	must(t, err)
	appendRanked(t, job, 0, rankingsStored+8)
	must(t, job.Restore(storedCheckpoint(t, "testdata/bypassed-1.json", writer), o))
	must(t, job.Finish(t.Context()))

	wantRowsWithoutRules(t, job, edited)
	if storesCopy(job) {
		t.Error("the job stores a copy")
	}
}

func TestAnEditReadsAColumnThatARankingHasNotEmitted(t *testing.T) {
	const sums = "SELECT n, n, CAST(SUM(k) AS STRING) FROM (SELECT * FROM @) WHERE k < 3 GROUP BY n"
	for seed, ranking := range []string{"by_time", "by_arrival", "best", "three"} {
		for _, unaligned := range []bool{false, true} {
			t.Run(fmt.Sprint(ranking, "/", unaligned), func(t *testing.T) {
				script := capturedScript(rankingSettings["plain"], strings.Replace(sums, "@", formerRankings[ranking], 1))
				edited := strings.Replace(script, "SUM(k)", "SUM(price)", 1)
				wantRowsWithoutRules(t, runEdited(t, script, script, uint64(seed), unaligned), script)
				wantRowsWithoutRules(t, runEdited(t, script, edited, uint64(seed), unaligned), edited)
			})
		}
	}
}

func TestARankingOmitsOnlyChangesThatNoStepCouldSee(t *testing.T) {
	counts := "SELECT k, k, CAST(COUNT(*) AS STRING) FROM (SELECT * FROM " + formerRankings["by_arrival"] + ") GROUP BY k"
	script := capturedScript(rankingSettings["plain"], counts)
	const letters = "'topic' = 'events', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'letters'"

	for name, c := range map[string]struct {
		script           string
		unaligned, omits bool
	}{
		"defaults":     {script: script, omits: true},
		"unaligned":    {script: script, unaligned: true},
		"no rules":     {script: rulesOff + script},
		"a TTL":        {script: capturedScript(rankingSettings["ttl"], counts)},
		"dead letters": {script: strings.Replace(script, "'topic' = 'events'", letters, 1)},
	} {
		o := rankingOptions(t, "job.sql", c.script, 0)
		o.Subtasks, o.Unaligned = 1, c.unaligned
		o.Unmerged = true // merging would leave one change of each key in any case
		job, err := offline.Start(o)
		must(t, err)
		appendRanked(t, job, 0, rankingsStored)
		must(t, job.Finish(t.Context()))

		const keys = 4
		if got := (ruleJob{job, t}).recordsInto("out_-group"); got < keys || (got == keys) != c.omits {
			t.Errorf("%s: the aggregate gets %d changes of %d keys", name, got, keys)
		}
	}
}

func TestAJoinedTableReturnsToItsKafkaKeys(t *testing.T) {
	const script = cdcSettings + `CREATE TABLE items (id INT PRIMARY KEY, n INT, pt AS PROCTIME(), ts TIMESTAMP(3),
		WATERMARK FOR ts AS ts) WITH ('topic' = 'items', %s);
		CREATE TABLE asked (id INT, ts TIMESTAMP(3), pt AS PROCTIME(), WATERMARK FOR ts AS ts)
		WITH ('connector' = 'kafka', 'topic' = 'asked', 'format' = 'json');
		CREATE TABLE answers (id INT PRIMARY KEY, n INT) WITH ('topic' = 'answers', ` + cdcResults + `);
		INSERT INTO answers SELECT a.id, b.n FROM %s b ON a.id = b.id;`
	const lookup = "asked a JOIN items FOR SYSTEM_TIME AS OF "

	for _, join := range []string{"items a JOIN items", lookup + "a.pt", lookup + "a.ts"} {
		job, err := offline.Start(load(t, "job.sql", fmt.Sprintf(script, cdcOptions, join)))
		must(t, err)
		must(t, sendChanges(t, job, `0@1 {"id":1} c null {"id":1,"n":5,"ts":1}`))
		must(t, job.Restart(load(t, "job.sql", fmt.Sprintf(script, cdcOptions+byKafkaKey, join))))

		if strings.HasPrefix(join, lookup) {
			_, err = job.Append("asked", record.Record{Value: []byte(`{"id":1,"ts":9}`), Timestamp: 9})
			must(t, err)
		}
		must(t, job.Finish(t.Context()))
		wantCompacted(t, job, "answers", map[string]string{`{"id":1}`: `{"n":5}`})
	}
}

func TestTheStoredJobsHaveEachFormerObject(t *testing.T) {
	stored := readRankings(t, "testdata/d4beb77/rankings-objects-plain.json.gz")
	if got, want := len(stored.Written), len(formerObjects)*len(objectReaders); got != want {
		t.Errorf("the job has %d queries, want %d", got, want)
	}
}
