package interfaces

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	modulePath = "github.com/weirstream/weir"
	// promisesPage has a table of the Go packages that are meant for users.
	promisesPage = "docs/reference/versions.md"
)

// added returns the names of the module in dir that none of the files with a recorded API has. Each
// is an import path, a space and a name.
func (a apicheck) added(t *testing.T, dir string, files ...string) []string {
	return lines(string(output(t, string(a), append([]string{"added", dir}, files...)...)))
}

// userPackages returns the import paths in the table of promisesPage.
func userPackages(t *testing.T) (paths []string) {
	row := regexp.MustCompile("(?m)^\\| `(" + regexp.QuoteMeta(modulePath) + "[\\w/]*)` \\|")
	for _, m := range row.FindAllStringSubmatch(readFile(t, root, promisesPage), -1) {
		paths = append(paths, m[1])
	}
	if len(paths) == 0 {
		t.Fatalf("%s lists no packages", promisesPage)
	}
	return paths
}

// Every later release must keep an exported name, even if only Weir's own commands use it.
func TestOnlyPackagesForUsersGainNames(t *testing.T) {
	var files []string
	for _, r := range releases(t) {
		files = append(files, r.path(apiFile))
	}
	watchFiles(t, root)
	forUsers, accepted := userPackages(t), lines(readFile(t, testdata, "accepted.txt"))

	for _, added := range buildAPICheck(t).added(t, root, files...) {
		path, name, _ := strings.Cut(added, " ")
		dir := strings.TrimPrefix(path, modulePath+"/")
		finding := dir + "." + name + ": added"
		if !slices.Contains(forUsers, path) && !strings.HasPrefix(dir, "tests/") && !slices.Contains(accepted, finding) {
			t.Errorf("package %s is not meant for users, so declare its new name in an internal package:\n%s", dir, finding)
		}
	}
}

func TestAPICheckFindsNewNames(t *testing.T) {
	const additions = `
func Create() {}
func create() {}
func (*Store) Sync() {}
func (*Table[V]) Drop() {}
type Cache struct{ Size int }
var Default Limits
`
	check := buildAPICheck(t)
	before := recordSmallModule(t, check)
	grown := smallModule(t, map[string]string{
		"store/store.go":              "package store" + storeTypes + storeFunctions + additions,
		"store/internal/core/core.go": "package core\nfunc Hidden() {}",
		"queue/queue.go":              "package queue\nconst Size = 1",
	})
	want := []string{
		"example.com/m/queue Size", "example.com/m/store Cache", "example.com/m/store Create",
		"example.com/m/store Default", "example.com/m/store Store.Sync", "example.com/m/store Table.Drop",
	}
	if got := check.added(t, grown, before); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	later := filepath.Join(t.TempDir(), apiFile)
	writeFile(t, later, check.record(t, grown))
	if got := check.added(t, grown, later, before); len(got) > 0 {
		t.Errorf("%q count as new, although one release has them", got)
	}
}
