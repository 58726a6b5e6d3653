//go:build integration

package lookup_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/postgrestest"
)

const tables = `CREATE TYPE mood AS ENUM ('good'); CREATE DOMAIN code AS varchar(2) CHECK (VALUE <> '');
CREATE TABLE "A ""b"";" AS SELECT 7::int2 small, 9007199254740993 big, 1.50::numeric(5,2) exact, 0.1::real single,
	true flag, 'a"\,{''); --'::text "x""; y", 'ab'::code code, 'ab'::char(3) padded, 'good'::mood mood, 'NULL' word,
	'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid uid, '2026-01-31'::date born, '08:30'::time clock,
	'2026-01-31 08:00:00.123'::timestamp naive, '2026-01-31 09:00+01'::timestamptz instant, '\x00ff'::bytea raw,
	'{"a": 1.10}'::jsonb doc, ARRAY[1, NULL] list, NULL::int absent, 'NaN'::float8 nan, 2.5::money cash,
	'a'::"char" letter, 'a'::tsvector words;
CREATE VIEW pairs AS SELECT n % 2 a, n % 3 b, n FROM generate_series(1, 9) n;
CREATE VIEW many AS SELECT least(n, 2) id FROM generate_series(1, 100002) n;
CREATE USER reader PASSWORD 'hunter2';
ALTER USER postgres SET timezone = 'Asia/Tokyo'; ALTER USER postgres SET datestyle = 'German'`

const oddTable = `A "b";`

func startOn(t *testing.T, url, table, keys string) *offline.Job {
	keys = fmt.Sprintf("postgres: {url: %q, table: %q}, timeout: 5m, keep: {i: offset}, %s", url, table, keys)
	c, err := config.Parse("job.yaml", []byte(header+plain(keys)), nil)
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

func TestLookupsInPostgres(t *testing.T) {
	server := postgrestest.Start(t)
	server.Query(tables)

	checkKeyTypes(t, server.URL())
	checkErrors(t, server.Database)
	checkScan(t, server.URL())
	for name, test := range map[string]func(*testing.T, postgrestest.Database){
		"random": testRandomConditions, "conditions": testOddConditions, "cost": testRowsRead,
		"failing": testFailingKeys, "altered": testAlteredColumns, "where": testWhere, "padding": testPadding,
		"keys in where": testKeysInWhere,
	} {
		t.Run(name, func(t *testing.T) { test(t, server.Create(t)) })
	}

	job := startOn(t, server.URL(), oddTable,
		"by: {small: k}, columns: {small: int, doc: any, list: any, absent: int, cash: 'decimal(4,1)', BIG: string}")
	want := `{"i":0,"small":7,"doc":{"a":1.10},"list":[1,null],"absent":null,"cash":2.5,"BIG":"9007199254740993"}`
	if got := lookUp(t, job, "7"); strings.ReplaceAll(got, " ", "") != want {
		t.Errorf("got %s, want %s", got, want)
	}

	job = startOn(t, server.URL(), "Public.Pairs", "by: {a: 'k[0]', b: 'k[1]'}, columns: {a: int, b: int, n: int}")
	lookUp(t, job, "[1,null]", "[1,1]", "[2,0]")
	server.Query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'weir'")
	want = `{"i":1,"a":1,"b":1,"n":1}{"i":1,"a":1,"b":1,"n":7}{"i":3,"a":0,"b":0,"n":6}`
	if got := lookUp(t, job, "[0,0]"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func checkKeyTypes(t *testing.T, url string) {
	for _, c := range []struct{ column, declared, value, other string }{
		{"small", "int", "7", "70000"}, {"small", "string", `"7"`, `"seven"`},
		{"big", "int", "9007199254740993", "9007199254740992"}, {"exact", "decimal(5,2)", "1.50", "1.501"},
		{"small", "decimal", "7", "7.2"}, {"single", "float", "0.1", "1e300"}, {"flag", "bool", "true", "false"},
		{`x"; y`, "string", `"a\"\\,{'); --"`, `"\u0000"`}, {"word", "string", `"NULL"`, `""`},
		{"code", "string", `"ab"`, `"abc"`}, {"padded", "string", `"ab "`, `"ab c"`},
		{"mood", "string", `"good"`, `"bad"`}, {"uid", "string", `"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"`, `"a0"`},
		{"born", "date", `"2026-01-31"`, `"2026-01-31 01:00"`}, {"clock", "string", `"08:30:00"`, `"25:00"`},
		{"naive", "timestamp", `"2026-01-31T08:00:00.123Z"`, `"2026-01-31T08:00:00.1234Z"`},
		{"instant", "timestamp", `"2026-01-31T08:00:00.000Z"`, "0"}, {"raw", "string", `"AP8="`, `"?"`},
		{"doc", "string", `"{\"a\": 1.10}"`, `"{"`}, {"letter", "string", `"a"`, `"ab"`},
		{"doc", "string", `"{\"a\": 1.10}"`, `"` + strings.Repeat("[", 100_000) + `"`},
		{"words", "string", `"'a'"`, `"'"`},
	} {
		job := startOn(t, url, oddTable, fmt.Sprintf("by: {%q: k}, columns: {%[1]q: %q}", c.column, c.declared))
		want := fmt.Sprintf(`{"i":2,%q:%s}`, c.column, c.value)
		if got := lookUp(t, job, c.other, c.other, c.value, "null"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		job.Close()
	}
}

func checkErrors(t *testing.T, d postgrestest.Database) {
	for want, c := range map[string]struct{ login, table, key, further string }{
		`"absent": the table does not exist`: {"postgres", "absent", "id", ""},
		`column "smal" does not exist`:       {"postgres", oddTable, "smal", ""},
		"text = bigint; declare each column": {"postgres", oddTable, "word", ""},
		"cannot be read as float":            {"postgres", oddTable, "small", ", nan: float"},
		"more than 100,000 rows":             {"postgres", "many", "id", ""},
		"grant the user SELECT":              {"reader:hunter2", "pairs", "a", ""},
		"password authentication failed":     {"reader:hunter22", "pairs", "a", ""},
	} {
		job := startOn(t, d.URLFor(c.login), c.table, fmt.Sprintf("by: {%s: k}, columns: {%[1]s: int%s}", c.key, c.further))
		if got := lookUp(t, job, "7", "2"); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("got %.300s, want %s", got, want)
		}
	}
}

// checkScan reads the table as a source with fill does.
func checkScan(t *testing.T, url string) {
	c, err := config.Parse("job.yaml", fmt.Appendf(nil, `{version: 1, job: j, sinks: {out: {from: in, topic: out}},
  sources: {in: {fill: {postgres: {url: %q, table: %q}, key: Big,
    columns: {Big: any, instant: any, raw: any, doc: string, absent: any, padded: string}}}}}`, url, oddTable), nil)
	must(t, err)

	got := ""
	for r, err := range c.Graph.Fills()[c.Graph.Sources[0].Topic].Read(t.Context()) {
		must(t, err)
		got += fmt.Sprintf("%s %s", r.Key, r.Value)
	}
	const want = `{"Big":9007199254740993} {"Big":9007199254740993,"instant":"2026-01-31T08:00:00+00:00",` +
		`"raw":"AP8=","doc":"{\"a\": 1.10}","absent":null,"padded":"ab "}`
	if got != want {
		t.Errorf("the scan gives %s", got)
	}
}
