package storedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// marker is the file that marks a directory as Weir's, and so as safe to empty. It protects a
// directory that was configured by mistake.
const marker = "weir-state"

// NextBaseDir is the subdirectory that holds a base while it is uploaded in the background.
const NextBaseDir = "successor"

// FlushDir is the subdirectory that holds SSTables while they are written in the background.
const FlushDir = "flush"

// ForeignError means that a store's directory has files that are not known to be Weir's.
type ForeignError struct{ Dir string }

// Error names the directory and both remedies.
func (e *ForeignError) Error() string {
	return fmt.Sprintf("directory %s contains files that are not known to be Weir's, and Weir would delete them: "+
		"set state.dir to another directory, "+
		"or delete this one if it holds only Weir state, which is restored from checkpoints", e.Dir)
}

// OperatorDecides marks the error as one that needs an administrator: a restart does not fix it.
func (e *ForeignError) OperatorDecides() bool { return true }

// Claim prepares dir for a store that is being opened. It creates the directory, or hands its old
// contents to deleter. Local copies of checkpoints stay for the restore. Claim returns a
// ForeignError if dir has no marker and holds files that may be somebody else's. The file system in
// the parameter files serves only to sync the directory after a new marker is written.
func Claim(dir string, files vfs.FS, deleter *Deleter) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	marked := slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == marker })
	// Local copies and the two work directories do not count as foreign. If the directory of a
	// running store is deleted, the store may create them again, without the marker.
	foreign := slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		_, copied := copyOf(e.Name())
		return !copied && e.Name() != NextBaseDir && e.Name() != FlushDir
	})
	if !marked && foreign {
		return &ForeignError{dir}
	}
	for _, e := range entries {
		// The restore needs the local copies, and suspectMarker to know whether to trust them.
		if _, copied := copyOf(e.Name()); e.Name() != marker && e.Name() != suspectMarker && !copied {
			if err := deleter.discard(dir, e.Name()); err != nil {
				return err
			}
		}
	}
	err = mark(dir)
	// A marker that has other files beside it was synced by an earlier Claim. A lone one may be
	// from a Claim that was interrupted before its sync.
	if err != nil || marked && len(entries) > 1 {
		return err
	}
	// The marker must be durable before the store writes any file. After a power loss, files
	// without it would look foreign.
	return syncDir(files, dir)
}

// mark creates dir and its marker.
func mark(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	const text = "State of a Weir subtask. It is emptied at every start.\n"
	return os.WriteFile(filepath.Join(dir, marker), []byte(text), 0o644)
}

// CheckClaim returns an error if the marker of an open store has been removed. It then marks dir
// again, so that the next Claim accepts the files that the store has left there.
func CheckClaim(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, marker)); errors.Is(err, os.ErrNotExist) {
		return errors.Join(fmt.Errorf("its directory was removed: %w", err), mark(dir))
	}
	return nil
}

// syncDir makes the names in a directory durable.
func syncDir(files vfs.FS, dir string) error {
	f, err := files.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// IsStore reports whether dir has the marker of a store.
func IsStore(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, marker))
	return err == nil
}

// Remove removes the directory of a closed store. The marker is removed last, so that the directory
// can still be claimed if the process is killed in between.
func Remove(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if e.Name() != marker {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(dir)
}
