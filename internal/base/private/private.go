// Package private creates the files and directories of state and checkpoints, which hold users'
// data. Their owner and their group can read them, and other users cannot. The group stays, because
// pods and backup programs share a volume through it.
package private

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// The modes, before the umask.
const (
	DirMode  fs.FileMode = 0o750
	FileMode fs.FileMode = 0o640
)

// others has the permissions of other users.
const others fs.FileMode = 0o007

// Mkdir creates a directory, as os.Mkdir does.
func Mkdir(path string) error {
	err := os.Mkdir(path, DirMode)
	if err == nil {
		inheritOwner(path)
	}
	return err
}

// Create creates a file for writing, and fails if it exists.
func Create(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, FileMode)
	if err == nil {
		inheritOwner(path)
	}
	return f, err
}

// inheritOwner gives what root has just created to the owner of its directory. A job could
// otherwise not read what an administrator writes into its store with sudo.
func inheritOwner(path string) {
	if os.Geteuid() != 0 {
		return
	}
	parent, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return
	}
	if owner, ok := parent.Sys().(*syscall.Stat_t); ok && owner.Uid != 0 {
		_ = os.Lchown(path, int(owner.Uid), int(owner.Gid)) // some file systems have no owners
	}
}

// Restrict closes an existing directory to other users, and with it all files below it. It leaves a
// directory alone that is missing or belongs to another user.
func Restrict(dir string) {
	if info, err := os.Stat(dir); err == nil && info.Mode()&others != 0 {
		_ = os.Chmod(dir, info.Mode()&^others) // only the owner may, and some file systems have no modes
	}
}
