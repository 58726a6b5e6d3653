package interfaces

import (
	"path/filepath"
	"strings"
	"testing"
)

// The declarations of a small module, which the cases below move and edit.
const (
	storeTypes = `
type Store struct { Dir string; Limits Limits }
func (*Store) Get(Key) *Table[int] { return nil }
func (*Store) Close() {}
type Limits struct{ Bytes int }
type Key string
const NoKey Key = ""
const Third = 1.0 / 3
type Table[V any] struct{ Last V }
func (*Table[V]) Put(V) {}
type Backend interface{ Open() *Store }
func (*Store) Stats() stats { return stats{} }
type stats struct{ Reads int; cache map[Key]int }
func (stats) Sum() int { return 0 }
`
	storeAliases = `
import "example.com/m/store/internal/core"
type (
	Store = core.Engine
	Limits = core.Limits
	Key = core.Key
	Table[V any] = core.Table[V]
	Backend = core.Backend
)
const NoKey, Third = core.NoKey, core.Third
`
	storeFunctions = "func Open(Limits) *Store { return nil }\n"
	jobPackage     = "package job\nimport \"example.com/m/store\"\ntype Job struct{ Store *store.Store }\n"
)

func smallModule(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "go.mod"), "module example.com/m\n\ngo 1.27\n")
	writeFile(t, filepath.Join(dir, "job/job.go"), jobPackage)
	for name, content := range files {
		writeFile(t, filepath.Join(dir, name), content)
	}
	return dir
}

// recordSmallModule returns a file with the API of the module before any edit.
func recordSmallModule(t *testing.T, check apicheck) string {
	dir := smallModule(t, map[string]string{"store/store.go": "package store" + storeTypes + storeFunctions})
	file := filepath.Join(t.TempDir(), apiFile)
	writeFile(t, file, check.record(t, dir))
	return file
}

func TestAPICheckFollowsAliases(t *testing.T) {
	check := buildAPICheck(t)
	before := recordSmallModule(t, check)
	for _, c := range []struct{ name, old, edited, want string }{
		{"moved and renamed", "", "", ""},
		{"field added", "Dir string", "Dir, Name string", ""},
		{"method removed", "func (*Engine) Close() {}", "", "Close: removed"},
		{"field removed", "Dir string;", "", "store.Store.Dir: removed"},
		{"field type changed", "Bytes int", "Bytes string", "store.Limits.Bytes: changed from int to string"},
		{"method of a generic type removed", "func (*Table[V]) Put(V) {}", "", "Put: removed"},
		{"interface method added", "Open() *Engine", "Open() *Engine; Sync()", "Sync: added"},
		{"function removed", storeFunctions, "", "store.Open: removed"},
		{"alias removed", "Backend = core.Backend", "", "store.Backend: removed"},
		{"constant changed", "1.0 / 3", "1.0 / 4", "store.Third: value changed from 0.333333 to 0.25"},
		{"field of a private type removed", "Reads int;", "", "store.stats.Reads: removed"},
		{"method of a private type removed", "func (stats) Sum() int { return 0 }", "", "Sum: removed"},
		{"private field changed", "cache map[Key]int", "cache []Key", ""},
		{"private slice added", "Dir string", "Dir string; parts []int", "store.Store: old is comparable, new is not"},
	} {
		t.Run(c.name, func(t *testing.T) {
			edit := strings.NewReplacer(c.old, c.edited).Replace
			after := smallModule(t, map[string]string{
				"store/store.go":              edit("package store" + storeAliases + storeFunctions),
				"store/internal/core/core.go": edit("package core" + strings.ReplaceAll(storeTypes, "Store", "Engine")),
			})
			found := check.compare(t, after, before)[before]
			if len(found) != min(1, len(c.want)) || !strings.HasSuffix(strings.Join(found, ""), c.want) {
				t.Errorf("got %q, want %q", found, c.want)
			}
		})
	}
}

// The recorded function returns a type that the module no longer imports, or one that does not exist.
func TestAPICheckReportsATypeOfAFormerDependency(t *testing.T) {
	check := buildAPICheck(t)
	dir := smallModule(t, map[string]string{"store/store.go": "package store" + storeTypes + storeFunctions})
	for result, want := range map[string]string{
		"list.List": "store.Open: changed from func(store.Limits) *container/list.List to func(store.Limits) *store.Store",
		"list.Gone": "undefined: list.Gone",
	} {
		file := filepath.Join(t.TempDir(), apiFile)
		writeFile(t, file, strings.NewReplacer(
			"package store\n", "package store\nimport \"container/list\"\n",
			"func Open(Limits) *Store", "func Open(Limits) *"+result,
		).Replace(check.record(t, dir)))
		if found := check.compare(t, dir, file)[file]; !strings.Contains(strings.Join(found, "\n"), want) {
			t.Errorf("got %q, want %q", found, want)
		}
	}
}
