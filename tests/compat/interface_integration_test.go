//go:build integration

package compat

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testrun"
)

func TestReleasedInterfaceIsKept(t *testing.T) {
	t.Parallel()
	released, current := trees(t)
	want := observe(t, released)
	t.Logf("the released version has %d names", len(want))
	reject(t, want.missingFrom(observe(t, current)))

	t.Run("the probe sees every documented metric", func(t *testing.T) {
		rows := regexp.MustCompile("(?m)^\\| `(weir_\\w+)` \\| (\\w+) ").FindAllStringSubmatch(readFile(t, released.dir, "docs/metrics.md"), -1)
		if len(rows) == 0 {
			t.Fatal("the released reference lists no metric")
		}
		for _, row := range rows {
			if !want["metric "+row[1]+" "+row[2]] {
				t.Errorf("%s is not observed", row[1])
			}
		}
	})
	t.Run("removals are found", func(t *testing.T) { testRemovals(t, released, want) })
}

// removals are edits of the released source, each with a finding that it must cause.
var removals = []struct{ file, old, edited, finding string }{
	{"admin/client.go", "func FetchCluster(", "func GetCluster(", "admin.FetchCluster: removed"},
	{"cmd/sidecar/cluster.go", "admin.FetchCluster(", "admin.GetCluster(", ""},
	{"cmd/sidecar/run.go", `cmd.Flags().Bool("take-over",`, `(&cobra.Command{}).Flags().Bool("take-over",`, "flag weir run --take-over: removed"},
	{"cmd/sidecar/status.go", `"watch", "w"`, `"watch", ""`, "shorthand weir status -w for --watch: removed"},
	{"cmd/sidecar/cluster.go", ", newClusterRecover())", ")", "command weir cluster recover: removed"},
	{"config/config.go", `key:"client_id"`, `key:"client"`, "setting kafka.client_id: removed"},
	{"config/config.go", `enum:"text|json"`, `enum:"text"`, "value .log.format = json: removed"},
	{"config/pipeline.go", `{"every_update", "on_checkpoint"}`, `{"on_checkpoint"}`, "value .operators.*.emit = every_update: removed"},
	{"admin/server.go", `"GET /healthz"`, `"GET /livez"`, "route GET /healthz returns 200: removed"},
	{"admin/status.go", `json:"last_retry,`, `json:"retry,`, "field GET /api/v1/job .last_retry: removed"},
	{"admin/series.go", `"weir_memory_limit_bytes"`, `"weir_limit_bytes"`, "metric weir_memory_limit_bytes gauge: removed"},
	{"admin/series.go", `[]string{"cause"}`, `[]string{"why"}`, "label weir_restarts_total cause=kafka: removed"},
}

// testRemovals checks the checks. It edits the released source, whose layout never changes.
func testRemovals(t *testing.T, released *tree, want surface) {
	testrun.OnlyLong(t, "TestAPICheckFollowsAliases and the test of the probe")
	broken, dir := &tree{dir: released.dir, replaced: map[string]string{}}, t.TempDir()
	for _, r := range removals {
		original, edited := filepath.Join(released.dir, r.file), filepath.Join(dir, r.file)
		source := original
		if broken.replaced[original] != "" {
			source = edited
		}
		text := readFile(t, source)
		if !strings.Contains(text, r.old) {
			t.Fatalf("%s does not contain %s", r.file, r.old)
		}
		writeFile(t, edited, strings.Replace(text, r.old, r.edited, 1))
		broken.replaced[original] = edited
	}
	must(t, broken.build("broken"))
	findings := slices.Concat(apiChanges(t, released, broken), want.missingFrom(observe(t, broken)))
	for _, r := range removals {
		if r.finding != "" && !slices.Contains(findings, r.finding) {
			t.Errorf("%q is not among the findings:\n%s", r.finding, strings.Join(findings, "\n"))
		}
	}
}

func TestReleasedPipelinesStayValid(t *testing.T) {
	t.Parallel()
	released, current := trees(t)
	examples, err := filepath.Glob(filepath.Join(released.dir, "examples/*/pipeline.yaml"))
	if err != nil || len(examples) == 0 {
		t.Fatalf("no released examples: %v", err)
	}
	for _, file := range append(examples, "testdata/every_key.yaml", filepath.Join(released.dir, "cmd/sidecar/starter.yaml")) {
		released.run(t, "validate", file)
		current.run(t, "validate", file)
	}
}

// TestReleasedJSONTagsAreKept covers the fields that commands print only in rare cases, such as a
// damaged checkpoint. It is weaker than compareCommandOutput: it finds a name anywhere in the binary.
func TestReleasedJSONTagsAreKept(t *testing.T) {
	t.Parallel()
	released, current := trees(t)
	tag := regexp.MustCompile(`json:"(\w+)[,"]`)
	want, got := surface{}, surface{}
	files, err := filepath.Glob(filepath.Join(released.dir, "cmd/sidecar/*.go"))
	must(t, err)
	for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		for _, m := range tag.FindAllStringSubmatch(readFile(t, file), -1) {
			want.add("JSON tag %s", m[1])
		}
	}
	for _, m := range tag.FindAllStringSubmatch(readFile(t, current.weir), -1) {
		got.add("JSON tag %s", m[1])
	}
	if len(want) == 0 {
		t.Fatal("the released commands have no JSON tags")
	}
	reject(t, want.missingFrom(got))
}
