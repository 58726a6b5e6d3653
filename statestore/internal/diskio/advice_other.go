//go:build !linux

package diskio

import "github.com/cockroachdb/pebble/v2/vfs"

// disableAtime does nothing where there is no such thing.
func disableAtime(vfs.File) {}

// startWriteback leaves all to the fsync.
func startWriteback(vfs.File, int64, int64) {}
