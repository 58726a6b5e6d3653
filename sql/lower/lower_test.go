package lower

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/sql/syntax"
)

// tables precedes each script in testdata.
const tables = `SET 'pipeline.name' = 'shop';
CREATE TABLE orders (id BIGINT, shop STRING, total DECIMAL(10,2)) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE clicks (page STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'clicks', 'format' = 'json');
CREATE TABLE events (k STRING, n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'json');
CREATE TABLE counts (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'counts', 'key.format' = 'json', 'value.format' = 'json');
`

// lowered returns the errors of a script, or its warnings and its pipeline file.
func lowered(t *testing.T, script string) string {
	var report syntax.Report
	var b strings.Builder
	text := syntax.Source(tables + script)
	p := Job(text, nil, &report)
	for _, e := range report.Errors {
		_, column := text.Position(e.Pos)
		fmt.Fprintf(&b, "  %d: %s\n", column, e.Message)
	}
	if p == nil {
		return b.String()
	}
	for _, w := range report.Warnings {
		fmt.Fprintf(&b, "# warning: %s\n", w.Message)
	}
	file, err := p.YAML()
	if err == nil {
		err = yaml.Unmarshal(file, new(yaml.Node))
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, file)
	}
	return b.String() + string(file)
}

// A change in a pipeline of testdata can cost running jobs their state. The flag -rewrite updates the files.
func TestGolden(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return lowered(t, d.Input) })
	})
}

func TestViewsCannotGrowWithoutBound(t *testing.T) {
	script := "CREATE VIEW v0 AS SELECT id a, id b FROM orders;"
	for i := range 400 {
		script += fmt.Sprintf("CREATE VIEW v%d AS SELECT a + b a, a - b b FROM v%d;", i+1, i)
	}
	if got := lowered(t, script); !strings.Contains(got, "exceeds 1MiB") {
		t.Errorf("doubling expressions: %s", got)
	}
	if got := lowered(t, strings.Repeat("SELECT 1;", 600)); !strings.Contains(got, "500 tables and queries") {
		t.Errorf("many queries: %s", got)
	}
}

func FuzzJob(f *testing.F) {
	names, _ := filepath.Glob("testdata/*") // the pattern is valid
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		for _, entry := range strings.Split(string(text), "job\n")[1:] {
			script, _, _ := strings.Cut(entry, "----")
			f.Add(script)
		}
	}
	for _, text := range slices.Concat(statementSpellings, optionSpellings) {
		script, _ := bothScripts(text)
		f.Add(script)
	}
	f.Fuzz(func(t *testing.T, script string) {
		if lowered(t, script) == "" {
			t.Error("there is neither a pipeline nor an error")
		}
	})
}

func TestAConstantIsNoPartOfTheKeyOfAGroup(t *testing.T) {
	const query = "INSERT INTO counts SELECT shop, COUNT(*) FROM orders GROUP BY shop"
	keys := func(script string) (lines []string) {
		for line := range strings.Lines(lowered(t, script)) {
			if strings.Contains(line, " key: ") {
				lines = append(lines, line)
			}
		}
		return lines
	}
	if got, want := keys(query+", UPPER('x')"), keys(query); want == nil || !slices.Equal(got, want) {
		t.Errorf("got the keys %q, want %q", got, want)
	}
}

func TestTheDatabaseLearnsTheDigitsOfADecimal(t *testing.T) {
	got := lowered(t, "CREATE TABLE d (id BIGINT PRIMARY KEY NOT ENFORCED, total DECIMAL(12,3)) WITH "+
		"('connector' = 'jdbc', 'url' = 'jdbc:postgresql://127.0.0.1:1/d', 'table-name' = 'd');"+
		"INSERT INTO d SELECT id, total FROM orders")
	if !strings.Contains(got, "total: decimal(12,3)") {
		t.Error(got)
	}
}

func TestIgnoredParseErrorsOfAKeyWarnUnlessTheTableHasAPolicy(t *testing.T) {
	for policy, warns := range map[string]bool{"": true, ", 'weir.on_error' = 'drop'": false} {
		got := lowered(t, "CREATE TABLE t (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT) WITH ('connector' = 'upsert-kafka', "+
			"'topic' = 't', 'key.format' = 'json', 'value.format' = 'json', 'key.json.ignore-parse-errors' = 'true'"+policy+
			"); INSERT INTO counts SELECT * FROM t")
		if strings.Contains(got, "a null key would merge") != warns || !strings.Contains(got, "sinks:") {
			t.Errorf("with %q: %s", policy, got)
		}
	}
}
