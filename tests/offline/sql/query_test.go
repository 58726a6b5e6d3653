package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/sql/syntax"
)

// ask returns the warnings, the output and the error of weir sql. files has the lines of each table.
func ask(t *testing.T, script string, files map[string]string, o query.Options) string {
	var out strings.Builder
	o.Parts, o.Out, o.Files = []query.Part{{Name: "query", Text: syntax.Source(script)}}, &out, map[string]*query.Input{}
	if o.Warn == nil {
		o.Warn = func(text string) { fmt.Fprintln(&out, "warning:", text) }
	}
	for name, lines := range files {
		in, err := query.ReadFile(name+".jsonl", strings.NewReader(lines), quiet)
		must(t, err)
		o.Files[name] = in
	}
	if err := query.Run(t.Context(), o); err != nil {
		fmt.Fprintf(&out, "%T: %v\n", err, err)
	}
	return out.String()
}

func quiet(string) {}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestQueries(t *testing.T) { transcript(t, "testdata/queries") }

func TestRelations(t *testing.T) { transcript(t, "testdata/relations") }

func TestSubqueriesOverArrays(t *testing.T) { transcript(t, "testdata/array_queries") }

func TestVariants(t *testing.T) { transcript(t, "testdata/variants") }

func TestOnConflictAndSharedSessions(t *testing.T) { transcript(t, "testdata/conflicts_and_sessions") }

func transcript(t *testing.T, path string) {
	files := map[string]string{}
	datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
		if d.Cmd == "file" {
			files[d.CmdArgs[0].Key] = d.Input
			return ""
		}
		return ask(t, d.Input, files, query.Options{Final: d.Cmd == "final"})
	})
}

func TestExplainHidesSecrets(t *testing.T) {
	for _, option := range []string{
		"'weir.postgres.url' = 'host=localhost password=hunter2'", "'weir.password' = 'hunter2'",
		"'json.url' = 'http://localhost/?token=hunter2'",
	} {
		script := strings.Replace(totals, "'topic' = 'copies'", "'topic' = 'copies', "+option, 1)
		got := ask(t, script+"EXPLAIN INSERT INTO copies SELECT n FROM orders", nil, query.Options{})
		if strings.Contains(got, "hunter2") || !strings.Contains(got, "topic: copies") {
			t.Errorf("%s:\n%s", option, got)
		}
	}
}

func TestUnionsCannotMultiplyRecordsWithoutBound(t *testing.T) {
	script := totals + "CREATE VIEW v0 AS SELECT 1 x FROM orders;"
	for i := range 40 {
		script += fmt.Sprintf("CREATE VIEW v%d AS SELECT 1 x FROM v%d UNION ALL SELECT 1 x FROM v%[2]d;", i+1, i)
	}
	if got := ask(t, script+"EXPLAIN SELECT x FROM v40", nil, query.Options{}); !strings.Contains(got, "1000 branches") {
		t.Errorf("%.200s", got)
	}
}
