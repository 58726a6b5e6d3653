//go:build bench

package driver

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

// Weir starts new processes for each job. Its CPU time includes the start.
type Weir struct {
	// Source is the directory from which the binary was built. It is the working tree for a given binary.
	Source string

	rig *Rig
	// name is that of the system, without slashes.
	name, binary string
	// profiles is the directory for CPU profiles, or empty.
	profiles string
}

// KindOf returns the name of a system without its commit or path, as in weir-sql@23b9540.
func KindOf(name string) string {
	kind, _, _ := strings.Cut(name, "@")
	return kind
}

// Profiling reports whether the runs of Weir write CPU profiles.
func Profiling() bool { return os.Getenv("BENCH_PERF") != "" }

func newWeir(t *testing.T, r *Rig, name string) *Weir {
	w := &Weir{
		Source: testrun.File("."), rig: r, name: strings.ReplaceAll(name, "/", "_"),
		binary: filepath.Join(t.TempDir(), "weir"),
	}
	if Profiling() {
		dir, err := filepath.Abs(os.Getenv("BENCH_PERF"))
		must(t, err)
		w.profiles = dir
		w.binary = filepath.Join(dir, w.name, "weir") // perf report needs the symbols
	}

	_, version, _ := strings.Cut(name, "@")
	if filepath.IsAbs(version) {
		run(t, "install", "-D", version, w.binary)
		return w
	}
	if version != "" {
		w.Source = programs.SourceOf(t, version)
	}
	run(t, "env", "CGO_ENABLED=0", "go", "-C", w.Source, "build", "-trimpath", "-ldflags=-w", "-o", w.binary, "./cmd/weir")
	return w
}

// configure writes the job's file, and sets the variables that all its instances share.
func (w *Weir) configure(t *testing.T, p Program, name string) (file string) {
	dir := t.TempDir()
	file, text := filepath.Join(dir, "job.yaml"), p.Pipeline
	if len(p.Statements) > 0 {
		file, text = filepath.Join(dir, "job.sql"), strings.Join(p.Statements, ";\n")+";\n"
	}
	must(t, os.WriteFile(file, []byte(text), 0o600))

	t.Setenv("GOGC", "") // a value for the Go tools must not tune Weir
	t.Setenv("WEIR__JOB", name)
	t.Setenv("WEIR__KAFKA__BROKERS", w.rig.Broker())
	t.Setenv("WEIR__PARALLELISM", fmt.Sprint(w.rig.setup.parallelism))
	t.Setenv("WEIR__CHECKPOINT__INTERVAL", w.rig.setup.Interval.String())
	t.Setenv("WEIR__HTTP__LISTEN", "off")
	t.Setenv("WEIR__LOG__LEVEL", "error")
	if limit := w.rig.setup.memoryMiB; limit > 0 {
		t.Setenv("WEIR__MEMORY__LIMIT", fmt.Sprint(limit, "MiB"))
	}
	return file
}

// WeirKafka is the kind of Weir that has its checkpoints in a topic.
const WeirKafka = "weir-kafka"

// configureStore sets the checkpoint store of a job, and returns its meter.
func (w *Weir) configureStore(t *testing.T, name string) meter {
	if KindOf(w.name) == WeirKafka {
		topic := name + "-weir-checkpoints"
		t.Setenv("WEIR__CHECKPOINT__STORE", "kafka://"+topic)
		return w.rig.topicMeter(t, topic)
	}
	dir := filepath.Join(t.TempDir(), "checkpoints")
	t.Setenv("WEIR__CHECKPOINT__STORE", "file://"+dir)
	return directoryMeter(dir)
}

// configureInstance sets the variables of the instance that listens on peers[i].
func configureInstance(t *testing.T, peers []string, i int) {
	t.Setenv("WEIR__STATE__DIR", t.TempDir())
	if len(peers) == 1 {
		return
	}

	t.Setenv("WEIR__CLUSTER__ID", fmt.Sprint("weir-", i))
	t.Setenv("WEIR__CLUSTER__PEERS", strings.Join(peers, ","))
	t.Setenv("WEIR__CLUSTER__LISTEN", peers[i])
	t.Setenv("WEIR__CLUSTER__ADVERTISE", peers[i])
	t.Setenv("WEIR__CLUSTER__DIR", t.TempDir())
}

func (w *Weir) start(t *testing.T, p Program, name string) job {
	file := w.configure(t, p, name)
	peers := make([]string, w.rig.setup.instances)
	for i := range peers {
		peers[i] = ports.Free(t)
	}

	j := job{inputs: p.Inputs, written: w.configureStore(t, name)}
	var waits []func() error
	for i := range peers {
		configureInstance(t, peers, i)
		pid, wait := w.launch(t, fmt.Sprintf("%s-%s-%d.data", w.name, name, i), w.binary, "run", file)
		j.pids = append(j.pids, pid)
		waits = append(waits, wait)
	}

	j.used = func() float64 {
		return j.sum(func(pid int) float64 {
			seconds, _ := proc.Used(pid)
			return seconds
		})
	}
	j.stop = func() int64 {
		for _, pid := range j.pids {
			w.checkMemory(t, pid)
			must(t, syscall.Kill(pid, syscall.SIGINT))
		}
		for _, wait := range waits {
			must(t, wait())
		}
		return w.lastCheckpoint(t, file)
	}
	return j
}

func (w *Weir) checkMemory(t *testing.T, pid int) {
	limit := w.rig.setup.memoryMiB
	if peak := proc.PeakMB(pid) * 1e6 / (1 << 20); limit > 0 && peak > float64(limit) {
		t.Errorf("the peak memory is %.0f MiB, and memory.limit is %d MiB", peak, limit)
	}
}

func (w *Weir) lastCheckpoint(t *testing.T, file string) int64 {
	var manifests []struct {
		Bytes int64 `json:"bytes"`
	}
	must(t, json.Unmarshal(run(t, w.binary, "checkpoint", "inspect", file, "--output", "json"), &manifests))
	return manifests[0].Bytes
}

// launch starts a command on the cores of the system under test. With BENCH_PERF, perf is its
// parent and writes the file profile.
func (w *Weir) launch(t *testing.T, profile string, command ...string) (pid int, wait func() error) {
	command = append([]string{"taskset", "-c", w.rig.setup.systemCores()}, command...)
	dir := w.profiles
	if dir != "" {
		command = append([]string{"perf", "record", "-q", "-F", "999", "-g", "-o", filepath.Join(dir, profile), "--"},
			command...)
	}
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	must(t, cmd.Start())
	if dir == "" {
		return cmd.Process.Pid, cmd.Wait
	}
	for ; ; time.Sleep(10 * time.Millisecond) {
		// It fails until there is one.
		children, _ := exec.Command("pgrep", "-x", "-P", strconv.Itoa(cmd.Process.Pid), "weir").Output()
		if pid, err := strconv.Atoi(strings.TrimSpace(string(children))); err == nil {
			return pid, cmd.Wait
		}
		if _, running := proc.Used(cmd.Process.Pid); !running {
			t.Fatal("perf has ended without starting Weir")
		}
	}
}
