package statedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/weirstream/weir/internal/base/private"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// scratchPrefix begins the names of scratch directories. Neither an operator's directory nor that
// of another program has such a name.
const scratchPrefix = ".weir-scratch-"

// Scratch is a directory for temporary files. The process holds a file lock on it, which the kernel
// releases when the process ends. A directory that is not locked is therefore abandoned.
type Scratch struct {
	dir  string
	lock *os.File
}

// NewScratch creates a directory beside the state of the job, where files of a checkpoint store on
// the same disk can be hard-linked. If the process cannot write there, it uses os.TempDir.
func NewScratch(s *settings.Settings) (*Scratch, error) {
	scratch, err := scratchBelow(filepath.Join(s.State.Dir, s.Job))
	if errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EROFS) {
		scratch, err = scratchBelow(os.TempDir())
	}
	if err != nil {
		return nil, fmt.Errorf("create a scratch directory: %w", err)
	}
	return scratch, nil
}

// scratchBelow creates a scratch directory in parent, and removes those of dead processes.
func scratchBelow(parent string) (*Scratch, error) {
	if err := os.MkdirAll(parent, private.DirMode); err != nil {
		return nil, err
	}
	sweepScratch(parent)
	// The sweepScratch of another process may take the new directory for abandoned, and remove it
	// before it is locked. Then try again. Each sweep lists the directories only once, so it can
	// spoil only one try.
	const tries = 100
	for try := 1; ; try++ {
		scratch, err := createLocked(parent)
		if swept := errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.EWOULDBLOCK); !swept || try == tries {
			return scratch, err
		}
	}
}

// createLocked returns a new directory that still exists once it is locked.
func createLocked(parent string) (*Scratch, error) {
	dir, err := os.MkdirTemp(parent, scratchPrefix)
	if err != nil {
		return nil, err
	}
	lock, err := lockDirectory(dir)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	if _, err := os.Stat(dir); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return &Scratch{dir, lock}, nil
}

// lockDirectory fails if another process has the lock.
func lockDirectory(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// sweepScratch removes directories whose process is gone. What cannot be removed stays for the next time.
func sweepScratch(parent string) {
	left, _ := filepath.Glob(filepath.Join(parent, scratchPrefix+"*")) // the pattern is valid
	for _, dir := range left {
		if lock, err := lockDirectory(dir); err == nil {
			_ = os.RemoveAll(dir)
			_ = lock.Close()
		}
	}
}

// Path returns the path of a file in the directory.
func (s *Scratch) Path(name string) string { return filepath.Join(s.dir, name) }

// Empty removes the contents of the directory.
func (s *Scratch) Empty() error {
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(s.Path(e.Name())))
	}
	return err
}

// Close removes the directory.
func (s *Scratch) Close() error { return errors.Join(os.RemoveAll(s.dir), s.lock.Close()) }

// Dir returns the path of the directory.
func (s *Scratch) Dir() string { return s.dir }

// IsScratch reports whether dir is a scratch directory, of this process or of another.
func IsScratch(dir string) bool { return strings.HasPrefix(filepath.Base(dir), scratchPrefix) }
