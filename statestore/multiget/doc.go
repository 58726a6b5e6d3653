// Package multiget looks up many keys of a Pebble database together, as MultiGet of RocksDB does.
// Pebble has no such call.
//
// Pebble's iterator visits all levels for each key. It fetches each SSTable's filter from the cache
// again, reads overwritten versions, and caches every block, so that blocks read once evict the
// filters. This package visits each SSTable once, newest first, with all keys that are still
// missing. It caches filters and indexes but not data blocks, because the caller keeps hot keys in
// memory. Pebble says which tables there are, and its own packages read and check the blocks
// (docs/internals/decisions/007-many-keys-table-by-table.md).
//
// # Traps
//
//   - All changes must reach the database by Ingest and Excise: memtables are not read. An SSTable
//     with range deletions, merge operands or values outside its data blocks is rejected.
//   - Nothing keeps a compaction from deleting a table that a look-up is about to read. The look-up
//     then lists the tables again. It never skips ahead to older ones.
//
// # Terms
//
//   - A table is an SSTable, not a table of Weir's state. A filter is an SSTable's Bloom filter.
//   - The cache is Pebble's block cache. A filter is pinned while Pins keeps a copy that the cache
//     cannot evict.
package multiget
