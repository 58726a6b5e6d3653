package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

var spellNow = strings.NewReplacer("$now", "FOR SYSTEM_TIME AS OF PROCTIME()").Replace

// TestLookupsInSubqueries runs each query over a table of a database, and over a table with a key.
// The second answer is shown only if it differs.
func TestLookupsInSubqueries(t *testing.T) {
	const (
		events = "CREATE TABLE e (id INT, c INT, t INT, x STRING);\n"
		table  = "CREATE TABLE s (id INT%s, c INT, plan STRING, since INT, r ROW<k INT>, list ARRAY<INT>)%s"
	)
	files := map[string]string{}
	datadriven.RunTest(t, "testdata/picks", func(t *testing.T, d *datadriven.TestData) string {
		if d.Cmd == "file" {
			files[d.CmdArgs[0].Key] = d.Input
			return ""
		}

		answer := func(key, options string) string {
			script := events + fmt.Sprintf(table, key, options) + spellNow(d.Input)
			text, _, _ := strings.Cut(ask(t, script, files, query.Options{Final: true}), "\n  ")
			return strings.TrimSpace(text) + "\n"
		}
		first, second := answer("", inDatabase), answer(" PRIMARY KEY", ";\n")
		if first == second {
			return first
		}
		return first + "With a key:\n" + second
	})
}

const bestTag = "INSERT INTO tiers SELECT tag, 'x', SUM(id) FROM latest e, " +
	"LATERAL (SELECT tag FROM several $now WHERE c = e.c ORDER BY tag LIMIT 1) t GROUP BY tag"

// TestEditsOfAPick expects the stored rows of a table to be looked up again.
func TestEditsOfAPick(t *testing.T) {
	const exists = "INSERT INTO tiers SELECT 'n', 'x', SUM(id) FROM latest e " +
		"WHERE EXISTS (SELECT * FROM several $now t WHERE c = e.c AND tag = 'a')"
	tags := [][]string{{"a", "b"}, {"c", "d"}}

	for name, c := range map[string]struct{ query, old, changed, want string }{
		"order":     {bestTag, "BY tag LIMIT", "BY tag DESC LIMIT", "b,x:1 d,x:2"},
		"condition": {bestTag, "= e.c", "= e.c AND tag <> 'a'", "b,x:1 c,x:2"},
		"exists":    {exists, "'a'", "'d'", "n,x:2"},
		"negated":   {exists, "EXISTS", "NOT EXISTS", "n,x:2"},
	} {
		t.Run(name, func(t *testing.T) {
			job, err := offline.Start(withTags(t, spellNow(c.query), tags))
			must(t, err)
			defer job.Close()
			must(t, send(t, job, "in", `{"id":1}`, `{"id":1,"c":0}`))
			must(t, send(t, job, "in", `{"id":2}`, `{"id":2,"c":1}`))

			must(t, job.Restart(withTags(t, spellNow(strings.Replace(c.query, c.old, c.changed, 1)), tags)))
			must(t, job.Commit(t.Context()))
			wantTiers(t, job, c.want)
		})
	}
}

// TestAPickIsEditedLikeAnyLookup compares the answers to the same edit of both forms.
func TestAPickIsEditedLikeAnyLookup(t *testing.T) {
	const sum = "SET 'table.exec.state.ttl' = '0'; CREATE TABLE o (PRIMARY KEY (k) NOT ENFORCED) " +
		"WITH ('topic' = 'out', 'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json') " +
		"AS SELECT e.k, SUM(b.n) total FROM events e "
	answer := func(join, condition string) string {
		options := func(condition string) offline.Options {
			return withStandIn(t, spellNow(pickTables+sum+fmt.Sprintf(join, condition)+" GROUP BY e.k"), nil)
		}
		job, err := offline.Start(options("b.k = e.k"))
		must(t, err)
		defer job.Close()
		must(t, send(t, job, "in", "", `{"k":1}`))
		return fmt.Sprint(job.Restart(options(condition)))
	}

	for _, table := range []string{"in_topic", "keyed"} {
		for _, condition := range []string{"b.k = e.k AND b.n > 0", "b.k = e.k AND b.n > e.n", "b.n = e.k", "b.id = e.k"} {
			plain := answer("JOIN "+table+" $now b ON %s", condition)
			best := answer("JOIN LATERAL (SELECT n FROM "+table+" $now b WHERE %s ORDER BY n LIMIT 1) b ON TRUE", condition)
			if best != plain {
				t.Errorf("the edit to %s in %s gives %s, and for a plain lookup %s", condition, table, best, plain)
			}
		}
	}
}

func TestTheTableOfAnEarlierLookupNeedNotWait(t *testing.T) {
	const exists = "EXISTS (SELECT * FROM in_topic $now %s WHERE k = e.%s)"
	c, err := config.Parse("job.sql", []byte(spellNow(pickTables+
		"CREATE TABLE o WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json') AS SELECT id FROM events e WHERE "+
		fmt.Sprintf(exists, "a", "k")+" AND "+fmt.Sprintf(exists, "b", "n"))), nil)
	must(t, err)
	if got := fmt.Sprint(c.Warnings); strings.Contains(got, "can miss a row") {
		t.Errorf("the warnings are %s", got)
	}
}

func startPick(t *testing.T, tables, selected string) *offline.Job {
	script := tables + "CREATE TABLE o WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json') AS " + selected
	job, err := offline.Start(load(t, "job.sql", spellNow(script)))
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

func wantPicked(t *testing.T, job *offline.Job, want string) {
	t.Helper()
	var got []byte
	for _, r := range job.Output("out") {
		got = append(got, r.Value...)
	}
	if string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestALaterConditionDoesNotChooseTheRow has enough rows for the join to build an index.
func TestALaterConditionDoesNotChooseTheRow(t *testing.T) {
	for _, key := range []string{"k = e.k", "TRUE"} {
		job := startPick(t, pickTables, "SELECT e.id, b.n FROM events e, "+
			"LATERAL (SELECT n FROM in_topic $now WHERE "+key+" ORDER BY n DESC LIMIT 1) b WHERE b.n <= e.n")
		for id := range 200 {
			row := fmt.Appendf(nil, `{"id":%d,"k":1,"n":%[1]d}`, id)
			_, err := job.Append("rows", record.Record{Key: row, Value: row})
			must(t, err)
		}
		for range 20 {
			must(t, send(t, job, "in", "", `{"id":1,"k":1,"n":5}`))
		}
		must(t, send(t, job, "in", "", `{"id":2,"k":1,"n":500}`))
		wantPicked(t, job, `{"id":2,"n":199}`)
	}
}

// TestAPickInATopicTakesOneOfManyMatches has more of them than a lookup may emit for one record.
func TestAPickInATopicTakesOneOfManyMatches(t *testing.T) {
	const rows = " FROM in_topic $now WHERE k = e.k"
	best := startPick(t, pickTables, "SELECT (SELECT id"+rows+" ORDER BY id DESC LIMIT 1) v FROM events e")
	exists := startPick(t, pickTables, "SELECT EXISTS (SELECT *"+rows+") v FROM events e")
	for _, job := range []*offline.Job{best, exists} {
		for id := range 10_000 {
			row := fmt.Appendf(nil, `{"id":%d,"k":1}`, id)
			_, err := job.Append("rows", record.Record{Key: row, Value: row})
			must(t, err)
		}
		must(t, send(t, job, "in", "", `{"k":1}`))
		must(t, send(t, job, "rows", `{"id":-1}`, `{"id":-1,"k":1}`))
	}

	must(t, send(t, exists, "in", "", `{"k":1}`))
	wantPicked(t, exists, `{"v":true}{"v":true}`)
	must(t, send(t, best, "in", "", `{"k":1}`))
	wantPicked(t, best, `{"v":9999}{"v":9999}`)
}

// TestAFailingCandidateRejectsItsRecord, which must not get the next row, or count as without one.
func TestAFailingCandidateRejectsItsRecord(t *testing.T) {
	const rows = " FROM in_topic $now WHERE k = e.k"
	tables := strings.Replace(pickTables, "'format' = 'json'",
		"'format' = 'json', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead'", 1)
	tables = strings.Replace(tables, "'topic' = 'rows'",
		"'topic' = 'rows', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead'", 1)

	for _, selected := range []string{
		"SELECT e.id FROM events e LEFT JOIN LATERAL (SELECT id" + rows + " ORDER BY 8 / n LIMIT 1) b ON TRUE",
		"SELECT e.id FROM events e, LATERAL (SELECT n" + rows + " AND 8 / n > 0 ORDER BY n LIMIT 1) b WHERE b.n > 0",
		"SELECT id FROM events e WHERE NOT EXISTS (SELECT *" + rows + " AND 8 / n > 100)",
	} {
		job := startPick(t, tables, selected)
		for _, row := range []string{`{"id":1,"k":1,"n":0}`, `{"id":2,"k":1,"n":1}`, `{"id":3,"k":2,"n":1}`} {
			must(t, send(t, job, "rows", row, row))
		}
		must(t, send(t, job, "in", "", `{"id":1,"k":1}`))
		must(t, send(t, job, "in", "", `{"id":2,"k":2}`))

		wantPicked(t, job, `{"id":2}`)
		if dead := job.Output("dead"); len(dead) != 1 {
			t.Errorf("%s has the dead letters %v", selected, dead)
		}
	}
}

func TestAPickKeepsTheEventTime(t *testing.T) {
	const tables = `SET 'pipeline.name' = 'shop';
CREATE TABLE events (k INT, ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
CREATE TABLE plans (id INT PRIMARY KEY, n INT, ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'rows', 'key.format' = 'json', 'value.format' = 'json');`

	for condition, want := range map[string]string{
		"FOR SYSTEM_TIME AS OF e.ts WHERE id = e.k AND n = 1": `{"n":2}`, "$now WHERE n = e.k + 1": `{"n":3}`,
	} {
		job := startPick(t, tables, "SELECT COUNT(*) n FROM TUMBLE(events, ts, INTERVAL '1' MINUTE) e "+
			"WHERE EXISTS (SELECT * FROM plans "+condition+") GROUP BY window_start, window_end")
		must(t, send(t, job, "rows", `{"id":1}`, `{"id":1,"n":1,"ts":0}`))
		must(t, send(t, job, "rows", `{"id":1}`, `{"id":1,"n":2,"ts":25}`))
		for _, event := range []string{`{"k":1,"ts":10}`, `{"k":2,"ts":15}`, `{"k":1,"ts":20}`, `{"k":1,"ts":30}`} {
			must(t, send(t, job, "in", "", event))
		}
		job.End()
		must(t, job.Finish(t.Context()))
		wantPicked(t, job, want)
	}
}
