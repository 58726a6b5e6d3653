//go:build integration

package extending

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/cli"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

const users = 40

// TestTheDocumentedVerb takes the verb of docs/yaml/extending.md through the life of a job.
func TestTheDocumentedVerb(t *testing.T) {
	broker, err := embedded.Start()
	must(t, err)
	t.Cleanup(broker.Close)
	for topic, partitions := range map[string]int32{"views": 2, "first-views": 2, "wider": 3} {
		must(t, broker.CreateTopic(topic, partitions, nil))
	}
	const page = "extending.md"
	j := &job{t: t, page: page, binary: build(t, printed(t, page, "go")), broker: broker, dir: t.TempDir()}
	file := j.pipeline("first")

	j.expect(0, "fine", "validate", file)
	j.expect(2, "operators.first_views.quota.limt: unknown key, did you mean limit?",
		"validate", j.pipeline("typo", "limit", "limt"))
	input := filepath.Join(j.dir, "views.jsonl")
	write(t, input, strings.Repeat(`{"user":"ann","page":"/a"}`+"\n", 3))
	if out := j.expect(0, "", "dev", file,
		"--input", "views="+input); strings.Count(out, `{"user":"ann","page":"/a"}`) != 2 {
		t.Errorf("weir dev does not pass two of three records:\n%s", out)
	}

	j.run(file, "first-views", []string{"/a"}, map[string]int{"/a": 1})
	j.run(file, "first-views", []string{"/a", "/a", "/b"}, map[string]int{"/a": 2, "/b": 1}) // from the checkpoint
	j.expect(0, `"key":"u7","value":{"counts":[{"per":"/a","passed":2},{"per":"/b","passed":1}]}`, "state", "get", file,
		"first_views", "u7")
	if out := j.expect(0, `"value":{"counts":[{"per":"/b","passed":1}]}`, "state",
		"dump", file); strings.Count(out, `"counts"`) != 2*users {
		t.Errorf("the dump does not have %d entries:\n%s", 2*users, out)
	}

	changed := j.pipeline("first", "per: page", "per: user")
	j.expect(3, `quota.per was "page" and is now "user"`, "plan", changed, "--against", "checkpoint")
	if out := j.expect(3, "--drop-state=first_views", "run", changed); strings.Contains(out, "--same-keys") {
		t.Errorf("the key is unchanged, but the refusal suggests --same-keys:\n%s", out)
	}
	j.withoutTheVerb(j.pipeline("first", "quota: {limit: 2, per: page}", `filter: "true"`))

	j.expect(0, "", "savepoint", "create", file, "before")
	j.expect(0, `{"per":"/b","passed":1}`, "state", "get", file, "first_views", "u7", "--savepoint", "before")
	wider := j.pipeline("second", "first-views", "wider", "limit: 2", "limit: 3")
	j.run(wider, "wider", []string{"/a", "/a", "/b", "/b", "/b"}, map[string]int{"/a": 1, "/b": 2},
		"--from-savepoint", "first/before")
	j.expect(0, `[{"per":"/a","passed":3},{"per":"/b","passed":3}]`, "state", "get", wider, "first_views", "u7")
	j.expect(0, "128 key groups", "plan", file)
	j.expect(0, "192 key groups", "plan", wider)
}

// printed returns the first code block of a language in the page.
func printed(t *testing.T, page, language string) string {
	text := read(t, "../../../docs/yaml/"+page)
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(text)
	if block == nil {
		t.Fatalf("the page has no %s block", language)
	}
	return block[1]
}

// build builds a program in a module of its own, which shares a workspace with Weir. A replace
// directive would give Weir a version, and all its packages would be compiled again.
func build(t *testing.T, program string) string {
	root, err := filepath.Abs("../../..")
	must(t, err)
	dir := t.TempDir()
	goVersion := regexp.MustCompile(`(?m)^go .*`).FindString(read(t, "../../../go.mod"))
	write(t, filepath.Join(dir, "go.mod"), "module example.com/quota\n\n"+goVersion+"\n")
	write(t, filepath.Join(dir, "go.work"), fmt.Sprintf("%s\n\nuse .\nuse %q\n", goVersion, root))
	write(t, filepath.Join(dir, "main.go"), program)
	cmd := exec.Command("go", "build")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK="+filepath.Join(dir, "go.work"))
	programs.Output(t, cmd)
	return filepath.Join(dir, "quota")
}

type job struct {
	t                 *testing.T
	page, binary, dir string
	broker            *embedded.Broker
}

// pipeline writes the printed pipeline as the job name, with settings and pairs of replacements.
func (j *job) pipeline(name string, replacements ...string) string {
	settings := fmt.Sprintf(`parallelism: 2
kafka: {brokers: [%[2]q]}
checkpoint: {interval: 100ms, store: "file://%[3]s/store"}
state: {dir: "%[3]s/state-%[1]s"}
http: {listen: %[4]q}
`, name, j.broker.Brokers()[0], j.dir, ports.Free(j.t))
	file := filepath.Join(j.t.TempDir(), "pipeline.yaml")
	text := regexp.MustCompile(`(?m)^job: .*`).ReplaceAllLiteralString(printed(j.t, j.page, "yaml"), "job: "+name)
	write(j.t, file, settings+strings.NewReplacer(replacements...).Replace(text))
	return file
}

// expect runs a command, checks its exit status and a part of its output, and returns the output.
func (j *job) expect(status int, part string, args ...string) string {
	j.t.Helper()
	ctx, cancel := context.WithTimeout(j.t.Context(), kafkatest.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, j.binary, args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(out), part) {
		j.t.Fatalf("weir %s: %v, want status %d and %q in:\n%s", strings.Join(args, " "), err, status, part, out)
	}
	return string(out)
}

// withoutTheVerb runs commands with the built-in verbs only.
func (j *job) withoutTheVerb(file string) {
	const want = "operator first_views has state of the verb quota, which this binary does not have"
	for _, args := range [][]string{{"run", file}, {"plan", file, "--against", "checkpoint"}, {"state", "dump", file}} {
		log, err := os.Create(filepath.Join(j.t.TempDir(), "log"))
		must(j.t, err)
		ctx, cancel := context.WithTimeout(j.t.Context(), kafkatest.Patience)
		status := cli.Run(ctx, cli.Program{}, args, log, log)
		cancel()
		must(j.t, log.Close())
		if out := read(j.t, log.Name()); status == 0 || !strings.Contains(out, want) {
			j.t.Errorf("weir %s without the verb: status %d, want %q in:\n%s", args[0], status, want, out)
		}
	}
}

// run lets each user view the pages, runs the job until it has committed them, and compares the
// number of results for each user and page with want.
func (j *job) run(file, topic string, pages []string, want map[string]int, flags ...string) {
	t := j.t
	t.Helper()
	var views []embedded.Record
	expected := map[view]int{}
	for u := range users {
		for _, page := range pages {
			v := view{fmt.Sprint("u", u), page}
			value, _ := json.Marshal(v)
			views, expected[v] = append(views, embedded.Record{Partition: int32(u % 2), Value: value}), want[page]
		}
	}
	must(t, j.broker.Produce(t.Context(), "views", views))
	process := programs.Start(t, "weir", nil, append([]string{j.binary, "run", file}, flags...)...)
	group := regexp.MustCompile(`job: (\w+)`).FindStringSubmatch(read(t, file))[1]
	j.awaitConsumed(process, group)
	must(t, process.Stop(kafkatest.Patience))
	results, err := j.broker.ReadCommitted(t.Context(), topic)
	must(t, err)
	got := map[view]int{}
	for _, r := range results {
		var v view
		must(t, json.Unmarshal(r.Value, &v))
		got[v]++
	}
	if !maps.Equal(got, expected) {
		t.Fatalf("topic %s has %v, want %v for each user", topic, got, want)
	}
}

func (j *job) awaitConsumed(process *instance.Instance, group string) {
	j.t.Helper()
	programs.Wait{Patience: kafkatest.Patience}.Until(j.t, "a commit of all input", func() error {
		programs.WantRunning(j.t, process)
		if !j.broker.Consumed(group, "views") {
			return errors.New("some is left")
		}
		return nil
	})
}

type view struct {
	User string `json:"user"`
	Page string `json:"page"`
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

func write(t *testing.T, file, text string) {
	t.Helper()
	must(t, os.WriteFile(file, []byte(text), 0o600))
}
