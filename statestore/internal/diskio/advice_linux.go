package diskio

import (
	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// disableAtime saves Linux from checking the access time on each read of a small value. The call
// fails unless the process owns the file, but reads still work.
func disableAtime(f vfs.File) { _, _ = unix.FcntlInt(f.Fd(), unix.F_SETFL, unix.O_NOATIME) }

// startWriteback asks Linux to begin writing a range of f to disk. It guarantees no durability. It
// does not wait for the result, so the next fsync still reports any error (sync_file_range(2)).
func startWriteback(f vfs.File, from, bytes int64) {
	_ = unix.SyncFileRange(int(f.Fd()), from, bytes, unix.SYNC_FILE_RANGE_WRITE) //nolint:gosec // a descriptor, or -1
}
