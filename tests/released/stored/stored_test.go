package stored

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/released/internal/fixture"
)

// The name of a fixture begins with one of these prefixes if its job needs a database.
const postgresPrefix, mysqlPrefix = "postgres-", "mysql-"

func needsOnlyGo(name string) bool {
	return !strings.HasPrefix(name, postgresPrefix) && !strings.HasPrefix(name, mysqlPrefix)
}

func releases(t *testing.T) []fixture.Release {
	all, err := fixture.Releases()
	must(t, err)
	return all
}

// forEach runs the subtest COMMIT/NAME for each fixture whose name is selected.
func forEach(t *testing.T, selects func(name string) bool, test func(*testing.T, *fixture.Fixture)) {
	for _, r := range releases(t) {
		for _, name := range r.Fixtures {
			if selects(name) {
				t.Run(r.Commit+"/"+name, func(t *testing.T) { test(t, fixture.Read(t, r.Path(name))) })
			}
		}
	}
}

func TestStoredJobsContinue(t *testing.T) {
	forEach(t, needsOnlyGo, func(t *testing.T, f *fixture.Fixture) { must(t, continueJob(t, f, nil)) })
}

// TestEachReleaseHasItsFixtures requires that a release has all fixtures of its predecessor.
func TestEachReleaseHasItsFixtures(t *testing.T) {
	const known = 9 // the releases up to 34b37b9
	all := releases(t)
	if len(all) < known {
		t.Errorf("testdata has %d releases, want at least %d", len(all), known)
	}

	var previous []string
	for i, r := range all {
		if r.Number != i+1 {
			t.Errorf("release %s has the number %d, want %d", r.Commit, r.Number, i+1)
		}
		for _, name := range previous {
			if !slices.Contains(r.Fixtures, name) {
				t.Errorf("release %s lacks the fixture %s", r.Commit, name)
			}
		}
		previous = r.Fixtures

		files, err := filepath.Glob(r.Path("*"))
		must(t, err)
		if len(files) != len(r.Fixtures) || len(files) == 0 {
			t.Errorf("release %s lists %q, and has the files %q", r.Commit, r.Fixtures, files)
		}
	}
}

// TestAReplayFailsWithoutItsFiles removes a part of what be179e9 has stored.
func TestAReplayFailsWithoutItsFiles(t *testing.T) {
	for name, dir := range map[string]string{"journal": "store", "views": "store/sums/views"} {
		t.Run(name, func(t *testing.T) {
			f := fixture.Read(t, fixture.Release{Commit: "be179e9"}.Path(name))
			if f.Remove(dir) == 0 {
				t.Fatalf("the fixture has no files in %s", dir)
			}

			err := continueJob(t, f, nil)
			if err == nil {
				t.Fatalf("the replay passes without %s", dir)
			}
			t.Log(err)
		})
	}
}
