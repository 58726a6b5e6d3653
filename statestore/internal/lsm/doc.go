// Package lsm is the on-disk tier of a store: its Pebble databases and their blob files.
//
// A DB is one Pebble database. A Set is the databases of one store, and is the cold tier below its
// memtable.Cache. A store has several databases only after a rescale. A Flusher writes frozen
// memory into a Set. Shared holds the caches and the compaction slots of one process. The package
// knows nothing of the checkpoint store.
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
