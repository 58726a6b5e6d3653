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

	"github.com/weirstream/weir/internal/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/nexmark"
)

// weir starts one process per job. Its CPU time includes the start.
type weir struct{ binary, broker string }

func newWeir(t *testing.T, broker string) weir {
	w := weir{filepath.Join(t.TempDir(), "weir"), broker}
	if dir := os.Getenv("BENCH_PERF"); dir != "" {
		w.binary = filepath.Join(dir, "weir") // perf report needs the symbols
	}
	run(t, "env", "CGO_ENABLED=0", "go", "build", "-trimpath", "-o", w.binary, testrun.File("cmd/weir"))
	return w
}

func (w weir) start(t *testing.T, q nexmark.Query, name string) job {
	dir := t.TempDir()
	text, err := os.ReadFile(testrun.File("examples/nexmark/" + q.Name + ".yaml"))
	must(t, err)
	file := filepath.Join(dir, "pipeline.yaml")
	pipeline := strings.NewReplacer(nexmark.ResultsTopic, name, "job: nexmark-"+q.Name, "job: "+name).Replace(string(text))
	must(t, os.WriteFile(file, fmt.Appendf([]byte(pipeline), "kafka: {brokers: [%q]}\nparallelism: 1\nhttp: {listen: \"off\"}\nlog: {level: error}\n", w.broker), 0o600))
	t.Setenv("WEIR_DATA", dir)
	t.Setenv("WEIR__CHECKPOINT__INTERVAL", interval.String())
	cmd := exec.CommandContext(t.Context(), "taskset", "-c", proc.SystemCore, w.binary, "run", file)
	cmd.Stderr = os.Stderr
	must(t, cmd.Start())
	pid := cmd.Process.Pid
	profile(t, q, pid)
	return job{
		pid: pid, inputs: q.Inputs,
		used: func() float64 { seconds, _ := proc.Used(pid); return seconds },
		stop: func() int64 {
			must(t, cmd.Process.Signal(os.Interrupt))
			must(t, cmd.Wait())
			return w.lastCheckpoint(t, file)
		},
	}
}

func (w weir) lastCheckpoint(t *testing.T, file string) int64 {
	var last struct {
		Bytes int64 `json:"bytes"`
	}
	must(t, json.Unmarshal(run(t, w.binary, "checkpoint", "inspect", file, "--output", "json"), &last))
	return last.Bytes
}

// profile has perf sample the process until it ends.
func profile(t *testing.T, q nexmark.Query, pid int) {
	if dir := os.Getenv("BENCH_PERF"); dir != "" {
		cmd := exec.Command("perf", "record", "-q", "-F", "999", "-g", "-o", filepath.Join(dir, q.Name+".data"), "-p", strconv.Itoa(pid))
		must(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() })
	}
}
