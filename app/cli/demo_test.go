package cli

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/programs"
)

// asCommand makes the test's own binary be weir: demo and dev start themselves again.
const asCommand = "WEIR_TEST_AS_COMMAND"

func TestMain(m *testing.M) {
	if os.Getenv(asCommand) != "" {
		os.Exit(Run(context.Background(), Program{}, os.Args[1:], os.Stdout, os.Stderr))
	}
	flag.Parse()
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"))
}

// TestDemoProvesExactlyOnce is weir demo, shortened: the whole of Weir, killed several times.
func TestDemoProvesExactlyOnce(t *testing.T) {
	t.Setenv(asCommand, "1")
	status, out, errOut := weir(t, "demo", "--duration", "6s", "--kill-every", "1200ms", "--rate", "3000")
	if status != exitFine || !strings.Contains(out, "exactly once: ") || !strings.Contains(out, " 0 lost, 0 duplicated") ||
		!strings.Contains(out, " windows, 0 lost, 0 duplicated, 0 wrong") ||
		!strings.HasPrefix(out, "watch the job at http://127.0.0.1:") ||
		strings.Contains(out, "\n0 times the process") {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
}

// committed is a line of a demo whose job works.
var committed = regexp.MustCompile(`views in, [1-9][0-9,]* effects`)

// TestDemoThatIsInterruptedLeavesNothing sends what a terminal sends at ^C and at its end, and what
// a service manager sends, to the whole process group: neither the directory nor the process that
// the demo started is there afterwards.
func TestDemoThatIsInterruptedLeavesNothing(t *testing.T) {
	for _, sent := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(sent.String(), func(t *testing.T) {
			if signal.Ignored(sent) {
				t.Skip("these tests run under nohup, and so does the demo")
			}
			t.Parallel()
			dir := t.TempDir()
			log := filepath.Join(t.TempDir(), "log")
			i, err := instance.New(log, []string{asCommand + "=1", "TMPDIR=" + dir}, os.Args[0], "demo")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := errors.Join(i.Kill(), i.Close()); err != nil {
					t.Error(err)
				}
			})
			if err := i.Start(); err != nil {
				t.Fatal(err)
			}
			await(t, "a commit of the demo's job", func() bool {
				return committed.Match(i.LastLines()) && strings.Contains(processes(t), dir)
			})
			if err := syscall.Kill(-i.Pid(), sent); err != nil {
				t.Fatal(err)
			}
			var exit *exec.ExitError
			if ended := i.Ended(<-i.Exited()); !errors.As(ended, &exit) || exit.ExitCode() != exitFailed ||
				!bytes.HasSuffix(i.LastLines(), []byte(" wrong\nweir: interrupted")) {
				t.Error(ended)
			}
			left, err := os.ReadDir(dir)
			if err != nil || len(left) > 0 {
				t.Errorf("left behind: %v, error %v", left, err)
			}
			if all := processes(t); strings.Contains(all, dir) {
				t.Errorf("a process is left:\n%s", all)
			}
		})
	}
}

// processes returns the command lines of all processes, one per line. On Linux it reads /proc,
// because a minimal system has no ps.
func processes(t *testing.T) string {
	t.Helper()
	if runtime.GOOS != "linux" {
		return programs.Output(t, exec.CommandContext(t.Context(), "ps", "-axwwo", "args="))
	}
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, file := range files {
		args, err := os.ReadFile(file)
		if err != nil {
			continue // the process has ended, or it belongs to another user
		}
		lines = append(lines, strings.ReplaceAll(string(args), "\x00", " "))
	}
	return strings.Join(lines, "\n")
}

// await waits until something is so.
func await(t *testing.T, what string, so func() bool) {
	t.Helper()
	for deadline := time.Now().Add(kafkatest.Patience); !so(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("no sign of %s within %v", what, kafkatest.Patience)
		}
	}
}

func TestDemoRefusesNonsense(t *testing.T) {
	for _, args := range [][]string{{"--rate", "0"}, {"--duration", "-1s"}, {"--kill-every", "0"}, {"extra"}} {
		if status, _, errOut := weir(t, append([]string{"demo"}, args...)...); status != exitUsage {
			t.Errorf("%v: status %d, %s", args, status, errOut)
		}
	}
}

var rewrite = flag.Bool("rewrite-examples", false, "write what the examples give now to their expected.txt")

// TestExamples runs each example on the inputs next to it. Topics of several partitions and sources
// may come in any order, so lines are compared sorted.
func TestExamples(t *testing.T) {
	t.Setenv(asCommand, "1")
	files, err := filepath.Glob("../../examples/*/pipeline.yaml")
	if err != nil || len(files) < 3 {
		t.Fatalf("%d examples, error %v", len(files), err)
	}
	for _, file := range files {
		dir := filepath.Dir(file)
		t.Run(filepath.Base(dir), func(t *testing.T) {
			status, out, errOut := weir(t, append([]string{"dev", "--file", file}, inputsIn(t, dir)...)...)
			if status != exitFine {
				t.Fatalf("status %d, %s", status, errOut)
			}
			expected := filepath.Join(dir, "expected.txt")
			if *rewrite {
				if err := os.WriteFile(expected, []byte(out), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(expected)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(sortedLines(out), sortedLines(string(want))) {
				t.Errorf("got\n%s\nwant\n%s", out, want)
			}
		})
	}
}

// inputsIn gives each file in dir that is named after a source to it.
func inputsIn(t *testing.T, dir string) (args []string) {
	t.Helper()
	for _, pattern := range []string{"*.jsonl", "*.tsv"} {
		files, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			args = append(args, "--input", strings.TrimSuffix(filepath.Base(f), filepath.Ext(f))+"="+f)
		}
	}
	return args
}

func sortedLines(text string) []string {
	return slices.Sorted(strings.Lines(text))
}

func TestDevForPrograms(t *testing.T) {
	t.Setenv(asCommand, "1")
	status, out, errOut := weir(t, "dev", "../../examples/orders/pipeline.yaml", "--output", "json",
		"--input", "orders=../../examples/orders/orders.jsonl")
	if status != exitFine || !strings.Contains(out, `{"topic":"customer-totals","key":"bob","value":"{\"orders\":1`) {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
}

// TestDevStaysOnThisMachine, wherever the pipeline leads, and reads its inputs from their beginnings.
func TestDevStaysOnThisMachine(t *testing.T) {
	t.Setenv(asCommand, "1")
	t.Setenv("WEIR__CLUSTER__ID", "weir-7")
	example, err := os.ReadFile("../../examples/orders/pipeline.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(example), "    topic: orders\n", "    topic: orders\n    start: latest\n", 1) + `
parallelism: 1
kafka: {tls: {enable: true}, sasl: {mechanism: PLAIN, username: u, password_file: /nowhere}}
cluster: {peers: ["127.0.0.1:1"], listen: "127.0.0.1:1", dir: /nowhere}
`
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	status, out, errOut := weir(t, "dev", file, "--input", "orders=../../examples/orders/orders.jsonl")
	if status != exitFine || !strings.Contains(out, "customer-totals") {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
}

func TestDevOfNoRecordsEndsWell(t *testing.T) {
	t.Setenv(asCommand, "1")
	empty := filepath.Join(t.TempDir(), "orders.jsonl")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	status, out, errOut := weir(t, "dev", "../../examples/orders/pipeline.yaml", "--input", "orders="+empty)
	if status != exitFine || out != "" {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
}

// TestDevOfAFailedJob says once what the job said, and ends as it did.
func TestDevOfAFailedJob(t *testing.T) {
	t.Setenv(asCommand, "1")
	bad := filepath.Join(t.TempDir(), "orders.jsonl")
	if err := os.WriteFile(bad, []byte("no json\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	status, _, errOut := weir(t, "dev", "../../examples/page-views/pipeline.yaml", "--input", "views="+bad)
	if status != exitDecide || strings.Count(errOut, "\n") != 1 || !strings.Contains(errOut, "offset 0") {
		t.Errorf("status %d\n%s", status, errOut)
	}
}

func TestDevNamesWhatIsWrong(t *testing.T) {
	t.Setenv(asCommand, "1")
	example := "../../examples/orders/pipeline.yaml"
	cases := []struct {
		args   []string
		status int
		want   string
	}{
		{nil, exitUsage, "which pipeline"},
		{[]string{example}, exitUsage, "--input orders=FILE"},
		{[]string{example, "--input", "parcels=x"}, exitUsage, "one of orders"},
		{[]string{example, "--input", "orders"}, exitUsage, "SOURCE=PATH"},
		{[]string{example, "--input", "orders=nowhere.jsonl"}, exitUsage, "nowhere.jsonl"},
		{
			[]string{
				example, "--input", "orders=../../examples/orders/orders.jsonl",
				"--input", "orders=../../examples/orders/pipeline.yaml",
			}, exitUsage, "into one file",
		},
		{
			[]string{example, "--partitions", "0", "--input", "orders=../../examples/orders/orders.jsonl"},
			exitUsage, "at least 1",
		},
		{
			[]string{example, "--within", "1ns", "--input", "orders=../../examples/orders/orders.jsonl"}, exitFailed,
			"within 1ns, --within allows more\n",
		},
	}
	for _, c := range cases {
		if status, _, errOut := weir(t, append([]string{"dev"}, c.args...)...); status != c.status ||
			!strings.Contains(errOut, c.want) {
			t.Errorf("%v: status %d, %s", c.args, status, errOut)
		}
	}
}
