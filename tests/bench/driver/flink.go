//go:build bench

package driver

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
)

// These are the names of Flink with each of its state backends.
const (
	FlinkHeap    = "flink-heap"
	FlinkRocksDB = "flink-rocksdb"
)

// FlinkMiniBatch is FlinkHeap with mini-batches.
const FlinkMiniBatch = "flink-minibatch"

var flinks = []string{FlinkHeap, FlinkRocksDB, FlinkMiniBatch}

// Flink runs all its jobs in one JVM, which it starts for the first one. The JIT
// compiler runs on the broker's core, and its time is not counted. Neither is planning a query.
type Flink struct {
	// owner is the test with which the JVM ends.
	owner *testing.T
	rig   *Rig
	name  string
	// classPath has a pattern for the jars of each Maven module.
	classPath []string

	// pid is that of the JVM, and compilers has the IDs of its JIT compiler threads.
	pid       int
	compilers []string
	// commands and replies are the standard input and output of the Java program FlinkSql. Each
	// command and each reply is one line.
	commands io.Writer
	replies  *bufio.Scanner
}

// The heap starts small and shrinks between jobs, so that little of one job counts for the peak memory of the next.
var javaOptions = []string{
	"-XX:+UseSerialGC", "-Xms512m", "-Xmn256m", "-Xmx8g", "-XX:MinHeapFreeRatio=60", "-XX:MaxHeapFreeRatio=70",
	"-XX:-ShrinkHeapInSteps",
	"-XX:-UseDynamicNumberOfCompilerThreads", "-XX:ReservedCodeCacheSize=512m",
	"-Duser.timezone=UTC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
	"--add-opens=java.base/java.util=ALL-UNNAMED", "--add-opens=java.base/java.lang=ALL-UNNAMED",
}

// javaBuild is where Maven puts its output, relative to the root of the repository.
const javaBuild = "bin/java"

func newFlink(t *testing.T, r *Rig, name string) *Flink {
	f := &Flink{owner: t, rig: r, name: name}
	f.AddModule(t, "sql")
	return f
}

// AddModule builds a module of tests/bench/peers/java, and gives its jars to the next JVM.
func (f *Flink) AddModule(t *testing.T, module string) {
	run(t, "mvn", "-q", "-B", "-f", testrun.File("tests/bench/peers/java/pom.xml"), "-pl", module,
		"package", "-Dbuild="+testrun.File(javaBuild))
	f.classPath = append(f.classPath, filepath.Join(testrun.File(javaBuild), module, "lib/*"))
}

// Cold reports whether the next job starts a JVM. A job that fails ends its JVM.
func (f *Flink) Cold() bool {
	_, running := proc.Used(f.pid)
	return !running
}

// boot starts the JVM on the cores of the system, waits until it is ready, and moves its JIT
// compiler threads to the broker's core.
func (f *Flink) boot(t *testing.T) {
	args := slices.Concat([]string{"-c", f.rig.setup.systemCores(), "java"}, javaOptions,
		[]string{"-cp", strings.Join(f.classPath, ":"), "FlinkSql"})
	cmd := exec.CommandContext(f.owner.Context(), "taskset", args...)
	cmd.Stderr = os.Stderr
	commands, err := cmd.StdinPipe()
	must(t, err)
	replies, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	f.owner.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	f.pid, f.commands, f.replies = cmd.Process.Pid, commands, bufio.NewScanner(replies)

	f.await(t, "ready")
	// Linux cuts the name "C2 CompilerThread0" to 15 bytes.
	f.compilers = proc.Threads(f.pid, "CompilerThre")
	for _, thread := range f.compilers {
		run(t, "taskset", "-cp", proc.BrokerCore, thread)
	}
}

// start submits a job, and returns once it runs. The CPU time and the peak memory count from then
// on, which leaves out planning and all earlier jobs of the JVM.
func (f *Flink) start(t *testing.T, p Program, _ string) job {
	if f.Cold() {
		f.boot(t)
	}
	dir := t.TempDir()
	command, err := json.Marshal(map[string]any{"settings": f.settings(dir), "statements": p.Statements})
	must(t, err)
	f.ask(t, string(command), "running")
	must(t, proc.ResetPeak(f.pid))
	before := f.used()
	return job{
		pids: []int{f.pid}, inputs: p.Inputs, written: directoryMeter(filepath.Join(dir, "checkpoints")),
		used: func() float64 { return f.used() - before },
		stop: func() int64 {
			f.ask(t, "cancel", "ready")
			return sizeOf(filepath.Join(dir, "checkpoints"))
		},
	}
}

// used returns the CPU seconds of the JVM, without those of its JIT compiler.
func (f *Flink) used() float64 {
	seconds, _ := proc.Used(f.pid)
	return seconds - proc.UsedByThreads(f.pid, f.compilers)
}

func (f *Flink) ask(t *testing.T, command, reply string) {
	_, err := fmt.Fprintln(f.commands, command)
	must(t, err)
	f.await(t, reply)
}

// await skips the output of the JVM up to the line reply. It fails the test if Flink refuses the
// job or exits.
func (f *Flink) await(t *testing.T, reply string) {
	for f.replies.Scan() {
		switch f.replies.Text() {
		case reply:
			return
		case "refused":
			t.Fatal("Flink has refused the job, and has printed the reason")
		}
	}
	t.Fatalf("Flink has ended without the reply %q", reply)
}

// settings returns Flink's configuration for one job, whose checkpoints and temporary files go
// below dir. The last checkpoint is retained after the job is canceled, so that its size can be
// measured.
func (f *Flink) settings(dir string) map[string]string {
	interval := f.rig.setup.Interval.Milliseconds()
	s := map[string]string{
		"execution.checkpointing.interval": fmt.Sprint(interval, "ms"), "execution.checkpointing.mode": "EXACTLY_ONCE",
		"execution.checkpointing.dir": "file://" + dir + "/checkpoints", "execution.checkpointing.incremental": "true",
		"execution.checkpointing.externalized-checkpoint-retention": "RETAIN_ON_CANCELLATION",
		// Without a pause, full snapshots of a large heap would follow each other without end.
		"execution.checkpointing.min-pause": fmt.Sprint(interval/2, "ms"),

		"parallelism.default":   fmt.Sprint(f.rig.setup.parallelism * f.rig.setup.instances),
		"pipeline.object-reuse": "true", "restart-strategy.type": "none", "io.tmp.dirs": dir,
		// Flink otherwise refuses a query for which it cannot derive the key of the sink.
		"table.exec.sink.require-on-conflict": "false",
		"rest.bind-address":                   "127.0.0.1", "rest.address": "127.0.0.1", "rest.bind-port": "0",
		"state.backend.type": "hashmap", "taskmanager.memory.managed.size": "128m",

		"table.local-time-zone": "UTC",
	}
	if f.name == FlinkMiniBatch {
		s["table.exec.mini-batch.enabled"] = "true"
		s["table.exec.mini-batch.allow-latency"] = fmt.Sprint(interval, "ms")
		s["table.exec.mini-batch.size"] = "5000"
	}
	if f.name == FlinkRocksDB {
		s["state.backend.type"], s["state.backend.rocksdb.use-bloom-filter"], s["taskmanager.memory.managed.size"] =
			"rocksdb", "true", "512m"
	}
	return s
}

// sizeOf returns the bytes of the files below dir.
func sizeOf(dir string) (bytes int64) {
	visitFiles(dir, func(info fs.FileInfo) { bytes += info.Size() })
	return bytes
}
