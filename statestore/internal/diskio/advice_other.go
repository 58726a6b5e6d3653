//go:build !linux

package diskio

import "github.com/cockroachdb/pebble/v2/vfs"

// disableAtime does nothing on this platform.
func disableAtime(vfs.File) {}

// startWriteback does nothing on this platform, so the fsync writes everything.
func startWriteback(vfs.File, int64, int64) {}
