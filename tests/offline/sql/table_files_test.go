package sql

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/weirstream/weir/app/query"
)

func TestAQueryReadsAFilesystemTable(t *testing.T) {
	dir, tree := t.TempDir(), fstest.MapFS{}
	for name, content := range map[string]string{
		"plain.csv":  "\ufeff1, a \r\n,\r\n1,\"b,\nc\"",
		"marked.txt": "# note\n1\tNA\n",
		"rough.csv":  "id,s\n1\n2,b,c\n3,d\n",
		"inches.csv": "1,\"a\r\n\n2,5\"",
		"bad/1":      "1,a\n",
		"bad/2":      "\nx,b\n",

		"lake/s=a%2Fb/0":                      "",
		"lake/s=a%2Fb/1":                      `{"id":1}`,
		"lake/s=a%2Fb/.2.inprogress":          `{"id":2}`,
		"lake/s=__HIVE_DEFAULT_PARTITION__/3": `{"id":3}`,
		"lake/_weir/4":                        `{"id":4}`,
	} {
		tree[name] = &fstest.MapFile{Data: []byte(content)}
	}
	must(t, os.CopyFS(dir, tree))

	const dialect = `'csv', 'csv.field-delimiter' = '\t', 'csv.null-literal' = 'NA', 'csv.allow-comments' = 'true'`
	for _, c := range []struct{ clause, path, format, rows, failure string }{
		{")", "plain.csv", "'csv'", `{"id":1,"s":" a "}{"id":null,"s":""}{"id":1,"s":"b,\nc"}`, ""},
		{", PRIMARY KEY (id) NOT ENFORCED)", "marked.txt", dialect, `{"id":1,"s":null}`, ""},
		{")", "rough.csv", "'csv', 'csv.ignore-parse-errors' = 'true'",
			`{"id":null,"s":"s"}{"id":1,"s":null}{"id":3,"s":"d"}`, ""},
		{") PARTITIONED BY (s)", "lake", "'json'", `{"id":3,"s":null}{"id":1,"s":"a/b"}`, ""},
		{")", "rough.csv", "'csv'", "", "rough.csv:2: the row has more or fewer columns"},
		{")", "inches.csv", "'csv', 'csv.disable-quote-character' = 'true'", `{"id":1,"s":"\"a"}{"id":2,"s":"5\""}`, ""},
		{")", "inches.csv", "'csv', 'csv.field-delimiter' = ';'", "", "inches.csv:1: the row has more or fewer"},
		{")", "plain.csv", "'csv', 'csv.ignore-first-line' = 'true'", `{"id":null,"s":""}{"id":1,"s":"b,\nc"}`, ""},
		{")", "bad", "'csv'", "", "bad/2:2"},
		{") PARTITIONED BY (s)", "bad", "'csv'", "", "is in no directory s=VALUE"},
		{")", "missing", "'csv'", "", "the path cannot be read"},
		{")", "lake", "'parquet'", "", "give --input t=FILE"},
	} {
		script := fmt.Sprintf("CREATE OR REPLACE TABLE t (id INT, s STRING%s WITH ('connector' = 'filesystem', "+
			"'path' = 'file://%s/%s', 'format' = %s); SELECT * FROM t", c.clause, dir, c.path, c.format)
		got := ask(t, script, nil, query.Options{Final: true, JSON: true, Warn: quiet})

		if !strings.Contains(got, c.failure) || c.failure == "" && strings.ReplaceAll(got, "\n", "") != c.rows {
			t.Errorf("%+v gives %s", c, got)
		}
	}
}

func TestADroppedCSVRowIsReportedWithItsCause(t *testing.T) {
	path, warnings := t.TempDir()+"/t.csv", ""
	must(t, os.WriteFile(path, []byte("1\n2,3\n"), 0o600))

	ask(t, "CREATE TABLE t (id INT) WITH ('connector' = 'filesystem', 'path' = '"+path+"', 'format' = 'csv', "+
		"'csv.ignore-parse-errors' = 'true'); SELECT * FROM t", nil,
		query.Options{Final: true, Warn: func(text string) { warnings += text }})
	if !strings.Contains(warnings, "t.csv:2: the row has more or fewer columns") {
		t.Error(warnings)
	}
}

func TestBatchModeSortsAndHasNoLateRows(t *testing.T) {
	path := t.TempDir() + "/t.csv"
	must(t, os.WriteFile(path, []byte("2026-01-09 00:00:00\n2026-01-01 00:00:00\n2026-01-01 00:00:00\n"), 0o600))

	got := ask(t, `SET 'execution.runtime-mode' = 'batch';
		CREATE TABLE t (ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
		  WITH ('connector' = 'filesystem', 'path' = '`+path+`', 'format' = 'csv');
		SELECT COUNT(*) AS n FROM t GROUP BY TUMBLE(ts, INTERVAL '1' DAY) ORDER BY n`,
		nil, query.Options{JSON: true, Warn: quiet})
	if strings.ReplaceAll(got, "\n", "") != `{"n":1}{"n":2}` {
		t.Error(got)
	}
}
