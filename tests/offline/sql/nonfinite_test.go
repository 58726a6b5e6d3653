package sql

import (
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
)

func TestQueriesOverValuesThatAreNotFinite(t *testing.T) {
	const columns = "x DOUBLE, ts TIMESTAMP(3), WATERMARK FOR ts AS ts"
	const lines = `{"x":"NaN","ts":1}` + "\n" + `{"x":"-Infinity","ts":2}` + "\n" + `{"x":2,"ts":3}`
	for text, want := range map[string]string{
		"SELECT x v FROM t ORDER BY x":                              `"-Infinity" 2 "NaN"`,
		"SELECT ARRAY_AGG(x ORDER BY x DESC) v FROM t":              `["NaN",2,"-Infinity"]`,
		"SELECT MIN_BY(x, x) v FROM t":                              `"-Infinity"`,
		"SELECT LAG(x) OVER (ORDER BY ts) v FROM t":                 `null "NaN" "-Infinity"`,
		"SELECT PRINTF('%.1f', x) v FROM t":                         `"NaN" "-Infinity" "2.0"`,
		"SELECT TRY_CAST(x AS DECIMAL(3,1)) v FROM t":               `null null 2.0`,
		"SELECT TRY_CAST(x AS DOUBLE) v FROM t":                     `"NaN" "-Infinity" 2`,
		"SELECT TRY_CAST(CAST(x AS STRING) AS DOUBLE) v FROM t":     `null null 2`,
		"SELECT JSON_TYPE(CAST(x AS VARIANT)) v FROM t":             `"string" "string" "number"`,
		"SELECT MAP[x, 1][x] v FROM t":                              `1 1 1`,
		"SELECT x v FROM t INTERSECT SELECT -x FROM t":              `"NaN"`,
		"SELECT FROM_RAW(TO_RAW(x, 'float32'), 'float32') v FROM t": `"NaN" "-Infinity" 2`,

		`SELECT v FROM t MATCH_RECOGNIZE (ORDER BY ts MEASURES SUM(A.x) AS v
			PATTERN (A{2}) DEFINE A AS x < 5)`: `"-Infinity"`,
	} {
		got := strings.NewReplacer(`{"v":`, "", "}", "", "\n", " ").Replace(finalRowsOver(t, columns, lines, text))
		if got != want {
			t.Errorf("%s gives %s, want %s", text, got, want)
		}
	}
}

// Scripts send such records to their dead letters, which must go on.
func TestFiniteNumbersNeverGiveNaNOrInfinity(t *testing.T) {
	for text, want := range map[string]string{
		"x / 0": "division by zero", "x * x": "infinite or not a number", "SQRT(-x)": "infinite or not a number",
		"SUM(x)": "does not fit", "CAST('1e999' AS DOUBLE)": "cannot be read", "CAST('inf' AS DOUBLE)": "infinite",
	} {
		got := finalRowsOver(t, "x DOUBLE", `{"x":1e308}`+"\n"+`{"x":1e308}`, "SELECT "+text+" v FROM t")
		if !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want an error with %q", text, got, want)
		}
	}
}

func TestNaNFindsTheRowOfATableWithThatKey(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", `SET pipeline.name = keys;
CREATE TABLE e (x DOUBLE, pt AS PROCTIME()) WITH ('connector' = 'kafka', 'topic' = 'e', 'format' = 'json');
CREATE TABLE t (x DOUBLE PRIMARY KEY NOT ENFORCED, n INT) `+upserts+`'t');
CREATE TABLE res (x DOUBLE PRIMARY KEY NOT ENFORCED, n INT) `+upserts+`'res');
INSERT INTO res SELECT e.x, SUM(n) FROM e JOIN t FOR SYSTEM_TIME AS OF e.pt ON e.x = t.x GROUP BY e.x`))
	must(t, err)
	defer job.Close()
	must(t, send(t, job, "t", `{"x":"NaN"}`, `{"x":"NaN","n":7}`))
	must(t, send(t, job, "e", "", `{"x":"NaN"}`))
	job.End()
	must(t, job.Commit(t.Context()))
	if got := compactedTopic(job, "res"); got[`{"x":"NaN"}`] != `{"x":"NaN","n":7}` {
		t.Errorf("got %v", got)
	}
}

func TestStoredAggregatesComeBackFromNaN(t *testing.T) {
	options := load(t, "job.sql", `SET pipeline.name = sums;
CREATE TABLE s (k INT PRIMARY KEY NOT ENFORCED, x DOUBLE) `+upserts+`'in');
CREATE TABLE o (k INT PRIMARY KEY NOT ENFORCED, v ARRAY<DOUBLE>) `+upserts+`'out');
INSERT INTO o SELECT 0, ARRAY[SUM(x), AVG(x), STDDEV_POP(x), MIN(x), MAX(x), MEDIAN(x)] FROM s`)
	options.Groups = 2
	job, err := offline.Start(options)
	must(t, err)
	defer job.Close()
	for i, x := range []string{`1`, `2`, `"NaN"`, `"Infinity"`, `"-Infinity"`} {
		k := `{"k":` + string(rune('0'+i))
		must(t, send(t, job, "in", k+"}", k+`,"x":`+x+"}"))
	}
	must(t, job.Restore(storedCheckpoint(t, "testdata/nonfinite-1.json", job), options))

	for _, c := range []struct{ k, want string }{
		{"2", `["NaN","NaN","NaN","-Infinity","Infinity",1.5]`},
		{"3", `["-Infinity","-Infinity","NaN","-Infinity",2,1]`},
		{"4", `[3,1.5,0.5,1,2,1.5]`},
	} {
		must(t, send(t, job, "in", `{"k":`+c.k+`}`, `{"k":`+c.k+`,"x":null}`))
		if got := compactedTopic(job, "out")[`{"k":0}`]; got != `{"k":0,"v":`+c.want+`}` {
			t.Errorf("without row %s: got %s, want %s", c.k, got, c.want)
		}
	}
}

// Up to plan version 4, a table stored such a row, and its readers left it out.
func TestAnUpgradeRefusesStoredRowsThatWereRejected(t *testing.T) {
	const sum, nan = "SELECT 0, SUM(x) FROM s", `"x":"NaN"`
	for _, c := range []struct {
		query, row, policy, version string
		refused                     bool
	}{
		{sum, nan, "drop", "4", true},
		{"SELECT 0, COUNT(*) FROM s WHERE x <> 5", `"x":"-Infinity"`, "drop", "4", true},
		{"SELECT 0, SUM(r.y) FROM s", `"r":{"y":"Infinity"}`, "drop", "4", true},
		{"SELECT 0, SUM(CAST(note AS DOUBLE)) FROM s", `"note":"NaN"`, "drop", "4", true},
		{"SELECT a.k, b.x FROM s a JOIN s b ON a.k = b.k", nan, "drop", "4", true},
		{sum, nan, "drop", "5", false},
		{sum, nan, "fail", "4", false},
		{"SELECT 0, SUM(x) FROM s WHERE note <> ''", `"x":1,"note":"NaN"`, "drop", "4", false},
		{"SELECT 0, SUM(TRY_CAST(note AS DOUBLE)) FROM s", `"note":"NaN"`, "drop", "4", false},
		{"SELECT 0, COUNT(*) FROM s", nan, "drop", "4", false},
	} {
		t.Run(c.query+c.policy+c.version, func(t *testing.T) {
			options := load(t, "job.sql", `SET pipeline.name = sums;
CREATE TABLE s (k INT PRIMARY KEY NOT ENFORCED, x DOUBLE, r ROW<y DOUBLE>, note STRING) `+upserts+`'in',
  'weir.on_error' = '`+c.policy+`');
CREATE TABLE o (k INT PRIMARY KEY NOT ENFORCED, v DOUBLE) `+upserts+`'out');
INSERT INTO o `+c.query)
			job, err := offline.Start(options)
			must(t, err)
			defer job.Close()
			must(t, send(t, job, "in", `{"k":1}`, `{"k":1,`+c.row+`}`))
			saved, err := job.Save()
			must(t, err)

			saved.Blueprint = regexp.MustCompile(`"plan_version":\d+`).
				ReplaceAllString(saved.Blueprint, `"plan_version":`+c.version)
			err = job.Restore(saved, options)
			if c.refused != (err != nil) || c.refused && !strings.Contains(err.Error(), "weir rebuild") {
				t.Errorf("got %v, want a refusal: %v", err, c.refused)
			}

			// A rebuild cannot check the rows, so it must not keep such a query.
			before, err := topology.ParseBlueprint([]byte(saved.Blueprint))
			must(t, err)
			now := options.Graph.Blueprint()
			list := topology.Compare(before, now, func(string) bool { return false })
			_, reason := topology.Divide(options.Graph, []string{"out"}, nil).Obstacle(before, now, list)
			if c.refused && !strings.Contains(reason, "NaN") || c.version == "5" && reason != "" {
				t.Errorf("the obstacle to keeping the query is %q", reason)
			}
		})
	}
}
