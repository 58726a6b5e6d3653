//go:build bench

package nexmark

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/nexmark"
)

// weir starts one process per job. Its CPU time includes the start.
type weir struct {
	rig *rig
	// source is the directory from which binary was built. The pipelines come from there too.
	source, binary string
	// profiles is the directory for CPU profiles, or empty.
	profiles string
	// sql is true if the pipelines are the views of queries.sql.
	sql bool
}

// sqlSystem names the working tree's Weir with the queries in SQL.
const sqlSystem = "weir-sql"

// kindOf returns the name of a system without its commit, as in weir-sql@23b9540.
func kindOf(name string) string {
	kind, _, _ := strings.Cut(name, "@")
	return kind
}

func newWeir(t *testing.T, r *rig, name string) weir {
	w := weir{rig: r, source: testrun.File("."), binary: filepath.Join(t.TempDir(), "weir")}
	w.sql = kindOf(name) == sqlSystem
	if _, commit, ok := strings.Cut(name, "@"); ok {
		archive := filepath.Join(t.TempDir(), "source.tar")
		run(t, "git", "-C", w.source, "archive", "--output", archive, commit)
		w.source = t.TempDir()
		run(t, "tar", "-C", w.source, "-xf", archive)
	} else if w.profiles = os.Getenv("BENCH_PERF"); w.profiles != "" {
		dir, err := filepath.Abs(w.profiles)
		must(t, err)
		w.binary = filepath.Join(dir, "weir") // perf report needs the symbols
	}
	run(t, "env", "CGO_ENABLED=0", "go", "-C", w.source, "build", "-trimpath", "-o", w.binary, "./cmd/weir")
	return w
}

// pipeline returns the pipeline file of q. name is its job and the topic of its results.
func (w weir) pipeline(t *testing.T, q nexmark.Query, name string) string {
	if w.sql {
		script := filepath.Join(w.source, "examples/nexmark/queries.sql")
		text := run(t, w.binary, "sql", "-f", script, "EXPLAIN SELECT * FROM "+q.Name)
		return strings.NewReplacer("topic: weir.result", "topic: "+name, "job: query", "job: "+name).Replace(string(text)) +
			"checkpoint: {store: \"file://${WEIR_DATA}/checkpoints\"}\nstate: {dir: \"${WEIR_DATA}/state\"}\n"
	}
	example := filepath.Join("examples/nexmark", q.Name+".yaml")
	text, err := os.ReadFile(filepath.Join(w.source, example))
	if os.IsNotExist(err) { // the query is newer than the commit
		text, err = os.ReadFile(testrun.File(example))
	}
	must(t, err)
	return strings.NewReplacer(nexmark.ResultsTopic, name, "job: nexmark-"+q.Name, "job: "+name).Replace(string(text))
}

func (w weir) start(t *testing.T, q nexmark.Query, name string) job {
	dir := t.TempDir()
	file := filepath.Join(dir, "pipeline.yaml")
	pipeline := w.pipeline(t, q, name) + fmt.Sprintf("kafka: {brokers: [%q]}\nparallelism: %d\nhttp: {listen: \"off\"}\nlog: {level: error}\n",
		w.rig.kafka.Brokers()[0], w.rig.setup.parallelism)
	must(t, os.WriteFile(file, []byte(pipeline), 0o600))
	t.Setenv("WEIR_DATA", dir)
	t.Setenv("WEIR__CHECKPOINT__INTERVAL", interval.String())
	limit := testrun.Number(t, "MEMORY_MIB", 0)
	if limit > 0 {
		t.Setenv("WEIR__MEMORY__LIMIT", fmt.Sprint(limit, "MiB"))
	}
	process, wait := w.launch(t, q, w.binary, "run", file)
	pid := process.Pid
	return job{
		pid: pid, inputs: q.Inputs,
		used: func() float64 { seconds, _ := proc.Used(pid); return seconds },
		stop: func() int64 {
			if peak := proc.PeakMB(pid) * 1e6 / (1 << 20); limit > 0 && peak > float64(limit) {
				t.Errorf("the peak memory is %.0f MiB, and memory.limit is %d MiB", peak, limit)
			}
			must(t, process.Signal(os.Interrupt))
			must(t, wait())
			return w.lastCheckpoint(t, file)
		},
	}
}

func (w weir) lastCheckpoint(t *testing.T, file string) int64 {
	var manifests []struct {
		Bytes int64 `json:"bytes"`
	}
	must(t, json.Unmarshal(run(t, w.binary, "checkpoint", "inspect", file, "--output", "json"), &manifests))
	return manifests[0].Bytes
}

// launch starts a command on the core of the system under test and returns its process. With
// BENCH_PERF, perf is its parent.
func (w weir) launch(t *testing.T, q nexmark.Query, command ...string) (process *os.Process, wait func() error) {
	command = append([]string{"taskset", "-c", proc.SystemCore}, command...)
	dir, profile := w.profiles, q.Name+".data"
	if w.sql {
		profile = "sql-" + profile
	}
	if dir != "" {
		command = append([]string{"perf", "record", "-q", "-F", "999", "-g", "-o", filepath.Join(dir, profile), "--"}, command...)
	}
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	must(t, cmd.Start())
	if dir == "" {
		return cmd.Process, cmd.Wait
	}
	for ; ; time.Sleep(10 * time.Millisecond) {
		children, _ := exec.Command("pgrep", "-x", "-P", strconv.Itoa(cmd.Process.Pid), "weir").Output() // it fails until there is one
		if pid, err := strconv.Atoi(strings.TrimSpace(string(children))); err == nil {
			process, err = os.FindProcess(pid)
			must(t, err)
			return process, cmd.Wait
		}
		if _, running := proc.Used(cmd.Process.Pid); !running {
			t.Fatal("perf has ended without starting Weir")
		}
	}
}
