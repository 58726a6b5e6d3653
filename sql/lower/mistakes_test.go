package lower

import (
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/sql/syntax"
)

// withVersions adds a table for temporal joins to tables.
const withVersions = `SET 'table.exec.state.ttl' = '0';
CREATE TABLE prices (page STRING PRIMARY KEY NOT ENFORCED, n BIGINT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'prices', 'key.format' = 'json', 'value.format' = 'json');
`

func reportOn(script string) (report syntax.Report) {
	Job(syntax.Source(tables+withVersions+script), nil, &report)
	return report
}

// Each name after a § is misspelled in turn.
func TestAMisspelledNameIsTheOnlyError(t *testing.T) {
	for _, marked := range []string{
		"INSERT INTO §events (§n, §k) SELECT §ABS(§id), §o.§shop FROM §orders o WHERE §total > 0",
		"INSERT INTO counts SELECT shop, SUM(§id) FILTER (WHERE §id > 0) FROM orders GROUP BY shop HAVING MAX(§id) > 1",
		"INSERT INTO events SELECT c.§page, §n FROM §clicks c " +
			"JOIN §prices FOR SYSTEM_TIME AS OF §c.§ts p ON c.§page = p.§page",
		"INSERT INTO events SELECT page, §n FROM clicks JOIN §counts FOR SYSTEM_TIME AS OF §PROCTIME() ON §page = §k",
		"INSERT INTO events SELECT page, 1 FROM clicks a JOIN §clicks b USING (§page)",
		"INSERT INTO events SELECT page, COUNT(*) FROM TUMBLE(§clicks, §ts, INTERVAL '1' HOUR) " +
			"GROUP BY page, window_start, window_end",
		"INSERT INTO events SELECT page, COUNT(§page) OVER (PARTITION BY §page ORDER BY §ts) FROM clicks",
		"INSERT INTO events SELECT shop, §e FROM orders, UNNEST(ARRAY[§id]) u (e) " +
			"UNION ALL SELECT §shop, 1 FROM §orders",
		"CREATE TABLE t (a INT, b AS §a, c TIMESTAMP(3), WATERMARK FOR §c AS §c, PRIMARY KEY (§a) NOT ENFORCED);" +
			"INSERT INTO events SELECT shop, id FROM orders",
	} {
		parts := strings.Split(marked, "§")
		if got := reportOn(strings.Join(parts, "")).Errors; len(got) > 0 {
			t.Fatalf("%s: %v", marked, got)
		}

		for i := 1; i < len(parts); i++ {
			script := strings.Join(parts[:i], "") + "_typo" + strings.Join(parts[i:], "")
			got := reportOn(script).Errors
			if len(got) != 1 || !strings.Contains(strings.ToLower(got[0].Message), "_typo") {
				t.Errorf("%s: %v", script, got)
			}
		}
	}
}

func TestMistakesWithTimeAreRefused(t *testing.T) {
	const (
		watermark = "CREATE TABLE t (n INT, a TIMESTAMP(3), b TIMESTAMP(3), WATERMARK FOR "
		asOf      = " FOR SYSTEM_TIME AS OF c.ts p ON c.page = p.page"
		shifted   = "(SELECT page, ts - INTERVAL '1' MONTH AS ts FROM clicks)"
	)
	for script, want := range map[string]string{
		watermark + "n AS n)":                            "is not a timestamp",
		watermark + "a AS b)":                            "expected a watermark",
		watermark + "a AS a + INTERVAL '1' MONTH)":       "expected a watermark",
		watermark + "a AS a - INTERVAL '1' MONTH)":       "expected a watermark",
		"SELECT 1 FROM clicks c FULL JOIN prices" + asOf: "use JOIN or LEFT JOIN",

		"SELECT 1 FROM prices c JOIN prices FOR SYSTEM_TIME AS OF PROCTIME() p ON c.page < p.page": "needs the key of p",

		"SELECT 1 FROM clicks c JOIN clicks" + asOf:          "is a stream",
		"SELECT 1 FROM " + shifted + " c JOIN prices" + asOf: "that has its WATERMARK",
	} {
		if got := reportOn(script).Errors; len(got) != 1 || !strings.Contains(got[0].Message, want) {
			t.Errorf("%s: %v, want %q", script, got, want)
		}
	}
}

func TestCheckingEndsAtTheLimitOfQueries(t *testing.T) {
	const allowed = 500 - 5 // the tables count too
	got := reportOn(strings.Repeat("SELECT 1;", allowed) + "SELECT unknown_name FROM orders").Errors
	if len(got) != 1 || !strings.Contains(got[0].Message, "500 tables and queries") {
		t.Errorf("got %v, want only the error about the limit", got)
	}
}

// Each script has two spellings, as in «one¦other».
func TestSpellingsGiveTheSamePipeline(t *testing.T) {
	spellings := regexp.MustCompile(`«(.*?)¦(.*?)»`)
	ofType := func(name string) string { return "SELECT CAST(CAST(shop AS " + name + ") AS STRING), id FROM orders" }
	for _, both := range []string{
		"«¦(»SELECT shop, id FROM orders«¦)»",
		"«¦((»SELECT shop, id FROM orders«¦))»",
		"«¦(»WITH o AS (SELECT * FROM orders) SELECT shop, id FROM o«¦)»",
		"«¦(k, n)» SELECT «¦ALL» shop, id FROM orders",
		"SELECT page, id FROM orders «¦AS» o «¦INNER» JOIN clicks ON page = shop",
		ofType("«TIMESTAMP_LTZ(3)¦TIMESTAMP(3) WITH LOCAL TIME ZONE»"),
		ofType("«TIMESTAMP(6)¦TIMESTAMP WITHOUT TIME ZONE»"),
		ofType("«DECIMAL(10,0)¦NUMERIC»"),
		ofType("«STRING¦VARCHAR»"),
	} {
		script := withVersions + "INSERT INTO events " + both
		want := lowered(t, spellings.ReplaceAllString(script, "$1"))
		got := lowered(t, spellings.ReplaceAllString(script, "$2"))
		if got != want || !strings.Contains(got, "sinks:") {
			t.Errorf("%s gives\n%s\nand\n%s", both, want, got)
		}
	}
}

func TestLocateEndsAtTheTopOfAPath(t *testing.T) {
	if at, found := new(Document).Locate("operators.totals.from[0]"); found {
		t.Errorf("an empty document has the key at %d", at)
	}
}

func TestARefusedJoinIsShownAsALookup(t *testing.T) {
	const (
		insert = "INSERT INTO events SELECT c.page, t.n FROM "
		lookup = "JOIN counts FOR SYSTEM_TIME AS OF PROCTIME() t"
		on     = " ON c.page = t.k"
		window = "CREATE VIEW v AS SELECT k, ts FROM clicks c JOIN counts t" + on + ";" +
			"INSERT INTO events SELECT k, COUNT(*) FROM TUMBLE(v, ts, INTERVAL '1' HOUR) GROUP BY k, window_start, window_end"
	)
	for _, c := range []struct{ script, want string }{
		{insert + "clicks c LEFT JOIN counts t\n" + on + " WHERE n > 0", "LEFT " + lookup + on},
		{insert + "counts t RIGHT JOIN clicks c" + on, "FROM clicks c LEFT " + lookup + on},
		{insert + "clicks c, counts t WHERE page = k", "CROSS " + lookup},
		{insert + "clicks c JOIN counts FOR SYSTEM_TIME AS OF c.ts t" + on, lookup + on},
		{
			insert + "clicks c JOIN counts t" + on + " JOIN prices USING (page)",
			lookup + on + ", and JOIN prices FOR SYSTEM_TIME AS OF PROCTIME() USING (page)",
		},
		{"INSERT INTO counts SELECT page, n FROM clicks JOIN prices USING (page);" + window, lookup + on},
		{"CREATE MATERIALIZED VIEW m WITH ('topic' = 'm') AS SELECT n FROM clicks c JOIN counts t" + on, lookup + on},
		{insert + "clicks c FULL JOIN counts t" + on, ""},
		{insert + "clicks c JOIN counts t" + on + " GROUP BY c.page, t.n HAVING COUNT(*) < 2", ""},
		{insert + "clicks c JOIN counts t ON typo = k", ""},
	} {
		errs := reportOn(c.script).Errors
		if len(errs) == 0 {
			t.Fatalf("%s is accepted", c.script)
		}
		_, advice, _ := strings.Cut(errs[0].Message, "write a lookup: ")
		if got, _, _ := strings.Cut(advice, ". "); got != c.want {
			t.Errorf("%s\ngives %s\nwant  %s", c.script, errs[0].Message, c.want)
		}
	}
}

// In the format avro, NOT NULL is part of the encoding, so nothing may advise against it.
func TestNotNullWarnsUnlessItShapesTheSchema(t *testing.T) {
	for format, want := range map[string]int{
		"'json'": 1, "'avro'": 0,
		`'avro', 'avro.schema' = '{"type":"record","name":"T","fields":[{"name":"n","type":["null","int"]}]}'`: 1,
	} {
		report := reportOn("CREATE TABLE t (n INT NOT NULL) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = " +
			format + "); INSERT INTO events (n) SELECT n FROM t")
		if len(report.Errors) > 0 || len(report.Warnings) != want {
			t.Errorf("%s: got %v and %v, want %d warnings", format, report.Errors, report.Warnings, want)
		}
	}
}
