// Package layout defines the names and encodings that all parts of the state store agree on: the
// keys in Pebble, the TTL stamp of a value, the names of checkpoint files, the formats of a state
// handle, and the errors for stored state that cannot be read.
//
// Everything here is stored in users' checkpoints. A released name or version never changes.
// The package does no I/O.
package layout
