package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTestCommand(t *testing.T) {
	dir := filepath.Dir(starterFile(t))
	file, junit := filepath.Join(dir, "pipeline_test.yaml"), filepath.Join(dir, "junit.xml")
	check := func(wantStatus int, want string, args ...string) {
		t.Helper()
		status, out, errOut := weir(t, append([]string{"test", dir}, args...)...)
		if status != wantStatus || !strings.Contains(out+errOut, want) {
			t.Errorf("weir test %q: status %d, want %d and %q\n%s%s", args, status, wantStatus, want, out, errOut)
		}
	}
	change := func(from, to string) {
		t.Helper()
		text, _ := os.ReadFile(file)
		if err := os.WriteFile(file, []byte(strings.Replace(string(text), from, to, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	check(exitFine, "2 of 2 tests passed", "--crash", file)
	check(exitFine, "ok   "+file+": sends invalid JSON", "-v")
	check(exitUsage, "matches the name of no test", "--run=nothing")
	check(exitUsage, "--run: ", "--run=(")
	check(exitUsage, "has no file named *_test.yaml", t.TempDir())

	change("views: 2", "views: 3")
	check(exitFine, "1 of 1 test passed", "--run=JSON", "--update")
	check(exitFailed, file+":13: counts: expected 1 record", "--junit", junit)
	if text, err := os.ReadFile(junit); !strings.Contains(string(text), `<testsuites tests="2" failures="1" errors="0">`) {
		t.Errorf("JUnit report: %s, error %v", text, err)
	}
	check(exitFine, "updated "+file, "--update")
	check(exitFine, "2 of 2 tests passed")

	change("counts:", "count:")
	check(exitUsage, "did you mean counts?")
}

func TestInitKeepsExistingTests(t *testing.T) {
	dir := t.TempDir()
	tests := filepath.Join(dir, "job_test.yaml")
	if err := os.WriteFile(tests, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	status, _, errOut := weir(t, "init", filepath.Join(dir, "job.yml"))
	if text, _ := os.ReadFile(tests); status != exitFine || string(text) != "mine" ||
		!strings.Contains(errOut, "no tests were written") {
		t.Errorf("status %d, file %q, %s", status, text, errOut)
	}
}
