//go:build deploy && linux

package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/version"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

func testDeb(t *testing.T, built string) {
	deb, root, control := only(t, built, "*.deb"), publicDir(t), t.TempDir()
	run(t, "dpkg-deb", "--extract", deb, root)
	run(t, "dpkg-deb", "--control", deb, control)
	for _, dir := range []string{"etc/weir", "var/lib/weir"} {
		if info, err := os.Stat(filepath.Join(root, dir)); err != nil || info.Mode() != os.ModeDir|0o750 {
			t.Errorf("/%s is not a directory with mode 750: %v", dir, err)
		}
	}
	for _, script := range []string{"postinst", "prerm", "postrm"} {
		run(t, "sh", "-n", filepath.Join(control, script))
	}
	// In Debian, only a tilde makes a candidate sort before its release.
	want := strings.Replace(version.Number, "-", "~", 1)
	if got := run(t, "dpkg-deb", "--field", deb, "Version"); got != want+"\n" {
		t.Errorf("the deb has the version %q, expected %s", got, want)
	}
	runDemo(t, filepath.Join(root, "usr/bin/weir"))
	t.Run("unit", func(t *testing.T) {
		testUnit(t, string(read(t, filepath.Join(root, "lib/systemd/system/weir@.service"))), root)
	})
}

// testUnit checks the unit against systemd, and against the binary below root.
func testUnit(t *testing.T, unit, root string) {
	setting := func(name string) string {
		m := regexp.MustCompile(`(?m)^` + name + `=(.*)$`).FindStringSubmatch(unit)
		if m == nil {
			t.Fatalf("the unit lacks %s", name)
		}
		return m[1]
	}
	// The job's file is missing, which a restart cannot fix.
	start := strings.Fields(strings.NewReplacer("%i", "absent", "$WEIR_FLAGS", "", " /", " "+root+"/").
		Replace(" " + setting("ExecStart")))
	cmd := exec.CommandContext(t.Context(), start[0], start[1:]...)
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), "absent.yaml") {
		t.Errorf("%s: %v, expected status 2:\n%s", cmd, cmd.ProcessState, out)
	}
	if final, success := setting("RestartPreventExitStatus"), setting("SuccessExitStatus"); final != "2 3" ||
		success != "4" {
		t.Errorf("the unit does not restart after %q, and takes %q for success", final, success)
	}
	defaults := run(t, start[0], "config", testrun.File("examples/page-views/pipeline.yaml"))
	shutdown, err := time.ParseDuration(regexp.MustCompile(`shutdown_timeout\W+(\w+)|$`).FindStringSubmatch(defaults)[1])
	must(t, err)
	if stop, err := time.ParseDuration(setting("TimeoutStopSec") + "s"); err != nil || stop <= shutdown {
		t.Errorf("TimeoutStopSec is %v, expected more than shutdown_timeout, %v: %v", stop, shutdown, err)
	}

	_, err = exec.LookPath("systemd-analyze")
	testrun.Require(t, "systemd-analyze", err)
	file := filepath.Join(t.TempDir(), "weir@job.service")
	must(t, os.WriteFile(file, []byte(strings.Replace(unit, "ExecStart=", "ExecStart="+root, 1)), 0o644))
	// An unknown key is only a warning, which names the unit.
	if out := run(t, "systemd-analyze", "verify", "--man=no", file); strings.Contains(out, "weir@") {
		t.Errorf("systemd-analyze verify:\n%s", out)
	}
	run(t, "systemd-analyze", "security", "--offline=true", "--threshold=20", file)
}
