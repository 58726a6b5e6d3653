package sql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/sql/syntax"
)

// everydayResult returns the sorted rows of a script over a small table t, or its error.
func everydayResult(t *testing.T, script string) string {
	t.Helper()
	const table = `CREATE TABLE t (id BIGINT PRIMARY KEY, d INT, v INT, lat DOUBLE,
		place ROW<town STRING, d INT, spot ROW<x INT, town STRING>>);`
	const lines = `{"id":1,"d":1,"v":9}
		{"id":2,"d":2,"v":5,"lat":48.126,"place":{"town":"Ulm","d":0,"spot":{"x":3,"town":"inner"}}}
		{"id":3,"d":2,"v":2}
		{"id":1,"d":1,"v":4}`
	in, err := query.ReadFile("t.jsonl", strings.NewReader(lines), func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()

	var out strings.Builder
	if err := query.Run(t.Context(), query.Options{
		Parts: []query.Part{{Name: "query", Text: syntax.Source(table + script)}}, Files: map[string]*query.Input{"t": in},
		Final: true, JSON: true, Out: &out, Warn: func(string) {},
	}); err != nil {
		return err.Error()
	}
	return strings.Join(slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(out.String(), `"`, ""))), " ")
}

func intoColumn(declared, query string) string {
	return fmt.Sprintf("CREATE TABLE o (c %s) WITH ('connector' = 'print'); INSERT INTO o %s", declared, query)
}

const (
	setEnforcer  = "SET 'table.exec.sink.not-null-enforcer' = "
	setTokyo     = "SET 'table.local-time-zone' = 'Asia/Tokyo';"
	selectHour   = "SELECT HOUR(TO_TIMESTAMP_LTZ(0, 3)) AS h;"
	rankedTotals = "SELECT d, RANK() OVER (ORDER BY SUM(v) DESC) AS r FROM t GROUP BY "
)

func TestEverydayFormsOfFlink(t *testing.T) {
	for _, c := range [][2]string{
		{intoColumn("DECIMAL(9,2)", "SELECT lat FROM t WHERE id = 2"), "{c:48.13}"},
		{intoColumn("ARRAY<DECIMAL(9,1)>", "SELECT ARRAY[lat] FROM t WHERE id = 2"), "{c:[48.1]}"},
		{intoColumn("INT", "SELECT id % 2 FROM t"), "{c:0} {c:1} {c:1}"},
		{intoColumn("INT", "SELECT b + 1 FROM (SELECT MOD(id, 2) AS b FROM t) GROUP BY b"), "{c:1} {c:2}"},
		{intoColumn("INT", "SELECT MAX(id % 3) FROM t UNION ALL SELECT 7"), "{c:2} {c:7}"},
		{intoColumn("INT", "SELECT 7 UNION ALL SELECT id % 3 FROM t WHERE id = 2"), "{c:2} {c:7}"},

		{"SELECT town, t.x, spot.town AS s, d FROM t WHERE x = 3", "{town:Ulm,x:3,s:inner,d:2}"},
		{"SELECT town, COUNT(*) AS n FROM t GROUP BY place.town", "{town:Ulm,n:1} {town:null,n:2}"},
		{"SELECT id FROM t, (VALUES (3)) u(y) WHERE x = y", "{id:2}"},
		{"SELECT id FROM t WHERE x IN (SELECT id FROM t)", "{id:2}"},
		{"SELECT id FROM t, (VALUES (2)) a(n), (VALUES (1)) b(x) WHERE x + 1 = n AND id = x", "{id:1}"},
		{"SELECT x FROM (VALUES (1)) u(x) WHERE EXISTS (SELECT * FROM t WHERE id = x)", "{x:1}"},

		{rankedTotals + "d ORDER BY SUM(v) DESC LIMIT 1", "{d:2,r:1}"},
		{rankedTotals + "ROLLUP(d) ORDER BY GROUPING(d), r LIMIT 2", "{d:1,r:3} {d:2,r:2}"},
		{"SELECT * FROM (" + rankedTotals + "d ORDER BY MIN(v) + r LIMIT 1)", "{d:2,r:1}"},
		{"SELECT id FROM t QUALIFY ROW_NUMBER() OVER (PARTITION BY d ORDER BY v) = 1 ORDER BY t.v LIMIT 1", "{id:3}"},
		{"SELECT (SELECT RANK() OVER (ORDER BY d) FROM t GROUP BY d ORDER BY MIN(v) LIMIT 1) AS r", "{r:2}"},
		{"SELECT SUM(SUM(v)) OVER (ORDER BY d) AS s FROM t GROUP BY d ORDER BY MIN(v) LIMIT 1", "{s:11}"},

		{setTokyo + "RESET;" + selectHour, "{h:0}"},
		{setTokyo + "RESET table.local-time-zone;" + selectHour, "{h:0}"},
		{setTokyo + "RESET 'pipeline.name';" + selectHour + "RESET", "{h:9}"},
		{setTokyo + selectHour + "RESET;" + setTokyo + selectHour, "{h:9}"},

		{setEnforcer + "'drop';" + intoColumn("STRING NOT NULL", "SELECT town FROM t"), "{c:Ulm}"},
		{setEnforcer + "'ERROR';" + intoColumn("INT NOT NULL", "SELECT x FROM t WHERE id = 2"), "{c:3}"},
		{setEnforcer + "'DROP'; CREATE TABLE o (k STRING PRIMARY KEY, n BIGINT);" +
			"INSERT INTO o SELECT town, COUNT(*) FROM t GROUP BY town; SELECT * FROM o", "{k:Ulm,n:1}"},
		{setEnforcer + "'ERROR';" + intoColumn("INT NOT NULL", "SELECT a.x FROM t a JOIN t b ON a.v = b.v + 1"), "{c:3}"},
		{setEnforcer + "'IGNORE';" + intoColumn("INT NOT NULL", "SELECT x FROM t WHERE id = 3"), "{c:null}"},
	} {
		if got := everydayResult(t, c[0]); got != c[1] {
			t.Errorf("%s\ngives %s, want %s", c[0], got, c[1])
		}
	}
}

func TestErrorsOfEverydayForms(t *testing.T) {
	for _, c := range [][2]string{
		{intoColumn("DECIMAL(2,1)", "SELECT lat FROM t"), "fails"},
		{intoColumn("TINYINT", "SELECT id * 100 % 1000 FROM t"), "fails"},
		{intoColumn("INT", "SELECT id FROM t"), "use CAST"},
		{"SELECT town FROM t a JOIN t b USING (id)", "write a.place.town or b.place.town"},
		{rankedTotals + "d ORDER BY SUM(v), 3", "expected 1 to 2"},
		{setTokyo + selectHour + "RESET;" + selectHour, "applies to the whole script"},
		{setEnforcer + "'ERROR';" + intoColumn("INT NOT NULL", "SELECT x FROM t"), "the column o.c is NOT NULL"},
		{intoColumn("INT NOT NULL", "SELECT x FROM t"), "the column c is NOT NULL"},
		{"CREATE TABLE e (n INT) WITH ('connector' = 'kafak')", "kafka?"},
	} {
		if got := everydayResult(t, c[0]); !strings.Contains(got, c[1]) {
			t.Errorf("%s\ngives %s, want %s", c[0], got, c[1])
		}
	}
}

func TestTheTableInPlaceOfAConnectorIsValid(t *testing.T) {
	for _, c := range [][3]string{
		{"mysql-cdc", "(n INT PRIMARY KEY)", "'debezium-json'"},
		{"elasticsearch-7", "(n INT PRIMARY KEY)", "'upsert-kafka'"},
		{"kinesis", "(n INT)", "'kafka'"},
	} {
		message := everydayResult(t, "CREATE TABLE `it's` "+c[1]+" WITH ('connector' = '"+c[0]+"', 'password' = 'hush')")
		_, table, _ := strings.Cut(message, "and write ")
		got := everydayResult(t, strings.Replace(table, "(...)", c[1], 1)+"; EXPLAIN SELECT * FROM `it's`")
		if !strings.Contains(table, c[2]) || !strings.Contains(got, "sources:") || strings.Contains(message, "hush") {
			t.Errorf("%s\ngives %s", message, got)
		}
	}
}
