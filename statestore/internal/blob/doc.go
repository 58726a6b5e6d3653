// Package blob stores large values outside of Pebble (value separation). Pebble holds only a
// Reference to each, so compactions never copy the values: a state of 10 GB has a database of a few
// hundred MB.
//
// A blob file is written once, together with the SSTable that refers to it, and is uploaded as it
// is. It holds records in key order, each at a multiple of 16 bytes:
//
//	CRC-32C of the rest (4 bytes), key length (4), value length (4), database key, value
//
// Numbers are little endian. The highest bit of the value length marks a value that is compressed
// with S2. The file ends with the offsets of some sample records (samples.go).
//
// A database key is a key in Pebble, with its table and key group (package layout). A database
// entry is what Pebble stores under that key: an encoded Reference. An SSTable is pending while it
// is written but Pebble has not ingested it (package lsm). A TTL stamp is the first eight bytes of
// a value in a table with a TTL, and tells when the value was last used.
//
// # Value-location index
//
// An in-memory index maps the hash of a key to the location of its newest value (index.go). The
// index takes precedence over the database. A lookup that hits it costs one read. The index also
// finds the keys of pending SSTables, so those can wait, and Pebble can ingest the SSTables of many
// checkpoints together. After a restart the index is empty, and package lsm rebuilds it from the
// database (rebuild.go).
//
// # Garbage collection
//
// A value is live until its key has a newer one. The live share of a file is the fraction of its
// values that are live, and is estimated by looking up its samples. When the files take too much
// space, the live values of the files with the lowest share are written again with the next
// SSTable, and those files are deleted (gc.go).
//
// # Concurrency
//
// Any goroutine may look values up while it holds Files.Readers for reading. One goroutine at a
// time writes files, collects garbage and updates the index.
package blob
