package layout

import (
	"errors"
	"fmt"
	"io"
	"syscall"
)

// ErrFormat means that the state was written in a format that this version does not know.
var ErrFormat = errors.New("unknown state format: use the Weir version that wrote it, or a newer one")

// ErrCorrupt means that stored state fails a checksum or is malformed.
var ErrCorrupt = errors.New("stored state is corrupt")

// KeyGroupMismatch returns the error for state that was written with another number of key groups
// than the job has.
func KeyGroupMismatch(stored int64, groups int) error {
	return fmt.Errorf(
		"state was written with %d key groups, but the job has %d: the number is fixed when a job first starts; "+
			"restore the partition counts or start the job under a new name", stored, groups)
}

// AsTruncated turns an unexpected end of file into ErrCorrupt. It returns other errors unchanged.
func AsTruncated(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("state file is truncated: %w", ErrCorrupt)
	}
	return err
}

// AsCorrupt wraps an error from reading stored files in ErrCorrupt. It returns errors of the
// operating system, such as EMFILE and ENOMEM, unchanged, because they may be transient. ENOENT is
// the exception: a missing file means that the state is incomplete.
func AsCorrupt(err error) error {
	var errno syscall.Errno
	if errors.As(err, &errno) && errno != syscall.ENOENT {
		return err
	}
	return fmt.Errorf("%w: %w", ErrCorrupt, err)
}
