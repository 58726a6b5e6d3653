//go:build integration

package compat

import (
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/history"
	"github.com/weirstream/weir/tests/released/internal/fixture"
	"github.com/weirstream/weir/topology"
)

// release is a commit whose stored data the working tree must continue.
type release struct {
	fixture.Release

	once sync.Once
	tree *tree
	err  error
}

// Each list of releases begins with the oldest. A new release is in all lists that have its
// predecessor.
var (
	releases = loadReleases()
	// first has no event time, no verb with state other than aggregate, and no revisions.
	first = releases[0]
	// second has no SQL, no state in form 2, and no sinks for PostgreSQL and files.
	second = releases[1]
	newest = releases[len(releases)-1]

	// laterReleases are the releases after first.
	laterReleases = releases[1:]
	sqlReleases   = releases[2:]
	// sinceFourth are the releases with checkpoint topics and retries.
	sinceFourth = releases[3:]
	// sinceFifth are the releases with a journal, repairs, and records that wait for a TTL.
	sinceFifth = releases[4:]
	// sinceSixth are the releases with views, unsettled checkpoints, and records with two times.
	sinceSixth = releases[5:]
	// sinceSeventh are the releases with MySQL, snapshots of views, provisional tombstones, and
	// lookups that hold records in their order of arrival.
	sinceSeventh = releases[6:]
	// sinceEighth are the releases with star joins and parked changes.
	sinceEighth = releases[7:]
	// sinceNinth are the releases whose lookups take the best row.
	sinceNinth = releases[8:]

	// outdated are the releases whose plans the working tree converts. An upgrade from one of them
	// is a new revision, and keeps a savepoint.
	outdated = slices.DeleteFunc(slices.Clone(releases), func(r *release) bool { return r.Plan == topology.PlanVersion })
)

// loadReleases returns the releases that have fixtures, and then the commit in RELEASE if that is
// new.
func loadReleases() (all []*release) {
	stored, err := fixture.Releases()
	if err != nil {
		panic(err)
	}

	added := os.Getenv("RELEASE")
	if added != "" && !slices.ContainsFunc(stored, func(r fixture.Release) bool { return r.Commit == added }) {
		last := stored[len(stored)-1]
		stored = append(stored, fixture.Release{Commit: added, Number: last.Number + 1, Plan: last.Plan})
	}
	for _, r := range stored {
		all = append(all, &release{Release: r})
	}
	return all
}

// selected returns the newest release of a list, or all of them with LONG=1.
func selected(list []*release) []*release {
	if testrun.Long() {
		return list
	}
	return list[len(list)-1:]
}

// forEach runs a parallel subtest for each selected release of a list.
func forEach(t *testing.T, list []*release, test func(*testing.T, *release)) {
	for _, r := range selected(list) {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// file is a file of testdata with the releases that can run it.
type file struct {
	name     string
	releases []*release
}

func (r *release) namesOf(files ...file) (names []string) {
	for _, f := range files {
		if slices.Contains(f.releases, r) {
			names = append(names, f.name)
		}
	}
	return names
}

// operators lists the files of testdata whose operators the release adds to verbs.yaml.
func (r *release) operators() []string {
	return r.namesOf(file{"verbs_third.yaml", sqlReleases}, file{"verbs_fourth.yaml", sinceFourth})
}

// scripts names the scripts of testdata/sql that the release runs, and that write only to topics.
func (r *release) scripts() []string {
	return r.namesOf(
		file{"defaults", sqlReleases}, file{"settings", sqlReleases}, file{"fourth", sinceFourth}, file{"fifth", sinceFifth},
		file{"seventh", sinceSeventh}, file{"eighth", sinceEighth}, file{"ninth", sinceNinth},
	)
}

func (r *release) hasSQL() bool { return slices.Contains(sqlReleases, r) }

func (r *release) isOutdated() bool { return slices.Contains(outdated, r) }

// midUpgrade returns a point that the current binary passes while it takes over the release's state.
// Only plans of version 0 have operators to migrate in every job of these tests.
func (r *release) midUpgrade() failpoint.Point {
	if r.Plan == 0 {
		return failpoint.OperatorMigrated
	}
	return failpoint.Restored
}

// version is the version that the release's binary reports in these tests.
func (r *release) version() string { return history.Version(r.Commit) }

// build returns the release with its binary, which it builds once.
func (r *release) build(t *testing.T) *tree {
	t.Helper()
	r.once.Do(func() {
		r.tree = &tree{dir: history.Source(r.Commit), plan: r.Plan}
		r.tree.weir, r.err = history.Build(r.Commit)
	})
	must(t, r.err)
	return r.tree
}

// trees returns the release and the working tree. It builds each of them once.
func (r *release) trees(t *testing.T) (released, current *tree) {
	t.Helper()
	current, err := currentTree()
	must(t, err)
	return r.build(t), current
}

// buildOnce gives t, a tree of the release, the binary of a package. Later runs reuse that binary.
func (r *release) buildOnce(t *tree, path string) error {
	var added []byte
	for _, file := range slices.Sorted(maps.Values(t.replaced)) {
		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		added = append(added, content...)
	}

	var err error
	t.weir, err = history.LinkOnce(r.Commit, added, func(binary string) error {
		return t.link(path, r.version(), binary)
	})
	return err
}

// TestEachReleaseBuilds also runs before the tests with jobs. With an empty cache, the builds would
// take the processors from jobs that have deadlines.
func TestEachReleaseBuilds(t *testing.T) {
	t.Parallel()
	for _, r := range slices.Concat(selected(releases), selected(outdated)) {
		t.Log("building", r.Commit)
		released, _ := r.trees(t)
		if got := string(released.run(t, "version")); !strings.Contains(got, r.version()) {
			t.Errorf("release %s reports %s", r.Commit, got)
		}
	}
}

func TestMissingHistoryIsExplained(t *testing.T) {
	repository := t.TempDir()
	_, err := output(repository, "git", "init")
	must(t, err)
	if err := history.Extract(repository, first.Commit, t.TempDir()); err == nil ||
		!strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("got %v, want advice to fetch the history", err)
	}
}
