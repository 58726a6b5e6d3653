package statestore_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/internal/base/durable"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
)

// slow is a store that takes the files of bases only once it is let go on.
type slow struct {
	*storetest.Files
	waiting atomic.Bool
	goOn    chan struct{}
}

func (s *slow) Upload(ctx context.Context, name, path string) (record.Blob, error) {
	if filepath.Ext(path) == ".sst" {
		s.waiting.Store(true)
		select {
		case <-s.goOn:
		case <-ctx.Done():
			return record.Blob{}, context.Cause(ctx)
		}
	}
	return s.Files.Upload(ctx, name, path)
}

// begun makes a store whose checkpoints go on while a base is being stored.
func begun(t *testing.T, o statestore.Options) (*spilling, *slow, func() record.StateHandle) {
	up := &slow{Files: new(storetest.Files), goOn: make(chan struct{})}
	l := &spilling{
		opened: open(t, statestore.WithLayers(o, 12), up.Files), random: rand.New(rand.NewPCG(1, 2)),
		want: map[string]string{},
	}
	next := func() record.StateHandle {
		t.Helper()
		l.change(t, int(l.n), spillingKeys/50)
		l.n++
		h, err := l.Freeze(l.n).Persist(t.Context(), up)
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Committed(l.n); err != nil {
			t.Fatal(err)
		}
		return h
	}
	for !up.waiting.Load() {
		next()
	}
	return l, up, next
}

// TestAFailedSyncBehindTheStream ends the process as one does that a checkpoint waits for: the next
// try would seem to succeed.
func TestAFailedSyncBehindTheStream(t *testing.T) {
	l, up, _ := begun(t, onDisk(t))
	defer func() { l.close(t) }()
	up.FailWith(fmt.Errorf("the checkpoint store: %w", durable.ErrSync))
	close(up.goOn)
	l.AwaitBase()
	up.FailWith(nil)
	l.change(t, int(l.n), 1)
	if _, err := l.Freeze(l.n+1).Persist(t.Context(), up); !errors.Is(err, durable.ErrSync) {
		t.Errorf("the next checkpoint answers %v", err)
	}
}

// TestABaseIsStoredBehindTheStream: no checkpoint waits for it, each is whole without it, and with it once it is there.
func TestABaseIsStoredBehindTheStream(t *testing.T) {
	o := onDisk(t)
	l, up, next := begun(t, o)
	var h record.StateHandle
	for range 20 {
		h = next()
	}
	l.check(t, h)
	before := layersOf(h)
	close(up.goOn)
	for layersOf(h) >= before {
		before = layersOf(h)
		h = next()
	}
	l.check(t, h)
	l.find(t, h)
	noStrays(t, o.Dir, h)
	for range 20 {
		h = next()
	}
	l.check(t, h)
	l.close(t)
	o.Run = "again"
	fetched := len(up.Fetched())
	l.opened = open(t, o, up.Files, h)
	if more := up.Fetched()[fetched:]; len(more) > 5 { // the few that are not immutable
		t.Errorf("a restart in the same place downloads %v", more)
	}
	l.close(t)
}

// TestAStoreIsClosedWhileABaseIsStored: it does not wait for the checkpoint store, and what was committed restores.
func TestAStoreIsClosedWhileABaseIsStored(t *testing.T) {
	l, _, next := begun(t, onDisk(t))
	h := next()
	l.close(t)
	l.check(t, h)
}

// unwilling takes no layers and deltas.
type unwilling struct{ *slow }

var errFull = errors.New("the bucket is full")

func (u unwilling) Upload(ctx context.Context, name, path string) (record.Blob, error) {
	if filepath.Ext(path) != ".sst" {
		return record.Blob{}, errFull
	}
	return u.slow.Upload(ctx, name, path)
}

// TestABaseComesWhileACheckpointIsTriedAgain: what the checkpoint has written by then stays where it is.
func TestABaseComesWhileACheckpointIsTriedAgain(t *testing.T) {
	l, up, next := begun(t, onDisk(t))
	defer func() { l.close(t) }()
	l.change(t, int(l.n), spillingKeys/50)
	l.n++
	snap := l.Freeze(l.n)
	if _, err := snap.Persist(t.Context(), unwilling{up}); !errors.Is(err, errFull) {
		t.Fatalf("a full bucket: %v", err)
	}
	close(up.goOn)
	l.AwaitBase()
	h, err := snap.Persist(t.Context(), up)
	if err != nil {
		t.Fatal(err)
	}
	l.check(t, h)
	l.check(t, next())
}

// noStrays says that the local copies have what the last committed checkpoint needs, and nothing else.
func noStrays(t *testing.T, dir string, h record.StateHandle) {
	t.Helper()
	copies, err := filepath.Glob(filepath.Join(dir, "chk-*"))
	if err != nil || len(copies) != 1 {
		t.Fatalf("local copies %v, %v, want one", copies, err)
	}
	err = fs.WalkDir(os.DirFS(copies[0]), ".", func(file string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && file != "digests" && !slices.Contains(h.Paths, file) {
			t.Errorf("%s is not needed", file)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// TestALayerFollowsABase that was stored while there were deltas, whose place the layer takes.
func TestALayerFollowsABase(t *testing.T) {
	o := onDisk(t)
	l, up, next := begun(t, o)
	defer func() { l.close(t) }()
	for range 3 {
		l.want["key-1"] = fmt.Sprint("a delta at ", l.n)
		l.put(t, "key-1", l.want["key-1"])
		if _, err := l.checkpoint(); err != nil {
			t.Fatal(err)
		}
	}
	close(up.goOn)
	l.AwaitBase()
	l.change(t, int(l.n), spillingKeys)
	h, err := l.checkpoint()
	if err = errors.Join(err, l.Committed(l.n)); err != nil {
		t.Fatal(err)
	}
	layer := fmt.Sprintf("%08d", l.n)
	if !slices.ContainsFunc(h.Paths, func(p string) bool {
		return strings.HasPrefix(p, layer) && filepath.Ext(p) == ".layer"
	}) {
		t.Fatalf("the checkpoint is %v, want a layer of its own in it", h.Paths)
	}
	l.check(t, h)
	noStrays(t, o.Dir, h)
	l.check(t, next())
}

// narrow is a disk that is full whenever a layer has just been stored, as it may be by that.
type narrow struct {
	vfs.FS
	files *storetest.Files
	full  atomic.Bool
}

func (n *narrow) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	if n.full.Load() {
		return vfs.DiskUsage{}, nil
	}
	return n.FS.GetDiskUsage(path)
}

func (n *narrow) Upload(ctx context.Context, name, path string) (record.Blob, error) {
	if filepath.Ext(path) == ".layer" {
		n.full.Store(true)
	}
	return n.files.Upload(ctx, name, path)
}

// TestACheckpointDoesNotNeedABase: it is stored where there is no room for one.
func TestACheckpointDoesNotNeedABase(t *testing.T) {
	disk, log := &narrow{FS: vfs.Default, files: new(storetest.Files)}, new(strings.Builder)
	o := statestore.WithFS(statestore.WithLayers(onDisk(t), 12), disk)
	o.Log = slog.New(slog.NewTextHandler(log, nil))
	l := &spilling{opened: open(t, o, disk.files), random: rand.New(rand.NewPCG(1, 2)), want: map[string]string{}}
	defer l.close(t)
	var h record.StateHandle
	for !strings.Contains(log.String(), "upload of a base snapshot failed") {
		l.change(t, int(l.n), spillingKeys/10)
		l.n++
		var err error
		if h, err = l.Freeze(l.n).Persist(t.Context(), disk); err != nil {
			t.Fatal(err)
		}
		disk.full.Store(false)
	}
	l.check(t, h)
}

// TestABaseComesAtAnyTime, whatever checkpoints have stored since it began, and whether they are tried again.
func TestABaseComesAtAnyTime(t *testing.T) {
	testrun.Slow(t)
	files, random := new(storetest.Files), rand.New(rand.NewPCG(3, 4))
	o := statestore.WithLayers(onDisk(t), 12)
	o.DeltaBytes = 256 << 10
	l := &spilling{opened: open(t, o, files), random: random, want: map[string]string{}}
	defer l.close(t)
	goOn, bases := make(chan struct{}), 0
	sometimes := func() {
		if random.IntN(4) > 0 {
			return
		}
		close(goOn)
		if l.AwaitBase() {
			bases++
		}
		goOn = make(chan struct{})
	}
	for bases < 5 {
		l.change(t, int(l.n), []int{0, 1, 20, 500, 2000}[random.IntN(5)])
		sometimes()
		l.n++
		snap, up := l.Freeze(l.n), &slow{Files: files, goOn: goOn}
		if random.IntN(2) == 0 {
			_, err := snap.Persist(t.Context(), unwilling{up})
			if err == nil {
				continue // nothing has changed
			}
			if !errors.Is(err, errFull) {
				t.Fatal(err)
			}
			sometimes()
		}
		h, err := snap.Persist(t.Context(), up)
		if err == nil {
			err = l.Committed(l.n)
		}
		if err != nil {
			t.Fatal(err)
		}
		if random.IntN(50) == 0 {
			l.check(t, h)
		}
	}
}
