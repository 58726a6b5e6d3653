// Package layout defines the names and encodings that all parts of the state store agree on: the
// keys in Pebble, the TTL stamp of a value, the names of checkpoint files, the formats of a state
// handle, and the errors for stored state that cannot be read.
//
// A handle (record.StateHandle) is the entry of one store in a checkpoint's manifest. A snapshot
// file is a list of entries (package snapfile). A Pebble handle lists a base, which is a copy of
// the database, then SSTables that Pebble ingests on top of it, and then deltas, which are snapshot
// files with later changes. The newest changes may follow as a tail (extent.go). Package chain
// decides which of these a checkpoint writes.
//
// A record.Blob is any file in the checkpoint store. A blob file is one kind of those: it holds
// large values outside of Pebble (package blob).
//
// Everything here is stored in users' checkpoints. A released name or version never changes.
// The package does no I/O.
package layout
