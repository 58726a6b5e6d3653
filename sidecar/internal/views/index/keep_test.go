package index

import (
	"errors"
	"flag"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/weirstream/weir/internal/contracts/viewdef"
)

var update = flag.Bool("update", false, "write the copy in testdata again")

// reopen returns the index of the copy in dir, with the schema and the memory of x.
func reopen(t *testing.T, x *Index, dir string) (*Index, error) {
	kept, err := ReadKept(dir)
	if err != nil {
		return nil, err
	}
	reopened, err := Reopen(t.Context(),
		Options{Schema: x.opts.Schema, Memory: x.opts.Memory, Directory: directory(t.TempDir())}, kept)
	if err == nil {
		t.Cleanup(reopened.Close)
	}
	return reopened, err
}

func (g generator) checkAll(t *testing.T, x *Index, model map[string]row) {
	s := x.Snapshot()
	defer s.Release()
	if s.Len() != int64(len(model)) {
		t.Fatalf("%d rows, want %d", s.Len(), len(model))
	}
	for range 40 {
		g.checkList(t, s, model)
	}
}

// Each index goes on after its copy, and is never closed before the next one opens, as in a crash.
func TestACopyHasTheRowsOfItsMoment(t *testing.T) {
	g, model, dir := generator{rand.New(rand.NewPCG(3, 4))}, map[string]row{}, filepath.Join(t.TempDir(), "copy")
	x, _ := open(t, 1<<20, nil)
	for range 30 { // enough for the load to write tables
		g.write(t, x, model, true)
	}
	check(t, x.FinishLoad(t.Context()))
	for range 5 {
		check(t, x.Keep(t.Context(), dir, nil))
		later := maps.Clone(model)
		g.write(t, x, later, false)
		check(t, x.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
		g.checkAll(t, x, later)

		var err error
		x, err = reopen(t, x, dir)
		check(t, err)
		g.checkAll(t, x, model)
		g.write(t, x, model, false)
	}
}

func TestAReopenedIndexSharesTheTablesOfItsCopy(t *testing.T) {
	x, dir := loaded(t, 1<<20, 20_000), filepath.Join(t.TempDir(), "copy")
	check(t, x.Keep(t.Context(), dir, nil))
	reopened, err := reopen(t, x, dir)
	check(t, err)

	tables, _ := filepath.Glob(filepath.Join(reopened.files.dir, "*"))
	for _, path := range tables {
		got, _ := os.Stat(path)
		original, _ := os.Stat(filepath.Join(x.files.dir, filepath.Base(path)))
		if !os.SameFile(got, original) {
			t.Errorf("%s was written again", path)
		}
	}
	if len(tables) == 0 || reopened.totals != x.totals {
		t.Errorf("%d tables have %+v, want %+v", len(tables), reopened.totals, x.totals)
	}
}

func TestADamagedCopyIsRefused(t *testing.T) {
	x, dir := loaded(t, 1<<20, 3000), filepath.Join(t.TempDir(), "copy")
	check(t, x.Keep(t.Context(), dir, nil))
	paths, _ := filepath.Glob(filepath.Join(dir, "*"))
	if len(paths) < 3 {
		t.Fatalf("the copy has only %q", paths)
	}
	for _, path := range paths {
		whole, err := os.ReadFile(path)
		check(t, err)
		flipped := append([]byte(nil), whole...)
		flipped[len(whole)/3] ^= 1
		for name, content := range map[string][]byte{
			"missing": nil, "empty": {}, "short": whole[:len(whole)-1], "zeros": make([]byte, len(whole)), "flipped": flipped,
		} {
			check(t, os.RemoveAll(path)) // the link shares its content with x
			if content != nil {
				check(t, os.WriteFile(path, content, 0o600))
			}
			if _, err := reopen(t, x, dir); err == nil {
				t.Errorf("%s is %s, and the copy opens", filepath.Base(path), name)
			}
		}
		check(t, os.WriteFile(path, whole, 0o600))
		_, err = reopen(t, x, dir)
		check(t, err)
	}
}

func TestADiskWithoutHardLinksKeepsNoCopy(t *testing.T) {
	x, _ := open(t, 1<<20, errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpLink {
			return errorfs.ErrInjected
		}
		return nil
	})))
	for i := range 3000 {
		check(t, load(t, x, numbered(i)))
	}
	check(t, x.FinishLoad(t.Context()))
	dir := filepath.Join(t.TempDir(), "copy")
	if x.Keep(t.Context(), dir, nil) == nil {
		t.Error("Keep succeeds")
	}
	if _, err := ReadKept(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
	check(t, apply(t, x, viewdef.Change{Key: numbered(1).Key}))
}

// A small index needs no file, so it can be served from a nearly full disk.
func TestANearlyFullDiskCostsOnlyTheCopy(t *testing.T) {
	x, _ := open(t, 1<<20, nearlyFull{vfs.Default})
	check(t, load(t, x, numbered(1)))
	check(t, x.FinishLoad(t.Context()))
	if x.Keep(t.Context(), filepath.Join(t.TempDir(), "copy"), nil) == nil {
		t.Error("Keep succeeds")
	}
	check(t, x.Err())
	check(t, apply(t, x, numbered(2)))
}

// If the encoding of the keys or values changes, this fails. Then raise the version in keptMagic.
func TestTheStoredCopyOpens(t *testing.T) {
	const golden = "testdata/copy-1"
	g, model := generator{rand.New(rand.NewPCG(5, 6))}, map[string]row{}
	x, _ := open(t, 1<<20, nil)
	g.write(t, x, model, true)
	check(t, x.FinishLoad(t.Context()))
	dir := filepath.Join(t.TempDir(), "copy")
	if *update {
		check(t, x.Keep(t.Context(), dir, []byte(`"note"`)))
		check(t, errors.Join(os.RemoveAll(golden), os.CopyFS(golden, os.DirFS(dir)), os.RemoveAll(dir)))
	}

	check(t, os.CopyFS(dir, os.DirFS(golden)))
	reopened, err := reopen(t, x, dir)
	check(t, err)
	g.write(t, reopened, model, false)
	g.checkAll(t, reopened, model)
}
