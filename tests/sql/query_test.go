package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/tool/query"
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

func TestQueries(t *testing.T) {
	files := map[string]string{}
	datadriven.RunTest(t, "testdata/queries", func(t *testing.T, d *datadriven.TestData) string {
		if d.Cmd == "file" {
			files[d.CmdArgs[0].Key] = d.Input
			return ""
		}
		return ask(t, d.Input, files, query.Options{Final: d.Cmd == "final"})
	})
}
