package checkpoint

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/weirstream/weir/internal/base/private"
)

// disk abstracts the system calls whose order determines durability. Tests inject faults between
// them.
type disk interface {
	create(path string) (*os.File, error)
	sync(f *os.File) error
	link(from, to string) error
	mkdir(path string) error
	// remove removes a file, or a directory that is empty.
	remove(path string) error
	// syncFolder makes the names in a directory durable.
	syncFolder(path string) error
}

// system is the disk of the operating system.
type system struct{}

func (system) create(path string) (*os.File, error) { return private.Create(path) }

func (system) sync(f *os.File) error { return syncError(f.Sync()) }

// syncError marks a failed fsync as ErrSync, after which the process must exit, because a second
// fsync may succeed although the content is lost. A full disk is the exception: the file is then
// discarded and written again.
func syncError(err error) error {
	if err == nil || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrSync, err)
}

func (system) link(from, to string) error { return os.Link(from, to) }

func (system) mkdir(path string) error { return private.Mkdir(path) }

func (system) remove(path string) error { return os.Remove(path) }

func (s system) syncFolder(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(s.sync(f), f.Close())
}
