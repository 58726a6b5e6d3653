// Package lsm is the on-disk tier of a store: its Pebble databases and their blob files.
//
// A DB is one Pebble database. A Set is the databases of one store, and is the cold tier below its
// memtable.Cache. A store has several databases only after a rescale. A Flusher writes frozen
// memory into a Set. Shared holds the caches and the compaction slots of one process. The package
// knows nothing of the checkpoint store.
//
// # Terms
//
//   - Frozen memory (memtable.Frozen) is a read-only view of the store's tables at a barrier. A
//     flush writes its entries into the databases.
//   - A table is one of the operator's named key-value tables. As in Pebble's API, some names also
//     use "table" for an SSTable, such as tableList and maxTables.
//   - A database key is the table ID, the key group and the operator's key (package layout). A
//     database entry is what Pebble stores under it: a small value, or a reference into a blob
//     file.
//   - A blob file holds large values outside of Pebble. The blob index, in memory, maps keys to the
//     locations of such values, and a move is one update of that index (package blob).
//   - A base is a checkpoint that copies the whole databases. Other checkpoints add SSTables or
//     files of changes to the last base (package chain). A handle lists the files of one store in a
//     checkpoint.
//   - A database serves the key groups whose lookups and flushes go to it.
//
// # No write-ahead log and no Pebble memtable
//
// Durability comes from checkpoints, so Pebble runs without a WAL. Changes reach Pebble only as
// ingested SSTables. A Pebble checkpoint therefore misses nothing, and package multiget can read
// the SSTables directly. Compactions are held back while a store opens, because pebble.Open would
// wait for them (compactions.go).
//
// # Separated tables
//
// Values of at least blob.SeparateFrom bytes go into blob files. A table in which nearly all values
// are that large is "separated": all of its values go there, and its keys get an SSTable of their
// own. That SSTable stays pending, because the blob index already answers lookups, and Pebble later
// ingests many of them together (pending.go). After a restart, one goroutine per separated table
// rebuilds the index (rebuild.go).
//
// # Goroutines
//
// The store's owner goroutine opens and closes a Set and looks keys up, helped by short-lived
// readers. One background goroutine at a time uses the Flusher. Each DB has a goroutine that
// schedules its compactions.
package lsm
