package osprocess

import (
	"math"
	"syscall"
)

// DiskSpace returns the available and the total bytes of the file system of dir. known is false if
// dir does not exist, or if its file system reports no size.
func DiskSpace(dir string) (free, size int64, known bool) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil || fs.Blocks == 0 {
		return 0, 0, false
	}

	// Elastic file systems report 8 EiB, which is more than an int64 holds.
	bytes := func(blocks uint64) int64 { return int64(min(blocks*uint64(fs.Bsize), math.MaxInt64)) }
	return bytes(fs.Bavail), bytes(fs.Blocks), true
}
