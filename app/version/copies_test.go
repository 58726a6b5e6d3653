package version

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

var update = flag.Bool("update", false, "write Number into the files that have a copy of it")

// copies lists the files that other tools read without building Weir. The group of each pattern
// matches the copy.
var copies = []struct{ file, pattern, want string }{
	{"deploy/helm/weir/Chart.yaml", `(?m)^version: (.*)`, Number},
	{"deploy/helm/weir/Chart.yaml", `(?m)^appVersion: "(.*)"`, Number},
	{"deploy/compose/Dockerfile", `(?m)^ARG VERSION=(.+)`, Number},
	{"package.json", `(?m)^  "version": "(.*)"`, Number},
	// PEP 440 spells a release candidate 1.2.3rc1.
	{"sdk/python/pyproject.toml", `(?m)^version = "(.*)"`, strings.Replace(Number, "-rc.", "rc", 1)},
	{"README.md", `(?m)^This is version \*\*(.*?)\*\*`, Number},
}

// Debian, npm, Helm, Go and pip all sort these two forms alike: a candidate comes before its release.
func TestNumberIsAReleaseOrACandidate(t *testing.T) {
	if !regexp.MustCompile(`^\d+\.\d+\.\d+(-rc\.[1-9]\d*)?$`).MatchString(Number) {
		t.Errorf("Number is %q, expected a form such as 1.2.3 or 1.2.3-rc.1", Number)
	}
}

func TestCopiesAgree(t *testing.T) {
	for _, c := range copies {
		text := read(t, c.file)
		at := regexp.MustCompile(c.pattern).FindStringSubmatchIndex(text)
		if at == nil {
			t.Errorf("%s has no line that matches %s", c.file, c.pattern)
			continue
		}

		before, got, after := text[:at[2]], text[at[2]:at[3]], text[at[3]:]
		if *update {
			if err := os.WriteFile(testrun.File(c.file), []byte(before+c.want+after), 0o600); err != nil {
				t.Fatal(err)
			}
		} else if got != c.want {
			t.Errorf("%s has the version %s instead of %s; run make t P=./app/version ARGS=-update",
				c.file, got, c.want)
		}
	}
}

func TestTheMakefileReadsTheNumber(t *testing.T) {
	read(t, "Makefile") // so that go test does not reuse a result after an edit of that file
	cmd := exec.CommandContext(t.Context(), "make", "--dry-run", "-C", testrun.File("."), "dist", "VERSION=")
	out, err := cmd.CombinedOutput()
	if want := "PACKAGE_VERSION='" + Number + "'"; err != nil || !strings.Contains(string(out), want) {
		t.Errorf("%s: %v, expected %s in:\n%s", cmd, err, want, out)
	}
}

func TestTheChangelogNumbersEachRelease(t *testing.T) {
	changelog := read(t, "CHANGELOG.md")
	newest := regexp.MustCompile(`(?m)^## (\d\S*)`).FindStringSubmatch(changelog)
	if newest == nil || newest[1] != Number {
		t.Errorf("the first release in CHANGELOG.md is %q; give %s a section above it", newest, Number)
	}

	stored, err := os.ReadDir(testrun.File("tests/released/stored/testdata"))
	if err != nil || len(stored) == 0 {
		t.Fatalf("found no stored releases: %v", err)
	}
	for _, release := range stored {
		if !regexp.MustCompile(`(?m)^## \d\S* \(commit ` + release.Name() + `\)$`).MatchString(changelog) {
			t.Errorf(`CHANGELOG.md lacks a heading "## NUMBER (commit %s)"`, release.Name())
		}
	}
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(testrun.File(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
