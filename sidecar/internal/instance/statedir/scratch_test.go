package statedir

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// TestScratchOfTheDeadIsSwept: a directory whose process is gone has no lock any more; one that is worked in stays.
func TestScratchOfTheDeadIsSwept(t *testing.T) {
	s := &settings.Settings{Job: "job", State: settings.State{Dir: t.TempDir()}}
	left := filepath.Join(s.State.Dir, s.Job, scratchPrefix+"1")
	if err := os.MkdirAll(filepath.Join(left, "in"), 0o755); err != nil {
		t.Fatal(err)
	}
	first, err := NewScratch(s)
	if err != nil {
		t.Fatal(err)
	}
	second, err := NewScratch(s)
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]bool{left: false, first.dir: true, second.dir: true} {
		if _, err := os.Stat(path); (err == nil) != want {
			t.Errorf("%s: %v", path, err)
		}
	}
	if err := first.Close(); err != nil {
		t.Error(err)
	}
	if err := second.Close(); err != nil {
		t.Error(err)
	}
	if entries, err := os.ReadDir(filepath.Dir(left)); err != nil || len(entries) > 0 {
		t.Errorf("left: %v, %v", entries, err)
	}
}

// A new directory has no lock for a moment, in which another caller takes it for abandoned.
func TestConcurrentCallersKeepTheirScratch(t *testing.T) {
	s := &settings.Settings{Job: "job", State: settings.State{Dir: t.TempDir()}}
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for range 300 {
				scratch, err := NewScratch(s)
				if err == nil {
					err = errors.Join(os.Mkdir(scratch.Path("in"), 0o755), scratch.Close())
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	callers.Wait()
}
