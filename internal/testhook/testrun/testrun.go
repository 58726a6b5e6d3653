// Package testrun reads from the environment how a test is to run.
package testrun

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// Number returns the value of an environment variable such as SEED or ROUNDS. The last argument is
// the default for a variable that is not set. A value that is not a number fails the test.
func Number(t testing.TB, name string, otherwise uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s=%s: %v", name, text, err)
	}
	return n
}

// Seeds returns how many seeds a random test runs. The variable WEIR_SEEDS decides if it is set.
// Without it, the result is the parameter all, or a tenth of that with go test -short.
func Seeds(t testing.TB, all uint64) uint64 {
	t.Helper()
	count := all
	if testing.Short() {
		count = (all + 9) / 10
	}
	return Number(t, "WEIR_SEEDS", count)
}

// Slow skips the test with go test -short, which "make test" runs. It is for tests that take more
// than a second of CPU time. The release check runs them with "make test-all".
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("this test is slow; make test-all runs it")
	}
}

// Long reports whether the variable LONG asks for every variant of a test. Without it, a slow test
// runs each fault once and leaves out the combinations.
func Long() bool { return os.Getenv("LONG") != "" }

// OnlyLong skips the test unless Long is true. coveredBy names the check that always runs.
func OnlyLong(t testing.TB, coveredBy string) {
	t.Helper()
	if !Long() {
		t.Skipf("needs LONG=1; without it, see %s", coveredBy)
	}
}

// Require skips the test if the machine lacks what it needs, as err tells. With the variable CI set
// the test fails instead, because a skip would go unnoticed there.
func Require(t testing.TB, what string, err error) {
	t.Helper()
	switch {
	case err == nil:
	case os.Getenv("CI") != "":
		t.Fatalf("this test needs %s: %v", what, err)
	default:
		t.Skipf("this test needs %s: %v", what, err)
	}
}

// File returns the path of a file of the module, given relative to its root. It searches upward from
// the package's directory, because a binary built with -trimpath does not know its source files.
func File(name string) string {
	for dir := packageDir; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, name)
		}
	}
	return name // the caller reports the missing file
}

// packageDir is the working directory at the start, before a test can change it.
var packageDir, _ = os.Getwd() //nolint:gochecknoglobals // a constant of the process
