//go:build integration

package lookup_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

// sqlServer is a database of postgrestest or mysqltest.
type sqlServer interface {
	URL() string
	URLFor(login string) string
	Query(statements string) []string
}

// subject is a database for the suite. It has oddTable, and the user reader:hunter2 without privileges
// on new tables.
type subject struct {
	sqlServer
	// admin is the login of the superuser, and pairs a qualified name for the view pairs.
	admin, pairs string
	disconnect   func()
	keys         []keyCase
	// errors has the cases that are the database's own, by a part of their message.
	errors map[string]errorCase
}

// keyCase is a column of oddTable, its value, and a similar value that must find no row.
type keyCase struct{ column, declared, value, other string }

type errorCase struct{ login, table, key, further string }

const sharedTables = `CREATE TABLE digits (n int PRIMARY KEY);
INSERT INTO digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9);
CREATE VIEW pairs AS SELECT n % 2 a, n % 3 b, n FROM digits WHERE n > 0;
CREATE VIEW many AS SELECT 2 id FROM digits a, digits b, digits c, digits d, digits e, digits f WHERE f.n < 2;
CREATE TABLE ages (id int PRIMARY KEY, age int); INSERT INTO ages VALUES (1, 30), (2, 31), (3, 30);
CREATE VIEW one_fails AS SELECT id, age + 9223372036854775777 - 9223372036854775777 age FROM ages;
CREATE VIEW all_fail AS SELECT id, age + 9223372036854775807 age FROM ages;
CREATE TABLE prices (id int PRIMARY KEY, price int); INSERT INTO prices VALUES (1, 10)`

// checkDatabase is the suite that every database passes.
func checkDatabase(t *testing.T, s subject) {
	s.Query(sharedTables)
	checkKeyTypes(t, s)
	checkErrors(t, s)
	checkReconnecting(t, s)
	checkBatches(t, s)
	checkFailingViews(t, s)
	checkFreshRows(t, s)
	checkPicks(t, s)
}

func pipelineOn(url, table, keys string) string {
	section, _, _ := strings.Cut(url, ":")
	return plain(fmt.Sprintf("%s: {url: %q, table: %q}, timeout: 5m, keep: {i: offset}, %s", section, url, table, keys))
}

func startOn(t *testing.T, url, table, keys string) *offline.Job {
	return startPipeline(t, pipelineOn(url, table, keys))
}

func startWithDeadLetters(t *testing.T, url, table string) *offline.Job {
	pipeline := pipelineOn(url, table, "by: {id: k}, columns: {id: int, age: int}")
	return startPipeline(t, strings.Replace(pipeline, "json", "json, on_error: dead_letter, dead_letter: dead", 1))
}

func startPipeline(t *testing.T, pipeline string) *offline.Job {
	c, err := config.Parse("job.yaml", []byte(header+pipeline), nil)
	must(t, err)

	job, err := offline.Start(offline.Options{Graph: c.Graph})
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

// lookUp sends a record for each value of k, and returns all results so far or the error.
func lookUp(t *testing.T, job *offline.Job, keys ...string) string {
	for _, key := range keys {
		_, err := job.Append("in", record.Record{Value: []byte(`{"k":` + key + "}")})
		must(t, err)
	}
	if err := job.Commit(t.Context()); err != nil {
		return err.Error()
	}
	return strings.Join(values(job, "out"), "")
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got %.600s, want %.600s", got, want)
	}
}

func checkKeyTypes(t *testing.T, s subject) {
	for _, c := range s.keys {
		job := startOn(t, s.URL(), oddTable, fmt.Sprintf("by: {%q: k}, columns: {%[1]q: %q}", c.column, c.declared))
		expect(t, lookUp(t, job, c.other, c.other, c.value, "null"), fmt.Sprintf(`{"i":2,%q:%s}`, c.column, c.value))
		job.Close()
	}
}

func checkErrors(t *testing.T, s subject) {
	cases := map[string]errorCase{
		`"absent": the table does not exist`: {s.admin, "absent", "id", ""},
		"more than 100,000 rows":             {s.admin, "many", "id", ""},
		"grant the user SELECT":              {"reader:hunter2", "pairs", "a", ""},
	}
	maps.Copy(cases, s.errors)
	for want, c := range cases {
		job := startOn(t, s.URLFor(c.login), c.table, fmt.Sprintf("by: {%s: k}, columns: {%[1]s: int%s}", c.key, c.further))
		if got := lookUp(t, job, "7", "2"); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("got %.300s, want %s", got, want)
		}
	}
}

func checkReconnecting(t *testing.T, s subject) {
	job := startOn(t, s.URL(), s.pairs, "by: {a: 'k[0]', b: 'k[1]'}, columns: {a: int, b: int, n: int}")
	lookUp(t, job, "[1,null]", "[1,1]", "[2,0]")
	s.disconnect()
	expect(t, lookUp(t, job, "[0,0]"), `{"i":1,"a":1,"b":1,"n":1}{"i":1,"a":1,"b":1,"n":7}{"i":3,"a":0,"b":0,"n":6}`)
}

func checkBatches(t *testing.T, s subject) {
	s.Query(`CREATE TABLE evens (n int PRIMARY KEY);
		INSERT INTO evens SELECT 200 * a.n + 20 * b.n + 2 * c.n FROM digits a, digits b, digits c`)
	var keys, want []string
	for n := range 1500 {
		keys = append(keys, fmt.Sprint(n))
		if n%2 == 0 {
			want = append(want, fmt.Sprintf(`{"i":%d,"n":%[1]d}`, n))
		}
	}
	job := startOn(t, s.URL(), "evens", "by: {n: k}, columns: {n: int}")
	expect(t, lookUp(t, job, keys...), strings.Join(want, ""))

	head := jdbcTable(s, "pairs", "a INT, n INT", "") + "SELECT n FROM o JOIN d ON a = k "
	expect(t, fmt.Sprint(ask(t, head+"AND n > 3 * k WHERE n <> 7", `{"k":1}`)), `[{"n":5} {"n":9}]`)
}

func checkFailingViews(t *testing.T, s subject) {
	job := startWithDeadLetters(t, s.URL(), "one_fails")
	expect(t, lookUp(t, job, "1", "2", "3"), `{"i":0,"id":1,"age":30}{"i":2,"id":3,"age":30}`)
	expect(t, fmt.Sprint(len(job.Output("dead"))), "1")

	job = startWithDeadLetters(t, s.URL(), "all_fail")
	if got := lookUp(t, job, "1", "2", "3"); !strings.Contains(got, `table "all_fail"`) || len(job.Output("dead")) > 0 {
		t.Errorf("a view that always fails is no outage: %s", got)
	}
}

func checkFreshRows(t *testing.T, s subject) {
	const keys = "by: {id: k}, columns: {id: int, price: int}"
	fresh, cached := startOn(t, s.URL(), "prices", keys), startOn(t, s.URL(), "prices", keys+", cache: {ttl: forever}")
	before := lookUp(t, fresh, "1")
	lookUp(t, cached, "1")

	s.Query("UPDATE prices SET price = 11")
	expect(t, lookUp(t, fresh, "1"), before+`{"i":1,"id":1,"price":11}`)
	expect(t, lookUp(t, cached, "1"), before+`{"i":1,"id":1,"price":10}`)
}
