package osprocess

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path"
	"strings"
	"syscall"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// The Go runtime and automemlimit read fixed paths. So the tests run in a mount namespace of their
// own, replace /proc and /sys with the files of a layout, and ask a new process what it reads.

const (
	// namespaceVariable is set in the test process that has its own mount namespace.
	namespaceVariable = "CGROUP_TEST_NAMESPACE"
	// reportVariable is set in the process that reads a layout. It names the file for the reading.
	reportVariable = "CGROUP_TEST_REPORT"
	// machineCores is the number of cores of the machine in each layout. Its memory is 64 GiB.
	machineCores = 16
)

// reading is what an instance with default settings makes of a layout.
type reading struct {
	Limit, Cache int64
	Subtasks     int
}

// TestReportsItsLimits is the process that reads a layout.
func TestReportsItsLimits(t *testing.T) {
	file := os.Getenv(reportVariable)
	if file == "" {
		t.Skip("the tests of cgroups run this in a child process")
	}
	c := defaults(t)
	limit := MemoryLimit(c, slog.Default())
	text, err := json.Marshal(reading{int64(limit), int64(StateCache(c, limit)), new(config.Config).Subtasks()})
	must(t, err)
	must(t, os.WriteFile(file, text, 0o600))
}

func TestMemoryLimitsOfCgroups(t *testing.T) {
	forEachLayout(t, func(t *testing.T, l layout, reader *exec.Cmd) {
		must(t, reader.Run())
		got, limit := reportOf(t), l.memory/10*9
		cache := l.cache
		if cache == 0 {
			cache = defaults(t).CacheWithin(limit) / config.Size(cmp.Or(l.divisor, 1))
		}
		if got.Limit != int64(limit) || got.Cache != int64(cache) {
			t.Errorf("the limit is %s and the cache %s, want %s and %s",
				config.Size(got.Limit), config.Size(got.Cache), limit, cache)
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func defaults(t *testing.T) *config.Config {
	c, err := config.Parse("p.yaml", []byte(pipeline), nil)
	must(t, err)
	return c
}

func reportOf(t *testing.T) (r reading) {
	text, err := os.ReadFile("/sys/report")
	must(t, err)
	must(t, json.Unmarshal(text, &r))
	return r
}

// forEachLayout calls check with a process that is ready to start in each layout.
func forEachLayout(t *testing.T, check func(t *testing.T, l layout, reader *exec.Cmd)) {
	self, err := os.Executable()
	must(t, err)
	if os.Getenv(namespaceVariable) == "" {
		runInNamespace(t, self)
		return
	}

	for _, l := range layouts {
		t.Run(l.name, func(t *testing.T) {
			l.install(t)
			reader := exec.CommandContext(t.Context(), self, "-test.run=^TestReportsItsLimits$")
			reader.Stderr = os.Stderr
			reader.Env = []string{reportVariable + "=/sys/report", "GORACE=atexit_sleep_ms=0"}
			if strings.HasPrefix(l.name, "Kubernetes") {
				reader.Env = append(reader.Env, "KUBERNETES_SERVICE_HOST=127.0.0.1")
			}
			check(t, l, reader)
		})
	}
}

// runInNamespace runs the current test again, as the root of a new user and mount namespace.
func runInNamespace(t *testing.T, self string) {
	testrun.Slow(t)
	unshare := func(command ...string) *exec.Cmd {
		return exec.CommandContext(t.Context(), "unshare", append([]string{"--map-root-user", "--mount"}, command...)...)
	}
	testrun.Require(t, "user and mount namespaces", unshare("mount", "-t", "tmpfs", "tmpfs", "/sys").Run())
	test := unshare(self, "-test.v", "-test.run=^"+t.Name()+"$")
	test.Env = append(os.Environ(), namespaceVariable+"=1")
	out, err := test.CombinedOutput()
	if passed := strings.Count(string(out), "--- PASS: "+t.Name()+"/"); err != nil || passed != len(layouts) {
		t.Errorf("%d of %d layouts passed (%v):\n%s", passed, len(layouts), err, out)
	}
}

// install hides /proc and /sys behind the files of l until the test ends.
func (l layout) install(t *testing.T) {
	for _, dir := range []string{"/proc", "/sys"} {
		must(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, ""))
		t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	}
	write := func(file, content string) {
		must(t, os.MkdirAll(path.Dir(file), 0o700))
		must(t, os.WriteFile(file, fmt.Appendln(nil, content), 0o600))
	}
	write("/proc/meminfo", "MemTotal:       67108864 kB\nMemAvailable:   62914560 kB")
	write("/proc/self/cgroup", l.cgroups)
	write("/proc/self/mountinfo", "21 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw"+l.mounts)
	for _, files := range l.files {
		for file, content := range files {
			write(path.Join("/sys/fs/cgroup", file), content)
		}
	}
}
