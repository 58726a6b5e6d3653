//go:build !linux

package statestore

import "github.com/cockroachdb/pebble/v2/vfs"

// withoutTimes does nothing where there is no such thing.
func withoutTimes(vfs.File) {}

// beginWriting leaves all to the fsync.
func beginWriting(vfs.File, int64, int64) {}
