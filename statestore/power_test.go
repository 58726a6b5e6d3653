package statestore_test

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
)

// stored is a checkpoint, and the state that it has to restore.
type stored struct {
	handles []record.StateHandle // none before the first checkpoint
	state   map[string]string
}

// unplugged simulates a power loss before each fsync. It copies the surviving files of the store to
// a new directory each time.
type unplugged struct {
	t         *testing.T
	dir, left string
	mu        struct {
		sync.Mutex
		last   stored
		losses []stored
		named  bool // the names in the directory are durable
	}
}

func (u *unplugged) fail(op errorfs.Op) error {
	if op.Kind != errorfs.OpFileSync && op.Kind != errorfs.OpFileSyncData && op.Kind != errorfs.OpFileSyncTo {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	chance := rand.New(rand.NewPCG(uint64(len(u.mu.losses)), 0))
	if err := losePower(u.dir, u.after(len(u.mu.losses)), u.mu.named, chance); err != nil {
		u.t.Error(err)
	}
	u.mu.losses = append(u.mu.losses, u.mu.last)
	u.mu.named = u.mu.named || op.Path == u.dir
	return nil
}

func (u *unplugged) after(loss int) string { return filepath.Join(u.left, fmt.Sprint(loss)) }

func (u *unplugged) stored(last stored) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.mu.last = last
}

// losePower copies a store's directory as it might be after a reboot. It is harsher than a disk
// that keeps synced data: any file may be missing, truncated or partly zeroed, while the digest
// lists still describe it as intact. Only the top-level names are sure to survive, if they are
// durable.
func losePower(from, to string, named bool, chance *rand.Rand) error {
	var lists []string
	known := []string{statestore.Boot(), "before"}
	lose := func(path, at string, e fs.DirEntry) error {
		info, err := e.Info()
		if err != nil {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if e.Name() == "digests" {
			lists = append(lists, at)
		} else if chance.IntN(4) > 0 {
			content = torn(content, chance)
		} else if !named || filepath.Dir(path) != from {
			return nil
		}
		if err := errors.Join(os.WriteFile(at, content, 0o644), os.Chtimes(at, info.ModTime(), info.ModTime())); err != nil {
			return err
		}
		after, err := os.Stat(at)
		if err == nil {
			known = append(known, statestore.Identity(info), statestore.Identity(after))
		}
		return err
	}
	err := filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		at := filepath.Join(to, strings.TrimPrefix(path, from))
		if err == nil && e.IsDir() {
			return os.MkdirAll(at, 0o755)
		}
		if err == nil {
			err = lose(path, at, e)
		}
		if errors.Is(err, fs.ErrNotExist) { // the store has removed it meanwhile
			return nil
		}
		return err
	})
	for _, list := range lists {
		content, e := os.ReadFile(list)
		err = errors.Join(err, e, os.WriteFile(list, []byte(strings.NewReplacer(known...).Replace(string(content))), 0o644))
	}
	return err
}

// torn is what is left of a file, which may be all of it.
func torn(content []byte, chance *rand.Rand) []byte {
	switch chance.IntN(3) {
	case 0:
		return content[:chance.IntN(len(content)+1)]
	case 1:
		if len(content) > 0 {
			clear(content[chance.IntN(len(content)):])
		}
	}
	return content
}

// TestPowerLoss: whatever a power loss leaves of the directory of a store, a restart has exactly
// the state of the checkpoint.
func TestPowerLoss(t *testing.T) {
	for name, o := range map[string]statestore.Options{
		"bases": onBases(t), "layers": onDisk(t), "deltas": onDisk(t), "tails": onDisk(t),
	} {
		switch name {
		case "layers":
			o.DeltaBytes = 1
		case "deltas":
			o.DeltaBytes = 20_000
		case "tails": // which alternate with SSTables
			o.DeltaBytes, o.TailBytes = 12_000, 256<<10
		}
		t.Run(name, func(t *testing.T) { testPowerLoss(t, o) })
	}
}

func testPowerLoss(t *testing.T, o statestore.Options) {
	files, u := new(storetest.Files), &unplugged{t: t, dir: o.Dir, left: t.TempDir()}
	o = statestore.WithFS(o, errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(u.fail)))
	s := open(t, o, files)
	journal := newJournal(1, files, t.TempDir(), "run")
	const keys = 30
	state, chance := map[string]string{}, rand.New(rand.NewPCG(1, 2))
	for n := range 6 {
		if n == 3 {
			s.close(t)
			o.Run = "run-2"
			s = open(t, o, files, u.mu.last.handles...)
			s.n = record.CheckpointID(n)
			journal = newJournal(s.n+1, files, t.TempDir(), o.Run)
		}
		for range 15 {
			key := fmt.Sprintf("key-%d", chance.IntN(keys))
			// large and small values lie apart
			state[key] = strings.Repeat(string(rune('a'+chance.IntN(26))), 1+chance.IntN(1000))
			s.put(t, key, state[key])
		}
		gone := fmt.Sprintf("key-%d", chance.IntN(keys))
		if err := s.table.Delete(record.GroupOf([]byte(gone), 4), []byte(gone)); err != nil {
			t.Fatal(err)
		}
		delete(state, gone)
		h, err := s.checkpoint()
		if err != nil {
			t.Fatal(err)
		}
		handles, err := journal.Append(t.Context(), s.n, []record.StateHandle{h})
		if err != nil {
			t.Fatal(err)
		}
		u.stored(stored{handles, maps.Clone(state)})
	}
	s.close(t)
	o = statestore.WithFS(o, vfs.Default)
	journaled := func(s stored) bool { return filesWith(s.handles, ".journal") > 0 }
	if o.TailBytes > 0 && !slices.ContainsFunc(u.mu.losses, journaled) {
		t.Error("no power loss follows a checkpoint with a journal file")
	}
	o.Run = "run-3"
	needed := 0
	for i, loss := range u.mu.losses {
		o.Dir = u.after(i)
		s := open(t, o, files, loss.handles...)
		for n := range keys {
			key := fmt.Sprintf("key-%d", n)
			s.expect(t, key, loss.state[key])
		}
		s.close(t)
		for _, h := range loss.handles {
			needed += len(h.Blobs)
		}
	}
	t.Logf("%d losses; %d of %d files were fetched", len(u.mu.losses), len(files.Fetched()), needed)
}
