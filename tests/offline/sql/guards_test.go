package sql

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

const guardTables = `
CREATE TABLE e (n INT, kind STRING, target STRING, uid AS CAST(target AS INT), p AS PROCTIME(),
  ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
CREATE TABLE keyed (n INT PRIMARY KEY NOT ENFORCED, kind STRING, target STRING);
CREATE TABLE u (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
CREATE TABLE latest (id INT PRIMARY KEY NOT ENFORCED);
CREATE TABLE versions (id INT PRIMARY KEY NOT ENFORCED, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
`

var guardWords = strings.NewReplacer("$guard", "e.kind = 'user'", "$key", "CAST(e.target AS INT)",
	"$near", "u.ts BETWEEN e.ts - INTERVAL '1' HOUR AND e.ts")

// askGuarded runs a query in which event 1 refers to user 7, and event 2 of the given kind has a
// target that is no number. It returns the sorted values of n, or the error.
func askGuarded(t *testing.T, text, kind string) string {
	events := `{"n":1,"kind":"user","target":"7","ts":2000}` + "\n" +
		`{"n":2,"kind":` + kind + `,"target":"/","ts":3000}`
	const user = `{"id":7,"ts":1000}`
	files := map[string]string{"e": events, "keyed": events, "u": user, "latest": user, "versions": user}

	out := ask(t, guardTables+guardWords.Replace(text), files, query.Options{Final: true, JSON: true, Warn: quiet})
	rows := strings.Split(strings.NewReplacer(`{"n":`, "", "}", "").Replace(strings.TrimSpace(out)), "\n")
	slices.Sort(rows)
	return strings.Join(rows, " ")
}

// guardedQueries returns what follows SELECT n FROM in each query, with the expected rows.
func guardedQueries() map[string]string {
	all := map[string]string{
		"e FULL JOIN u ON $guard AND $key = id":                                              "1 2",
		"e FULL JOIN u ON $key = id WHERE $guard":                                            "1",
		"u LEFT JOIN e ON $key = id WHERE $guard":                                            "1",
		"u RIGHT JOIN e ON $key = id AND $guard AND $near":                                   "1 2",
		"u JOIN e ON $key = id AND $guard AND $near":                                         "1",
		"e, u, latest l WHERE $key = u.id AND u.id = l.id AND $guard":                        "1",
		"e JOIN u ON $key = u.id JOIN latest l ON u.id = l.id AND $guard":                    "1",
		"e JOIN u ON $key IS NOT DISTINCT FROM id WHERE $guard":                              "1",
		"e JOIN u ON $near AND $key >= id WHERE $guard":                                      "1",
		"e JOIN u ON uid = id WHERE $guard":                                                  "1",
		"e LEFT JOIN u ON uid = id AND $guard":                                               "1 2",
		"(SELECT * FROM e) e JOIN u ON uid = id WHERE $guard":                                "1",
		"(SELECT n, kind FROM e JOIN u ON $key = id) e WHERE $guard":                         "1",
		"e WHERE $guard AND $key IN (SELECT id FROM u)":                                      "1",
		"e WHERE $guard AND $key + 1 NOT IN (SELECT id FROM u)":                              "1",
		"e WHERE NOT EXISTS (SELECT 1 FROM u WHERE $guard AND id = $key)":                    "2",
		"e WHERE ($guard) IS NOT TRUE OR $key IN (SELECT id FROM u)":                         "1 2",
		"e WHERE CASE WHEN $guard THEN (SELECT id FROM latest WHERE id = $key) END = 7":      "1",
		"e WHERE CASE kind WHEN 'user' THEN (SELECT MAX(id) FROM u WHERE id = $key) END = 7": "1",
	}
	for _, join := range []string{
		"e JOIN u ON $key = id", "e JOIN u ON $key >= id", "e JOIN u ON $near AND $key = id",
		"keyed e JOIN latest ON $key = id", "e JOIN latest FOR SYSTEM_TIME AS OF e.p ON $key = id",
		"e JOIN versions FOR SYSTEM_TIME AS OF e.ts ON $key = id",
	} {
		outer := strings.Replace(join, "JOIN", "LEFT JOIN", 1)
		all[join+" AND $guard"], all[join+" WHERE $guard"] = "1", "1"
		all[join+" AND ($guard AND id > 0 OR e.kind = 'bot' AND id < 0)"] = "1"
		all[outer+" WHERE $guard AND id > 0 OR e.kind = 'bot' AND id IS NULL"] = "1"
		all[outer+" AND $guard"], all[outer+" WHERE $guard"] = "1 2", "1"
	}
	return all
}

func TestAGuardProtectsTheKeyOfEveryJoin(t *testing.T) {
	testrun.Slow(t)
	for from, want := range guardedQueries() {
		text := "SELECT n FROM " + from
		for _, kind := range []string{`"page"`, "null"} {
			if got := askGuarded(t, text, kind); got != want {
				t.Errorf("%s with the kind %s: got %s, want %s", from, kind, got, want)
			}
		}
		if got := askGuarded(t, text, `"user"`); !strings.Contains(got, "RecordError") {
			t.Errorf("%s: got %s, want an error for a row that passes the guard", from, got)
		}
	}
}

func TestAConditionHidesNoErrorThatMatters(t *testing.T) {
	for _, text := range []string{
		"SELECT id FROM u LEFT JOIN e ON $key = id WHERE e.n IS NULL",
		"WITH j AS (SELECT n, kind FROM e JOIN u ON $key = id) SELECT n FROM j e WHERE $guard UNION ALL SELECT n FROM j",
		"SELECT n FROM e JOIN u ON $key = id WHERE $guard OR id = 7",
		"SELECT id FROM u LEFT JOIN e ON $key = id WHERE $guard AND id > 0 OR e.n IS NULL AND id > 1",
	} {
		if got := askGuarded(t, text, `"page"`); !strings.Contains(got, "RecordError") {
			t.Errorf("%s: got %s, want an error", text, got)
		}
	}
}

const guardedJob = "SELECT a.id, 'x', CHAR_LENGTH(b.tier) FROM users a " +
	"LEFT JOIN users b ON 'u' || CAST(CAST(a.tier AS INT) AS STRING) = b.id WHERE a.tier NOT IN ('a', 'b')"

func TestGuardsAreNotStored(t *testing.T) {
	withoutKey := strings.NewReplacer("= b.id", "> b.id", "'x'", "b.id").Replace(guardedJob)
	for _, text := range []string{guardedJob, withoutKey} {
		guarded := ask(t, keyedTables+text+"; EXPLAIN", nil, query.Options{Warn: quiet})
		before, guard, found := strings.Cut(guarded, `", "`)
		if !found {
			t.Fatalf("there is no guard in\n%s", guarded)
		}
		plain := before + guard[strings.Index(guard, `")`):]

		got, want := load(t, "job.yaml", guarded).Graph.Blueprint(), load(t, "job.yaml", plain).Graph.Blueprint()
		if got.Text() != want.Text() {
			t.Errorf("got the blueprint\n%s\nwant\n%s", got.Text(), want.Text())
		}
	}
}

func TestARowIsCorrectedAfterItsGuardHasChanged(t *testing.T) {
	job, err := runUsers(t, guardedJob)
	must(t, err)
	wantTiers(t, job, "")

	must(t, job.Restart(load(t, "job.sql", keyedTables+strings.Replace(guardedJob, "'b'", "'c'", 1))))
	commitRecord(t, job, "u2", `{"tier":"0"}`)
	wantTiers(t, job, "u2,x:1")
}

// commitRecord commits one record of the topic in.
func commitRecord(t *testing.T, job *offline.Job, key, value string) {
	t.Helper()
	_, err := job.Append("in", record.Record{Key: []byte(key), Value: []byte(value)})
	must(t, err)
	must(t, job.Commit(t.Context()))
}
