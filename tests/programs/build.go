package programs

import (
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/internal/filelock"
)

// BuildWeir builds the weir command and returns its path. See Build.
func BuildWeir(t testing.TB) string {
	t.Helper()
	return Build(t, "cmd/weir")
}

// builds maps the path of a binary to a function that builds it at the first call.
var builds sync.Map

// Build builds a main package of this checkout, such as "cmd/weir", and returns the path of the
// binary. The binary is alone in its directory. All tests share both, so none may change them.
//
// The directory is below bin/test, and outlasts the run. The go command links nothing if the binary
// there is up to date, so only the first test after an edit pays for it. That test also replaces the
// binary for any run that is still going on in the same checkout.
func Build(t testing.TB, pkg string, tags ...string) string {
	t.Helper()
	pkg = path.Clean(pkg)
	variant := strings.Join(append(strings.Split(pkg, "/"), tags...), "-")
	binary := filepath.Join(testrun.File("bin/test"), variant, path.Base(pkg))

	build, _ := builds.LoadOrStore(binary, sync.OnceValue(func() error { return link(binary, pkg, tags) }))
	if err := build.(func() error)(); err != nil {
		t.Fatalf("building %s: %v", pkg, err)
	}
	return binary
}

// link brings a binary up to date. The tests of each package are a process of their own, so a file
// lock makes the others wait for the first.
func link(binary, pkg string, tags []string) error {
	lock, err := filelock.Wait(filepath.Dir(binary) + ".lock")
	if err != nil {
		return err
	}
	defer lock.Close()

	// With the commit in it, the binary would be out of date after each commit.
	cmd := exec.Command("go", "-C", testrun.File("."), "build", "-buildvcs=false", "-ldflags=-s",
		"-tags="+strings.Join(tags, ","), "-o", binary, "./"+pkg)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// BuildWeirFrom builds the weir command of the source code in a directory, for this test alone.
func BuildWeirFrom(t testing.TB, source string) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "weir")
	Output(t, exec.Command("go", "-C", source, "build", "-ldflags=-s", "-o", binary, "./cmd/weir"))
	return binary
}

// SourceOf extracts a commit of the git history, and returns its directory.
func SourceOf(t testing.TB, commit string) string {
	t.Helper()
	archive, source := filepath.Join(t.TempDir(), "source.tar"), t.TempDir()
	Output(t, exec.Command("git", "-C", testrun.File("."), "archive", "--output", archive, commit))
	Output(t, exec.Command("tar", "-C", source, "-xf", archive))
	return source
}
