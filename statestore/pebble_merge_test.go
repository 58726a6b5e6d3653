package statestore_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
	"github.com/weirstream/weir/tests/virtual"
)

// merging is a store with 3 MB that change little. Its deltas are compacted only after hundreds of
// such checkpoints.
func merging(t *testing.T, o statestore.Options) *spilling {
	l := &spilling{
		opened: open(t, o, new(storetest.Files)), random: rand.New(rand.NewPCG(3, 4)), want: map[string]string{},
	}
	l.change(t, 0, 3*spillingKeys)
	l.persisted(t)
	for range 70 {
		l.little(t)
	}
	return l
}

// little changes a few keys, and returns the next checkpoint once it is committed.
func (l *spilling) little(t *testing.T) record.StateHandle {
	t.Helper()
	l.change(t, int(l.n), 5)
	h := l.persisted(t)
	if err := l.Committed(l.n); err != nil {
		t.Fatal(err)
	}
	return h
}

// TestDeltasAreMerged where folding them would write all for the little that is new: they stay few,
// and each checkpoint restores to what was frozen.
func TestDeltasAreMerged(t *testing.T) {
	o := onDisk(t)
	o.CacheBytes = 64 << 20
	l := merging(t, o)
	var h record.StateHandle
	merges, most := 0, 0
	for range 400 {
		merged := l.AwaitMerge()
		before := deltasOf(h)
		h = l.little(t)
		most = max(most, deltasOf(h))
		if merged {
			merges++
			if deltasOf(h) > before-60 {
				t.Fatalf("the deltas were merged, and there are %d of %d", deltasOf(h), before)
			}
			l.check(t, h)
			l.find(t, h)
		}
	}
	if merges < 5 || most > 80 {
		t.Errorf("there were %d deltas, and they were merged %d times", most, merges)
	}
	if m := l.Metrics(); m.Uploaded > 3*m.Changed {
		t.Errorf("%d bytes were changed and %d uploaded", m.Changed, m.Uploaded)
	}
	local, err := filepath.Glob(filepath.Join(o.Dir, "chk-*", "*.delta"))
	if err != nil || len(local) != deltasOf(h) {
		t.Errorf("of %d deltas there are %d here, %v", deltasOf(h), len(local), err)
	}
	l.close(t)
	fetched := len(l.files.Fetched())
	o.Run = "again"
	l.opened = open(t, o, l.files, h)
	defer func() { l.close(t) }()
	if more := l.files.Fetched()[fetched:]; len(more) > 0 {
		t.Errorf("a restart in the same place downloads %v", more)
	}
	l.check(t, l.little(t))
}

// reluctant fails to store what was merged, or hangs, as long as it is told to.
type reluctant struct {
	*storetest.Files
	refuse, hang atomic.Bool
	refused      atomic.Int32
}

func (r *reluctant) Upload(ctx context.Context, name, path string) (record.Blob, error) {
	if strings.Contains(name, "-merged") {
		if r.refuse.Load() {
			r.refused.Add(1)
			return record.Blob{}, errFull
		}
		if r.hang.Load() {
			<-ctx.Done()
			return record.Blob{}, context.Cause(ctx)
		}
	}
	return r.Files.Upload(ctx, name, path)
}

// TestAMergeThatFails holds nothing up, and is tried again.
func TestAMergeThatFails(t *testing.T) {
	o := onDisk(t)
	o.CacheBytes = 64 << 20
	l := merging(t, o)
	up := &reluctant{Files: l.files}
	next := func() record.StateHandle {
		t.Helper()
		l.change(t, int(l.n), 5)
		l.n++
		h, err := l.Freeze(l.n).Persist(t.Context(), up)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	up.refuse.Store(true)
	for up.refused.Load() < 2 {
		next()
	}
	up.refuse.Store(false)
	h := next()
	for before := 0; deltasOf(h) > before; h = next() {
		before = deltasOf(h)
		l.AwaitMerge()
	}
	l.check(t, h)
	for range 60 {
		h = next()
	}
	l.close(t) // while deltas may be merged
	l.check(t, h)
}

// TestAMergeThatHangs does not hold up every checkpoint that follows.
func TestAMergeThatHangs(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		o := onDisk(t)
		o.CacheBytes = 64 << 20
		l := merging(t, o)
		defer func() { l.close(t) }()
		up := &reluctant{Files: l.files}
		up.hang.Store(true)
		late := 0
		var h record.StateHandle
		for range 400 {
			l.change(t, int(l.n), 5)
			l.n++
			snap := l.Freeze(l.n)
			for {
				ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
				var err error
				h, err = snap.Persist(ctx, up)
				cancel()
				if err == nil {
					break
				}
				late++
				if !errors.Is(err, context.DeadlineExceeded) {
					t.Fatal(err)
				}
			}
		}
		if late == 0 {
			t.Error("no checkpoint has waited: the deltas are not bounded")
		}
		l.check(t, h)
	})
}

// TestWhatIsMergedIsUsed, or discarded: a file that no checkpoint names would stay in the store for
// as long as the job runs.
func TestWhatIsMergedIsUsed(t *testing.T) {
	t.Run("small memory", func(t *testing.T) { mergeAll(t, 4<<20, 12, 1500) })
	t.Run("folds right after merges", func(t *testing.T) { mergeAll(t, 64<<20, 90, 400) })
}

// mergeAll takes the given number of checkpoints, and changes the given number of keys before each.
func mergeAll(t *testing.T, cache int64, keys, checkpoints int) {
	o := onDisk(t)
	o.CacheBytes = cache
	l := &spilling{
		opened: open(t, o, new(storetest.Files)), random: rand.New(rand.NewPCG(3, 4)), want: map[string]string{},
	}
	defer func() { l.close(t) }()
	named := map[string]bool{}
	for range checkpoints {
		l.change(t, int(l.n), keys)
		for _, b := range slices.Concat(l.persisted(t).Blobs, l.Discarded()) {
			named[b.Name] = true
		}
		l.AwaitMerge()
	}
	merged := 0
	for _, name := range l.files.Names() {
		if strings.Contains(name, "-merged") {
			merged++
			if !named[name] {
				t.Errorf("no checkpoint has %s", name)
			}
		}
	}
	if merged == 0 {
		t.Error("nothing was merged")
	}
}

// TestADeltaIsGone from the local copy, or damaged: merging goes on without it.
func TestADeltaIsGone(t *testing.T) {
	o := onDisk(t)
	o.CacheBytes = 64 << 20
	l := merging(t, o)
	defer func() { l.close(t) }()
	deltas, err := filepath.Glob(filepath.Join(o.Dir, "chk-*", "*.delta"))
	if err != nil || os.Remove(deltas[len(deltas)-1]) != nil {
		t.Fatalf("%v, %v", deltas, err)
	}
	var h record.StateHandle
	for range 200 {
		l.AwaitMerge()
		h = l.little(t)
	}
	if n := deltasOf(h); n > 80 {
		t.Errorf("there are %d deltas", n)
	}
	l.check(t, h)
}

// TestARestartBeforeAMergeIsCommitted finds the deltas of the checkpoint before where they were.
func TestARestartBeforeAMergeIsCommitted(t *testing.T) {
	o := onDisk(t)
	o.CacheBytes = 64 << 20
	l := merging(t, o)
	h := l.little(t)
	for !l.AwaitMerge() {
		h = l.little(t)
	}
	l.persisted(t) // with what was merged, and never committed
	l.close(t)
	before := len(l.files.Fetched())
	o.Run = "again"
	l.opened = open(t, o, l.files, h)
	defer func() { l.close(t) }()
	if more := l.files.Fetched()[before:]; len(more) > 0 {
		t.Errorf("a restart in the same place downloads %v", more)
	}
}

// TestWhatIsRestoredEntryByEntryIsStoredAhead: the first checkpoint would need minutes for a large
// savepoint, and its transaction would time out.
func TestWhatIsRestoredEntryByEntryIsStoredAhead(t *testing.T) {
	testrun.Slow(t)
	from := onDisk(t)
	from.Backend = statestore.FS
	l := &spilling{
		opened: open(t, from, new(storetest.Files)), random: rand.New(rand.NewPCG(3, 4)), want: map[string]string{},
	}
	l.change(t, 0, 3*spillingKeys)
	for i := range 200_000 { // small ones, in tables that the database would merge
		l.put(t, fmt.Sprint("small-", i), "value")
	}
	h := l.persisted(t)
	l.close(t)
	o := onDisk(t)
	o.CacheBytes = 1 << 20
	o.Run, o.Ahead = "again", l.files
	l.opened = open(t, o, l.files, h)
	defer func() { l.close(t) }()
	next := l.little(t)
	if m := l.Metrics(); m.Uploaded > h.Blobs[0].Size/10 {
		t.Errorf("the first checkpoint stores %d bytes, with a state of %d", m.Uploaded, h.Blobs[0].Size)
	}
	l.check(t, next)
}
