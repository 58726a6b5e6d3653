package statestore_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
	"github.com/weirstream/weir/topology/verb"
)

// TestMain keeps the random tests short; -rapid.checks=1000 makes them long.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", "15"); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(m)
}

var _ verb.Table = (*statestore.Table)(nil)

func TestMemory(t *testing.T) { storetest.Run(t, statestore.Options{Backend: statestore.Memory}) }

func TestFS(t *testing.T) { storetest.Run(t, statestore.Options{Backend: statestore.FS}) }

func TestPebble(t *testing.T) {
	storetest.Run(t, statestore.Options{Backend: statestore.Pebble, CacheBytes: 1 << 20})
}

// TestPebbleChains goes through chains of bases only, of deltas only, of both, and of deltas that are folded.
func TestPebbleChains(t *testing.T) {
	storetest.Mix(t, statestore.Options{CacheBytes: 1 << 20, DeltaBytes: 1}, statestore.Options{DeltaBytes: 1 << 30},
		statestore.Options{CacheBytes: 1 << 20, DeltaBytes: 20 << 10},
		statestore.Options{CacheBytes: 64 << 20, DeltaBytes: 20 << 10})
}

func TestMixedBackends(t *testing.T) {
	storetest.Mix(t, statestore.Options{Backend: statestore.Memory}, statestore.Options{Backend: statestore.FS},
		statestore.Options{Backend: statestore.Pebble})
}

// TestAFolderOfOthersIsLeftAlone, and no restart would come to anything else.
func TestAFolderOfOthersIsLeftAlone(t *testing.T) {
	o := onDisk(t)
	o.Groups, o.Operator, o.Run = 4, "count", "run"
	letter := filepath.Join(o.Dir, "letter.txt")
	if err := errors.Join(os.MkdirAll(o.Dir, 0o755), os.WriteFile(letter, []byte("dear"), 0o600)); err != nil {
		t.Fatal(err)
	}
	_, err := statestore.Open(t.Context(), o, nil, new(storetest.Files), nil)
	var foreign *statestore.ForeignError
	if !errors.As(err, &foreign) || foreign.Dir != o.Dir || !foreign.OperatorDecides() {
		t.Errorf("a folder with a letter: %v", err)
	}
	if text, err := os.ReadFile(letter); string(text) != "dear" {
		t.Errorf("the letter is %q, %v", text, err)
	}
}

// TestWhatIsLeftOfAFolderIsKnown, whenever the process is killed that removes it.
func TestWhatIsLeftOfAFolderIsKnown(t *testing.T) {
	o := onDisk(t)
	open(t, o, new(storetest.Files)).close(t)
	for n := range 5000 {
		if err := os.WriteFile(filepath.Join(o.Dir, fmt.Sprint("x-", n)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	removed := make(chan error, 1)
	go func() { removed <- statestore.RemoveFolder(o.Dir) }()
	for done := false; !done; {
		select {
		case err := <-removed:
			done = true
			if err != nil {
				t.Fatal(err)
			}
		default:
		}
		if statestore.IsFolder(o.Dir) {
			continue
		}
		if left, _ := os.ReadDir(o.Dir); len(left) > 0 {
			t.Fatalf("%d files are left in a folder that is nobody's", len(left))
		}
	}
}
