//go:build bench

package features

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/driver"
	"github.com/weirstream/weir/tests/duckdbtest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/programs"
)

// minRecords gives each small input at least one unit.
const minRecords = 1000

// rig is what all rows share. It starts a server or writes an input when a row first needs it.
type rig struct {
	// owner is the test whose end removes the shared servers and files.
	owner   *testing.T
	records int
	binary  *driver.Binary
	kafka   *kafkatest.Cluster
	broker  string
	// made has the results of once. names counts the calls of uniqueName.
	made  map[string]any
	names int
}

func newRig(t *testing.T) *rig {
	r := &rig{owner: t, records: int(testrun.Number(t, "RECORDS", 100_000)), made: map[string]any{}}
	if r.records < minRecords {
		t.Fatalf("RECORDS: use %d or more", minRecords)
	}
	r.binary, r.kafka = driver.Build(t, system()), kafkatest.Start(t)
	r.broker = r.kafka.Brokers()[0]
	return r
}

// once returns the result of the first call with a key.
func once[T any](r *rig, key string, build func() T) T {
	value, found := r.made[key].(T)
	if !found {
		value = build()
		r.made[key] = value
	}
	return value
}

// perSize is once for each size of the input.
func perSize[T any](x trial, key string, build func() T) T {
	return once(x.rig, fmt.Sprint(key, " ", x.n), build)
}

// uniqueName returns a name for a job or a table.
func (r *rig) uniqueName() string {
	r.names++
	return fmt.Sprintf("f%d_%d", os.Getpid(), r.names)
}

// trial is one row at one size.
type trial struct {
	*rig
	t *testing.T
	// n is the number of units.
	n int
	// keep makes new files and topics last until the end of the benchmark, and not of the row.
	keep bool
}

func (x trial) withSize(n int) trial {
	x.n = n
	return x
}

// keeping returns a trial whose files and topics later rows may use.
func (x trial) keeping() trial {
	x.keep = true
	return x
}

// scope returns the test whose end removes new files and processes.
func (x trial) scope() *testing.T {
	if x.keep {
		return x.owner
	}
	return x.t
}

func (x trial) writeFile(name, text string) string {
	file := filepath.Join(x.scope().TempDir(), name)
	must(x.t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func (x trial) newTopic(settings ...string) string {
	topic := x.kafka.CreateTopic("features", 1, settings...)
	if !x.keep { // the others end with the broker
		x.t.Cleanup(func() { x.kafka.DeleteTopic(topic) })
	}
	return topic
}

// serve returns the URL of a server that ends with the row.
func (x trial) serve(handler http.Handler) string {
	server := httptest.NewServer(handler)
	x.t.Cleanup(server.Close)
	return server.URL
}

// wantCount fails the row unless got is the expected number of some things.
func (x trial) wantCount(things string, got, want int) {
	x.t.Helper()
	if got != want {
		x.t.Fatalf("size %d: got %d %s, want %d", x.n, got, things, want)
	}
}

// wantRows fails the row unless the result of a COUNT(*) is the size of the input.
func (x trial) wantRows(result []string) {
	x.t.Helper()
	count, err := strconv.Atoi(result[0])
	must(x.t, err)
	x.wantCount("rows", count, x.n)
}

func (x trial) wantRecords(topic string, want int) {
	x.t.Helper()
	x.wantCount("records", len(x.kafka.ReadCommitted(topic)), want)
}

// command is a run of a program to its end.
type command struct {
	args, env []string
	// otherStatus is an exit status that counts as success, besides 0.
	otherStatus int
}

// execute returns the CPU seconds of a command, and its standard output.
func (x trial) execute(c command) (float64, []byte) {
	x.t.Helper()
	// A pipe would make the command wait for this process.
	out, err := os.Create(filepath.Join(x.t.TempDir(), "out"))
	must(x.t, err)
	defer out.Close()

	var log bytes.Buffer
	cmd := exec.CommandContext(x.t.Context(), c.args[0], c.args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = slices.Concat(os.Environ(), x.commonEnv(), c.env), out, &log
	failure := cmd.Run()
	printed, err := os.ReadFile(out.Name())
	must(x.t, err)
	if failure != nil && cmd.ProcessState.ExitCode() != c.otherStatus {
		x.t.Fatalf("%.200q: %v\n%.2000s\n%.4000s", c.args, failure, printed, &log)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), printed
}

// commonEnv returns the variables of each measured process.
func (r *rig) commonEnv() []string {
	return []string{
		"GOMAXPROCS=1", "GOGC=", "WEIR_SQL_HISTORY=", "WEIR__LOG__LEVEL=error",
		"WEIR__KAFKA__BROKERS=" + r.broker, "WEIR__HTTP__LISTEN=off",
	}
}

// weir returns a command of the measured binary.
func (r *rig) weir(args ...string) command {
	return command{args: append([]string{r.binary.Path()}, args...)}
}

// seconds is execute for a command whose exit status is check enough.
func (x trial) seconds(c command) float64 {
	x.t.Helper()
	seconds, _ := x.execute(c)
	return seconds
}

// printing is execute for a command that must print a number of lines.
func (x trial) printing(lines int, c command) float64 {
	x.t.Helper()
	seconds, printed := x.execute(c)
	x.wantCount("lines", bytes.Count(printed, []byte("\n")), lines)
	return seconds
}

// python returns the CPU seconds that baseline.py reports.
func (x trial) python(interpreter string, env []string, args ...string) float64 {
	_, printed := x.execute(command{args: append([]string{interpreter, "baseline.py"}, args...), env: env})
	seconds, err := strconv.ParseFloat(strings.TrimSpace(string(printed)), 64)
	must(x.t, err)
	return seconds
}

func (x trial) duckDB(sql string) float64 {
	return x.python("python3", []string{duckdbtest.PythonPath(x.t)}, "duckdb", sql)
}

// kafkaClient runs a baseline with Confluent's client for Python, which must fill a topic.
func (x trial) kafkaClient(baseline string, args ...string) float64 {
	find := exec.CommandContext(x.t.Context(), testrun.File("tests/real/registry/registry.sh"), "python")
	printed := strings.Split(strings.TrimSpace(programs.Output(x.t, find)), "\n")
	out := x.newTopic()
	seconds := x.python(printed[len(printed)-1], nil, append([]string{baseline, x.broker, out}, args...)...)
	x.wantRecords(out, x.n)
	return seconds
}
