package plans

import (
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/invoke"
)

var (
	root   = flag.String("root", "../../..", "the checkout that has the pipelines and the golden files")
	update = flag.Bool("update", false, "write the golden files; see doc.go")
)

func TestPlansArePinned(t *testing.T) {
	files, dir := pipelines(t), filepath.Join(*root, "tests/offline/plans/testdata")
	for name, file := range files {
		t.Run(name, func(t *testing.T) {
			got, golden := pinned(t, load(t, file)), filepath.Join(dir, name+".txt")
			if *update {
				must(t, os.WriteFile(golden, []byte(got), 0o644))
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatalf("%v; doc.go tells how to write the file", err)
			}
			compare(t, golden, got, string(want))
		})
	}
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		if files[strings.TrimSuffix(e.Name(), ".txt")] == "" {
			t.Errorf("testdata/%s belongs to no pipeline", e.Name())
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// compare reports the first line that differs.
func compare(t *testing.T, golden, got, want string) {
	const end = "(end of file)"
	wanted := strings.Split(want+end, "\n")
	for i, line := range strings.Split(got+end, "\n") {
		if line != wanted[i] {
			t.Fatalf("%s:%d differs; see doc.go\n got: %s\nwant: %s", golden, i+1, line, wanted[i])
		}
	}
}

// pipelines returns the pipeline files by the names of their golden files.
func pipelines(t *testing.T) map[string]string {
	files := map[string]string{"verbs": everyVerb(t)}
	examples, err := filepath.Glob(filepath.Join(*root, "examples/*/*.yaml"))
	must(t, err)
	projected, err := filepath.Glob(filepath.Join(*root, "tests/offline/plans/projected/*.yaml"))
	must(t, err)
	for _, file := range append(examples, projected...) {
		if !strings.HasSuffix(file, "_test.yaml") && !strings.HasSuffix(file, ".test.yaml") {
			files[filepath.Base(filepath.Dir(file))+"."+strings.TrimSuffix(filepath.Base(file), ".yaml")] = file
		}
	}
	return files
}

// everyVerb writes verbs.yaml with its placeholders replaced and a sink for each operator.
func everyVerb(t *testing.T) (file string) {
	template, err := os.ReadFile(filepath.Join(*root, "tests/released/compat/testdata/verbs.yaml"))
	must(t, err)
	text := strings.NewReplacer(
		"$JOB", "verbs", "$BROKERS", "127.0.0.1:9092", "$STORE", "/weir/checkpoints", "$DIR", "/weir",
		"$LISTEN", "127.0.0.1:0", "$SERVICE", "http://127.0.0.1:8080", "$DELIVERED", "delivered",
	).Replace(string(template))
	operators := text[strings.Index(text, "\noperators:"):strings.Index(text, "\nsinks:")]
	for _, name := range regexp.MustCompile(`(?m)^  ([a-z]\w*):`).FindAllStringSubmatch(operators, -1) {
		text += fmt.Sprintf("  to_%s: {from: %[1]s, topic: results}\n", name[1])
	}
	file = filepath.Join(t.TempDir(), "verbs.yaml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// load compiles a pipeline with its schemas.
func load(t *testing.T, file string) *config.Config {
	neverRun := func() invoke.Func { return nil }
	verbs, err := new(topology.Registry).WithFunctions(
		invoke.Function{Name: "ledger", New: neverRun}, invoke.Function{Name: "count", New: neverRun})
	must(t, err)
	c, err := config.Load(config.Options{File: file, Verbs: verbs})
	must(t, err)
	if c.Graph.UsesSchemas() {
		local, err := config.LoadLocalWith(file, verbs)
		must(t, err)
		schemas, err := trialschema.Start(t.Context(), local, trialschema.Options{})
		must(t, err)
		t.Cleanup(schemas.Close)
		c.Graph = local.Config.Graph
	}
	return c
}

// pinned returns the content of a golden file. The revision is a digest, so it comes last, after
// the lines that would explain a difference.
func pinned(t *testing.T, c *config.Config) string {
	inputs, outputs := c.Graph.Topics()
	partitions := topology.Partitions{}
	for _, topic := range slices.Concat(inputs, outputs) {
		partitions[topic] = 4
	}
	plan, err := topology.NewPlan(c.Graph, partitions, 2)
	must(t, err)
	basic, err := topology.NewBasicPlan(c.Graph, partitions, 2, 0)
	must(t, err)
	settings, err := sidecar.FromConfig(c, "test", slog.New(slog.DiscardHandler))
	must(t, err)
	revision, err := sidecar.Revision(settings)
	must(t, err)

	var out strings.Builder
	for _, part := range []struct {
		title string
		text  func(*topology.Plan) string
	}{
		{"description", func(p *topology.Plan) string { return p.Describe().Text() }},
		{"takes", takes},
		{"blueprint", blueprint},
		{"digest of the description as JSON", func(p *topology.Plan) string {
			text, err := json.Marshal(p.Describe())
			must(t, err)
			return fmt.Sprintf("%x\n", sha256.Sum256(text))
		}},
	} {
		text := part.text(plan)
		fmt.Fprintf(&out, "== %s\n%s\n", part.title, text)
		if other := part.text(basic); other != text {
			fmt.Fprintf(&out, "== %s, basic plan\n%s\n", part.title, other)
		}
	}
	return out.String() + "== revision\n" + revision + "\n"
}

func takes(p *topology.Plan) string {
	var out strings.Builder
	for _, s := range p.Steps {
		fmt.Fprintf(&out, "%s:%s\n", s.Name, s.Takes)
	}
	return out.String()
}

var blueprintBreaks = regexp.MustCompile(
	`\{"name":"[^"]*","(from|topic)"|"(operators|sinks|state|state_kind|steps)":|` +
		`"[^"]*":\{"kind":"\w+","(keys|options|columns)"`)

// blueprint returns the stored bytes, with a line break before each node and its state.
func blueprint(p *topology.Plan) string {
	return blueprintBreaks.ReplaceAllString(p.Blueprint().Text(), "\n$0") + "\n"
}
