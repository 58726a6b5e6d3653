package imports

import (
	"go/ast"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// search matches the start of a comparison with a string, or of a search for one.
const search = `([!=]= |case |(strings|bytes)\.(Has|Cut|Trim|Contains|Index|LastIndex|Equal)\w*\(.*|MustCompile\(\s*)`

const compiler = "topology/internal/compile/"

// originTests are the ways to tell that a pipeline came from SQL, with the files that may use each.
var originTests = []struct {
	pattern *regexp.Regexp
	fix     string
	allowed []string
}{
	{regexp.MustCompile(search + "[\"`]\\^?(sql\\\\?\\(|top\\\\?\\[)"), "ask the expression's tree", nil},
	{
		regexp.MustCompile(search + `"-(by-key|upsert|keyed|latest|proctime|where|having|group|select|join|rank)\b`),
		"ask the node's Op or a trait", nil,
	},
	{
		regexp.MustCompile(`SQLRules [!=<>]=? \w+ *[{&|)\n]|switch .*SQLRules|\.Places\)? [!=>]=? (nil|0)`),
		"add a key to the section compiler", []string{compiler + "blueprint/sql_rules.go"},
	},
	{
		regexp.MustCompile(`\.SQL\(|expression\.(SQLText|TypedSQL|SQLNames|CallsSQL)\(`),
		"derive the fact for both languages",
		[]string{
			// These read the syntax of each language.
			"topology/expression/", "config/pipeline.go", "topology/internal/verbs/match/formula.go", compiler + "keycover/",
			compiler + "steps/", compiler + "released/", compiler + "provenance/",
			compiler + "migrate/rules/stored_values_fit_the_schema.go",
			// A list of SQL is checked by the function that reads it, and an error names a call in its own language.
			"topology/internal/runtime/accumulate/limit.go",
			// A pipeline file can put a filter before a join itself, which a WHERE cannot.
			compiler + "shortcut/",
			// PostgreSQL treats null as sql("...") does, in any pipeline. In the other language, nil != 1 is true.
			"topology/internal/verbs/lookup/condition.go",
		},
	},
}

func TestTheCoreDoesNotRecognizeSQL(t *testing.T) {
	for _, fault := range originFaults(t, os.DirFS("../../..")) {
		t.Error(fault)
	}
}

func TestWaysToRecognizeSQLAreFound(t *testing.T) {
	for _, condition := range []string{
		`strings.Contains(n.Value, "sql(")`, `p.Source() == "top[0]"`, `strings.HasSuffix(o.Name, "-upsert")`,
		`now.SQLRules > 0`, `len(g.Places) > 0`, `steps.SQL(key) == nil`,
	} {
		file := &fstest.MapFile{Data: []byte("package p\nfunc f() { if " + condition + " {} }")}
		if got := originFaults(t, fstest.MapFS{"task/a.go": file, "sql/a.go": file}); len(got) != 1 {
			t.Errorf("%s: got %q, want one fault", condition, got)
		}
	}
}

func originFaults(t *testing.T, tree fs.FS) (faults []string) {
	hints := []string{"SQL", `sql(`, `sql\(`, `top[`, `top\[`, `"-`, ".Places"} // these are faster than the patterns
	err := walkSources(tree, func(name string, _ *ast.File) {
		if within(name, "sql") || within(name, "tests") {
			return
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			t.Fatal(err)
		}

		covers := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		for line := range strings.Lines(string(text)) {
			if !slices.ContainsFunc(hints, func(hint string) bool { return strings.Contains(line, hint) }) {
				continue
			}
			for _, test := range originTests {
				if test.pattern.MatchString(line) && !slices.ContainsFunc(test.allowed, covers) {
					faults = append(faults, name+" has "+strings.TrimSpace(line)+"; "+test.fix)
				}
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return faults
}
