//go:build integration

package chaos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// smallDiskMiB is the size of the disk that diskFaults fill.
const smallDiskMiB = 64

// diskFaults puts the state of the first instance on a small disk, and returns the faults that fill
// it. Without the right to mount, it returns none.
func (b *bed) diskFaults() (all []fault) {
	dir := filepath.Join(b.Dir, "state")
	if len(b.Peers) > 0 {
		dir = filepath.Join(b.Dir, "weir-0", "state")
	}
	b.must(os.MkdirAll(dir, 0o700))

	b.t.Run("small disk", func(t *testing.T) {
		err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", smallDiskMiB))
		testrun.Require(t, "CAP_SYS_ADMIN to mount a tmpfs", err)
		b.t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
		all = []fault{
			{"disk full", 1, func(b *bed) { b.fillDisk(dir, func() {}) }},
			{"disk full, instance killed", 1, func(b *bed) { b.fillDisk(dir, b.killSoon) }},
		}
	})
	return all
}

// fillDisk keeps a disk full for a while. A cluster must commit before there is room again.
func (b *bed) fillDisk(dir string, meanwhile func()) {
	b.settle()
	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, smallDiskMiB<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		b.t.Fatalf("filling the disk ended with %v", err)
	}

	meanwhile()
	b.wait(b.between(500*time.Millisecond, 3*time.Second))
	if len(b.members) > 1 {
		b.awaitCommit("a disk became full")
	}
	b.must(os.RemoveAll(filler))
}

// settle waits until every instance has its subtasks, and has committed with them.
func (b *bed) settle() {
	if len(b.members) > 1 {
		b.with(jobstatus.RoleCoordinator)
	}
	b.awaitCommit("all instances took their places")
}

// lostFilesFault removes files from the store. All instances then restore the repaired checkpoint.
func lostFilesFault() fault {
	return fault{"stored files lost, all instances killed", 2, func(b *bed) {
		b.settle()
		b.loseFiles()
		b.killAll()
		b.startAll()
	}}
}

// loseFiles removes about half of the files of the last checkpoint. It returns when the job has
// committed a checkpoint that is whole.
func (b *bed) loseFiles() {
	store, err := checkpoint.OpenToChange(b.store())
	b.must(err)
	catalog, err := checkpoint.NewCatalog(store, b.Job)
	b.must(err)
	defer catalog.Close()

	b.kafka.Until("removal of files", func(ctx context.Context) error {
		m, err := newestManifest(ctx, catalog)
		if err != nil {
			return err
		}
		for i, blob := range m.Blobs() {
			if i%2 == 0 {
				err = errors.Join(err, store.Remove(ctx, blob.Name))
			}
		}
		return err
	})

	b.kafka.Until("checkpoint that is whole", func(ctx context.Context) error {
		m, err := newestManifest(ctx, catalog)
		if err != nil {
			return err
		}
		return catalog.Verify(ctx, m)
	})
	b.awaitCommit("a loss of files")
}
