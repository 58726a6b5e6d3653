package diskio

import (
	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// disableAtime has Linux not look at the time of the last access with each read of a small value.
// Only the owner of a file may ask for that; it is read all the same otherwise.
func disableAtime(f vfs.File) { _, _ = unix.FcntlInt(f.Fd(), unix.F_SETFL, unix.O_NOATIME) }

// startWriteback has Linux begin to write a part of a file to the disk. It promises nothing, and
// since it waits for no result it takes no error away from the fsync that follows
// (sync_file_range(2)).
func startWriteback(f vfs.File, from, bytes int64) {
	_ = unix.SyncFileRange(int(f.Fd()), from, bytes, unix.SYNC_FILE_RANGE_WRITE) //nolint:gosec // a descriptor, or -1
}
