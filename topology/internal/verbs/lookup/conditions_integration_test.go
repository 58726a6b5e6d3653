//go:build integration

package lookup_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/tests/postgrestest"
)

func jdbcTable(db sqlServer, name, columns, options string) string {
	return fmt.Sprintf("CREATE TABLE d (%s) WITH ('connector' = 'jdbc', 'url' = '%s', 'table-name' = '%s', "+
		"'weir.lookup.timeout' = '5m'%s);", columns, db.URL(), name, options)
}

// ask returns the sorted rows of a query whose table o has the given lines, or its error.
func ask(t *testing.T, script string, lines ...string) []string {
	in, err := query.ReadFile("o.jsonl", strings.NewReader(strings.Join(lines, "\n")), func(string) {})
	must(t, err)

	var out strings.Builder
	script = strings.Replace(script, "JOIN d", "JOIN d FOR SYSTEM_TIME AS OF PROCTIME()", 1)
	err = query.Run(t.Context(), query.Options{
		Parts: []query.Part{{Name: "query", Text: syntax.Source(script)}}, Files: map[string]*query.Input{"o": in},
		Out: &out, Final: true, JSON: true, Warn: func(string) {},
	})
	if err != nil {
		return []string{err.Error()}
	}
	return slices.Sorted(strings.FieldsSeq(out.String()))
}

const ownTypes = `CREATE EXTENSION citext; CREATE TYPE mood AS ENUM ('sad', 'fine', 'glad');
CREATE DOMAIN code AS char(4);
CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);`

// sampleTypes has literals that both systems read, separated by |. A type with ownRules compares
// unlike its declared type, which counts only in ON.
var sampleTypes = []struct {
	stored, declared, literals string
	ownRules                   bool
}{
	{"boolean", "BOOLEAN", "TRUE|FALSE", false},
	{"smallint", "INT", "-1|0|7|1.5", false},
	{"bigint", "BIGINT", "7|9007199254740993|9007199254740992", false},
	{"integer", "DECIMAL(12,2)", "7|100|7.00|7.25", false},
	{"numeric(6,2)", "DECIMAL(6,2)", "1.5|1.50|1.501|7", false},
	{"double precision", "DOUBLE", "1e-1|7|-1.5", false},
	{"real", "FLOAT", "0.25|7|-1.5", false},
	{"text", "STRING", `'a'|'A'|'a '|''|'a\''"'|'NULL'|'é'`, false},
	{"varchar(4)", "STRING", "'a'|'a '|'b%'", false},
	{"char(8)", "CHAR(8)", "'open'|'trial'|''", false},
	{"date", "DATE", "DATE '2026-01-31'|DATE '1969-12-31'|TIMESTAMP '2026-01-31 08:00:00'", false},
	{"time", "TIME(3)", "TIME '08:30:00'|TIME '08:30:00.25'|TIME '23:00:00'", false},
	{"timestamp", "TIMESTAMP(3)", "TIMESTAMP '2026-01-31 08:00:00.123'|DATE '2026-01-31'", false},
	{"timestamptz", "TIMESTAMP_LTZ(3)", "TIMESTAMP '2026-01-31 08:00:00.123'|TIMESTAMP '2026-01-31 08:00:00'", false},
	{"code", "STRING", "'a'|'a '|'b'", true},
	{"citext", "STRING", "'a'|'A'|'B'", true},
	{"mood", "STRING", "'sad'|'fine'|'glad'", true},
	{"inet", "STRING", "'127.0.0.9'|'127.0.0.10'", true},
	{"uuid", "STRING", "'A0EEBC999C0B4EF8BB6D6BB9BD380A11'|'00000000-0000-0000-0000-00000000000b'", true},
	{`text COLLATE "und-x-icu"`, "STRING", "'a'|'B'|'é'|'z'", true},
	{"text COLLATE caseless", "STRING", "'a'|'A'|'B'", true},
}

// generator writes conditions. Both tables have the columns aN and bN of sampleTypes[N].
type generator struct{ *rand.Rand }

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g generator) literal(n int) string {
	return g.pick(strings.Split(sampleTypes[n].literals, "|")...)
}

func (g generator) condition(depth int, inOn bool) string {
	if depth > 0 && g.IntN(3) > 0 {
		form := g.pick("(%s AND %s)", "(%s OR %s)", "(%s OR NOT %s)", "((%s AND %s) IS NOT TRUE)")
		return fmt.Sprintf(form, g.condition(depth-1, inOn), g.condition(depth-1, inOn))
	}

	n := g.IntN(len(sampleTypes))
	if sampleTypes[n].ownRules && !inOn {
		return g.pick("d.a0", "o.a0", "(d.a1 < o.a4)", "(d.a1 + 1 > o.a5)", "(d.a7 LIKE 'a_%')", "(UPPER(d.a9) = 'OPEN')")
	}

	column := fmt.Sprint("d.a", n)
	value := func() string { return g.pick(g.literal(n), g.literal(n), fmt.Sprint("o.b", n), fmt.Sprint("d.b", n)) }
	operator := g.pick(" = ", " <> ", " < ", " <= ", " > ", " >= ", " IS DISTINCT FROM ")
	return "(" + g.pick(
		column+operator+value(), column+operator+value(), value()+operator+column,
		column+g.pick(" IS NULL", " IS NOT NULL"), column+" BETWEEN "+value()+" AND "+value(),
		column+g.pick(" IN (", " NOT IN (")+value()+", "+g.pick(value(), value(), "NULL")+")",
		g.pick("d.a0", "o.a0", "d.a1 < o.a4", "d.a1 >= o.a5", "d.a10 < o.a12", "d.a7 ILIKE 'a_%'", "d.a7 LIKE o.a8"),
	) + ")"
}

// createTables returns the declared columns.
func (g generator) createTables(db postgrestest.Database) string {
	stored, declared := "id int", "id INT"
	for n, c := range sampleTypes {
		stored += fmt.Sprintf(", a%d %s, b%[1]d %[2]s", n, c.stored)
		declared += fmt.Sprintf(", a%d %s, b%[1]d %[2]s", n, c.declared)
	}

	script := ownTypes + "CREATE TABLE d (" + stored + "); CREATE TABLE o (LIKE d);" +
		"CREATE VIEW v AS SELECT DISTINCT * FROM d;"
	for id := range 60 {
		script += fmt.Sprintf("INSERT INTO %s VALUES (%d", g.pick("o", "d"), id)
		for i := range 2 * len(sampleTypes) {
			script += ", " + g.pick("NULL", g.literal(i/2), g.literal(i/2), g.literal(i/2))
		}
		script += ");"
	}
	db.Query(script)
	return declared
}

func testRandomConditions(t *testing.T, db postgrestest.Database) {
	columns := generator{rand.New(rand.NewPCG(0, 1))}.createTables(db)
	records := db.Query("SELECT to_jsonb(o) || jsonb_build_object('a9', a9::text, 'b9', b9::text) FROM o")

	for seed := range testrun.Seeds(t, 120) {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		join := fmt.Sprintf("SELECT o.id AS l, d.id AS r FROM o %s JOIN d ON d.b%d = o.a%[2]d AND %s WHERE %s",
			g.pick("INNER", "LEFT"), g.IntN(len(sampleTypes)), g.condition(2, true), g.pick("TRUE", g.condition(1, false)))
		table := jdbcTable(db, g.pick("d", "v"), columns, g.pick("", ", 'lookup.cache.max-rows' = '100'"))

		got := ask(t, "CREATE TABLE o ("+columns+");"+table+join, records...)
		want := db.Query("SELECT row_to_json(j) FROM (" + join + ") j")
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("seed %d: %s\ngives %d rows, want %d: %.300s", seed, join, len(got), len(want), fmt.Sprint(got))
		}
	}
}

// PostgreSQL would refuse most of these joins.
func testOddConditions(t *testing.T, db postgrestest.Database) {
	db.Query(ownTypes + `CREATE TABLE d (id int, m mood, j json, digits text, f float8, raw bytea, h citext,
		c text COLLATE caseless, p text COLLATE "POSIX", ts timestamp, r real);
		INSERT INTO d VALUES (1, 'sad', '1', '10', 1, '\x00ff', 'Fox', 'a\', 'b', '2026-01-31 08:00', 0.1),
			(1, 'glad', '2', '9', 'NaN', '', 'Owl', 'c', 'b', '2026-02-01 08:00', 0.2)`)
	tables := "CREATE TABLE o (id INT, s STRING);" + jdbcTable(db.Pooled(), "d",
		"id INT, m STRING, j STRING, digits INT, f DOUBLE, raw BYTES, h STRING, c STRING, p STRING, ts DATE, r FLOAT", "")

	for _, condition := range []string{
		"m IN ('sad', 'unknown')", "m <> s AND m < 'fine'", "m LIKE 's%'", "j < '2'", "digits > 9", "raw > X'00'",
		`c LIKE 'a\'`, "c < p", "ts <= DATE '2026-01-31'", "LOWER(h) = 'fox'", "h LIKE 'f%'", "r <= 0.1",
		"h <> 'OWL' AND (d.id = 1 OR d.id > CAST(s AS INT))",
	} {
		got := ask(t, tables+"SELECT f FROM o JOIN d ON d.id = o.id AND "+condition,
			`{"id":1,"s":"unknown"}`, `{"id":1,"s":"fine"}`, `{"id":1,"s":"\u0000"}`)
		if !slices.Equal(got, slices.Repeat([]string{`{"f":1}`}, 3)) {
			t.Errorf("%s gives %s", condition, got)
		}
	}
}

// PostgreSQL takes NaN for the greatest number. The server checks a condition in ON, and Weir one that
// has arithmetic on a column, so both must follow the rules of SQL in Weir.
func testNaN(t *testing.T, db postgrestest.Database) {
	db.Query(`CREATE TABLE d (id int, n int, f float8);
		INSERT INTO d VALUES (1, 1, 1), (1, 2, 'NaN'), (1, 3, 'Infinity'), (1, 4, NULL)`)
	records := []string{`{"id":1,"x":1}`, `{"id":1,"x":"NaN"}`, `{"id":1,"x":"-Infinity"}`, `{"id":1}`}
	tables := "CREATE TABLE o (id INT, x DOUBLE);" + jdbcTable(db, "d", "id INT, n INT, f DOUBLE", "")

	for _, comparison := range []string{
		"f >= x", "x < f", "f <> x", "f = x", "f > 0", "f BETWEEN x AND 5", "x BETWEEN 0 AND f", "f IN (x, 7)",
		"f IN (x, NULL)", "f IS DISTINCT FROM x",
	} {
		for _, form := range []string{"(%s OR n < 0)", "NOT (%s)", "((%s) IS NULL)"} {
			condition := fmt.Sprintf(form, comparison)
			join := tables + "SELECT x, n FROM o JOIN d ON d.id = o.id AND "
			got := ask(t, join+condition, records...)
			want := ask(t, join+"(n + 1 < 0 OR "+condition+")", records...)
			if !slices.Equal(got, want) || len(want) > 0 && !strings.HasPrefix(want[0], "{") {
				t.Errorf("%s gives %s on the server, and %s in Weir", condition, got, want)
			}
		}
	}
}

// PostgreSQL would exclude the row by each condition. A LEFT JOIN has no prefilter.
func testWhere(t *testing.T, db postgrestest.Database) {
	db.Query(ownTypes + `CREATE TABLE d (id int, s text COLLATE "und-x-icu", c text COLLATE caseless, h citext, m mood,
		p char(3), n numeric, ts timestamp, a bigint, b bigint);
		INSERT INTO d VALUES (1, 'B', 'A', 'A', 'sad', 'a', 1.501, '2026-01-31 08:00:00.1234',
			9007199254740992, 9007199254740993)`)
	tables := "CREATE TABLE o (id INT);" + jdbcTable(db, "d",
		"id INT, s STRING, c STRING, h STRING, m STRING, p STRING, n DECIMAL(4,2), ts TIMESTAMP(3), a BIGINT, b BIGINT", "")

	for _, condition := range []string{
		"s < 'a'", "s BETWEEN 'A' AND 'a' OR d.id > 1", "c <> 'a'", "h NOT IN ('a', 'b')", "h NOT LIKE 'a'", "m > 'fine'",
		"p <> 'a'", "n <= 1.50", "ts <= TIMESTAMP '2026-01-31 08:00:00.123'", "CAST(a AS DOUBLE) = CAST(b AS DOUBLE)",
	} {
		for _, kind := range []string{"INNER", "LEFT"} {
			got := ask(t, tables+"SELECT d.id FROM o "+kind+" JOIN d ON d.id = o.id WHERE "+condition, `{"id":1}`)
			if !slices.Equal(got, []string{`{"id":1}`}) {
				t.Errorf("%s after %s JOIN gives %s", condition, kind, got)
			}
		}
	}
}

func testPadding(t *testing.T, db postgrestest.Database) {
	db.Query("CREATE TABLE d AS SELECT 'ab'::char(4) p")
	for declared, want := range map[string]string{"STRING": `{"n":4}`, "VARCHAR(4)": `{"n":4}`, "CHAR(4)": `{"n":2}`} {
		tables := "CREATE TABLE o (k STRING);" + jdbcTable(db, "d", "p "+declared, "")
		got := ask(t, tables+"SELECT CHAR_LENGTH(p) AS n FROM o JOIN d ON p = k AND p IN ('ab', 'c')",
			`{"k":"ab"}`, `{"k":"ab  "}`)
		if !slices.Equal(got, []string{want, want}) {
			t.Errorf("%s gives %s, want %s twice", declared, got, want)
		}
	}
}

func testKeysInWhere(t *testing.T, db postgrestest.Database) {
	const id = "7c9e6a7b-74ab-40de-944b-e07fc1f90aef"
	db.Query("CREATE TABLE devices (id uuid PRIMARY KEY, n int); INSERT INTO devices VALUES ('" + id + "', 1)")
	head := jdbcTable(db, "devices", "id STRING, n INT", "") + "SELECT d.n FROM o "
	for join, rows := range map[string]int{
		"JOIN d ON d.id = device":                                2,
		"CROSS JOIN d WHERE d.id = device":                       2,
		"CROSS JOIN d WHERE (device, 1) = (d.id, d.n)":           2,
		"CROSS JOIN d WHERE d.n < 2 AND device = d.id":           2,
		"CROSS JOIN d WHERE d.id = device AND device LIKE '7C%'": 1,
		"CROSS JOIN d WHERE (d.id, d.n + 1) = (device, 1)":       0,
	} {
		got := ask(t, head+join, `{"device":"`+id+`"}`, `{"device":"`+strings.ToUpper(id)+`"}`, `{"device":"x"}`)
		if !slices.Equal(got, slices.Repeat([]string{`{"n":1}`}, rows)) {
			t.Errorf("%s: got %q, want %d rows", join, got, rows)
		}
	}
}
