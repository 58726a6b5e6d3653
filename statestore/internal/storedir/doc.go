// Package storedir manages the local directory of one store, and fills it from the checkpoint
// store.
//
// The directory is a cache: a restore reads checkpoints only. Claim empties the directory, but only
// if it has Weir's marker file, so that a wrong path in a configuration deletes nobody's files. A
// Deleter removes the old files in the background.
//
// The files of the latest checkpoints stay in the directory as local copies. A Downloader links
// such a file instead of downloading it, if the file is known to have the right digest. A Pool does
// the same across the stores of one process. After a checksum failure the directory is marked as
// suspect, and the next restore verifies every digest.
//
// A handle (record.StateHandle) lists the files of one store in one checkpoint. A blob
// (record.Blob) is one such file in the checkpoint store, with its size and digest. With the Pebble
// backend, the files are a base, which is a copy of the whole database, and the changes since:
// ingested SSTables and snapshot files called deltas. To link a file is to make a hard link.
package storedir
