package cli

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar"
)

const shopScript = `SET 'pipeline.name' = 'shop'; SET 'table.exec.state.ttl' = '7 d';
CREATE TABLE orders (shop INT, cents ARRAY<INT>, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json', 'sink.parallelism' = '2');
CREATE TABLE shops (id INT PRIMARY KEY NOT ENFORCED, town STRING)
WITH ('connector' = 'upsert-kafka', 'topic' = 'shops', 'key.format' = 'raw', 'value.format' = 'json');
CREATE VIEW priced AS SELECT shop, ts, (SELECT SUM(c) FROM UNNEST(cents) AS c) AS total FROM orders;
CREATE MATERIALIZED VIEW hourly WITH ('topic' = 'hourly') AS SELECT shop, window_start, SUM(total) AS total
FROM TUMBLE(priced, ts, INTERVAL '1' HOUR) GROUP BY shop, window_start, window_end;
CREATE MATERIALIZED VIEW towns WITH ('topic' = 'towns') AS SELECT town, COUNT(*) AS n
FROM orders JOIN shops FOR SYSTEM_TIME AS OF PROCTIME() ON shop = id GROUP BY town;
`

func fileWithText(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestPlanDescribesEachQuery(t *testing.T) {
	want, err := os.ReadFile("testdata/queries.txt")
	if err != nil {
		t.Fatal(err)
	}
	_, out, errOut := weir(t, "plan", fileWithText(t, "job.sql", shopScript), "--output=queries",
		"--partitions=orders=1,shops=1,hourly=1,towns=1")
	if out != string(want) {
		t.Errorf("the plan is\n%s%s", out, errOut)
	}
}

func TestErrorsOfKeysUseTheWordsOfSQL(t *testing.T) {
	for _, c := range [][3]string{
		{"--input", `{"id":1}`, "use --records shops=FILE"},
		{"--records", `{"key_base64":"NDI=","value":{"id":42}}`, "'key.format' = 'csv'"},
	} {
		input := "shops=" + fileWithText(t, "shops.jsonl", c[1])
		_, _, errOut := weir(t, "dev", fileWithText(t, "job.sql", shopScript), c[0], input)
		if !strings.Contains(errOut, c[2]) || strings.Contains(errOut, "table: true") {
			t.Errorf("%q gives %s", c, errOut)
		}
	}
}

func TestAdviceIsNoWarningOfTheJob(t *testing.T) {
	c, err := config.Parse("job.sql", []byte(shopScript+"SELECT 1"), nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := sidecar.FromConfig(c, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if len(s.Advice) != 2 || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "ignores SELECT") {
		t.Errorf("the advice is %q, and the warnings are %q", s.Advice, s.Warnings)
	}
}

func TestValidationSaysWhatToWrite(t *testing.T) {
	const like = "CREATE TABLE t WITH ('topic' = 't'"
	const copied = ") LIKE orders; INSERT INTO orders SELECT * FROM t"
	for script, want := range map[string]string{
		like + ", 'weir.on_error' = 'dead_letter'" + copied:                                "add 'weir.dead_letter'",
		like + ", 'dead_letter' = 'bad'" + copied:                                          "did you mean 'weir.dead_letter'",
		like + copied + " WHERE REGEXP_REPLACE('a', '(a)', '$1') = 'a'":                    "write regexReplace(",
		like + copied + " QUALIFY ROW_NUMBER() OVER (ORDER BY TO_TIMESTAMP_LTZ(shop)) = 1": "to append only first rows",
	} {
		tables, _, _ := strings.Cut(shopScript, "CREATE VIEW")
		_, _, errOut := weir(t, "validate", "--offline", fileWithText(t, "job.sql", tables+script))
		if !strings.Contains(errOut, want) {
			t.Errorf("%s gives %s", script, errOut)
		}
	}
}

func TestPlanDescribesOuterJoins(t *testing.T) {
	tables, _, _ := strings.Cut(shopScript, "CREATE VIEW")
	for join, want := range map[string]string{
		"LEFT JOIN shops":  "a row of orders is written with nulls, and replaced when",
		"RIGHT JOIN shops": "a row of shops is written with nulls, and replaced when",
		"FULL JOIN shops":  "a row of either side is written with nulls, and replaced when",

		"LEFT JOIN shops FOR SYSTEM_TIME AS OF PROCTIME()": "a row of orders is written with nulls\n",
	} {
		script := tables + "CREATE MATERIALIZED VIEW v WITH ('topic' = 'v') AS SELECT town, COUNT(*) AS n FROM orders " +
			join + " ON shop = id GROUP BY town"
		_, out, errOut := weir(t, "plan", fileWithText(t, "job.sql", script), "--output=queries",
			"--partitions=orders=1,shops=1,v=1")
		title, _, _ := strings.Cut(join, " shops")
		if !strings.Contains(out, "v: "+title) || !strings.Contains(out, want) {
			t.Errorf("%s gives\n%s%s", join, out, errOut)
		}
	}
}
