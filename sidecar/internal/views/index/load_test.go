package index

import (
	"bytes"
	"errors"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/weirstream/weir/internal/contracts/viewdef"
)

// loaded returns an index with the rows numbered from 0.
func loaded(t *testing.T, cache int64, rows int) *Index {
	x, _ := open(t, cache, nil)
	for i := range rows {
		check(t, load(t, x, numbered(i)))
	}
	check(t, x.FinishLoad(t.Context()))
	return x
}

func TestALoadBeyondMemoryWritesEachTableOnce(t *testing.T) {
	const rows = 30_011 // a prime
	x, schema := open(t, 1<<20, nil)
	for i := range rows {
		check(t, load(t, x, numbered(i*7919%rows)))
	}
	for i := 1; i < rows; i += 2 {
		check(t, load(t, x, viewdef.Change{Key: numbered(i).Key}))
	}
	check(t, x.FinishLoad(t.Context()))

	s := x.Snapshot()
	defer s.Release()
	for _, byIndex := range []bool{false, true} { // n descends while k ascends
		filter, err := schema.ParseFilter(map[bool]url.Values{true: {"n.lte": {"0"}}}[byIndex])
		check(t, err)
		page, err := s.List(filter.Plan(byIndex), nil, Limits{rows, rows, 1 << 30})
		if err != nil || len(page.Rows) != (rows+1)/2 || s.Len() != (rows+1)/2 {
			t.Fatalf("%d of %d rows: %v", len(page.Rows), s.Len(), err)
		}
		for i, got := range page.Rows {
			if want := numbered(2 * i).Row; !bytes.Equal(got, want) {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	}
	left, _ := filepath.Glob(filepath.Join(x.files.dir, "load-*"))
	if m := x.db.Metrics(); m.Flush.Count+m.Compact.Count > 0 || len(left) > 0 || x.temporaries < 5 {
		t.Errorf("%d flushes, %d compactions, and %q are left of %d files",
			m.Flush.Count, m.Compact.Count, left, x.temporaries)
	}
}

func TestAFailingDiskBreaksALoad(t *testing.T) {
	disks := []vfs.FS{nearlyFull{vfs.Default}}
	for _, kind := range []errorfs.OpKind{
		errorfs.OpCreate, errorfs.OpOpen, errorfs.OpFileWrite, errorfs.OpFileRead, errorfs.OpFileSync,
	} {
		disks = append(disks, errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == kind {
				return errorfs.ErrInjected
			}
			return nil
		})))
	}
	for n, disk := range disks {
		x, _ := open(t, 1<<20, disk)
		var err error
		for i := 0; i < 7000 && err == nil; i++ {
			err = load(t, x, numbered(i))
		}
		if err == nil {
			err = x.FinishLoad(t.Context())
		}
		if !errors.Is(err, ErrBroken) {
			t.Errorf("disk %d: got %v", n, err)
		}
	}
}

func TestASmallViewHasSmallMemtables(t *testing.T) {
	x, changes := loaded(t, 64<<20, 200), make([]viewdef.Change, 200)
	for round := range 150 {
		for i := range changes {
			changes[i] = numbered(i)
			changes[i].Row[len(changes[i].Row)-3] = 'a' + byte(round%26)
		}
		check(t, apply(t, x, changes...))
		for x.db.Metrics().Flush.NumInProgress > 0 { // a slow disk must not count as memory
			check(t, x.await(t.Context()))
		}
		if m := x.db.Metrics().MemTable; m.Size+m.ZombieSize > 2<<20 {
			t.Fatalf("round %d: the memtables have %+v", round, m)
		}
	}
}
