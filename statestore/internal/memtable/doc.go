// Package memtable holds the tables of one store in memory, and freezes them at barriers.
//
// A Cache has the tables. A Table has one shard per key group, and a shard is a hash index over an
// arena of entries. Freeze returns a Frozen, a read-only view that a background goroutine writes
// out while the owner goroutine keeps changing the tables. With a ColdTier below it the Cache
// evicts entries and loads them again. Without one it holds the whole state.
//
// # Terms
//
//   - The owner is the goroutine of the subtask. The background is the goroutine that stores
//     snapshots.
//   - The cold tier is the database on disk. A flush writes entries from memory into it.
//   - An arena is the memory of a shard's entries, in chunks of bytes. A ref is the address of an
//     entry in the arena, and ref 0 means none (arena.go).
//   - A slot is one word of a shard's index, with a hash and a ref. A place is the position of a
//     slot in the index. The slot's clock bit marks a key as recently used.
//   - The dirty list of a shard has the refs of the entries that changed since the last freeze. A
//     clean entry was loaded from the cold tier and not changed. Its generation is 0.
//   - A tombstone is the entry of a deleted key. A dead entry was replaced by another one. Both
//     count as garbage.
//   - A delta is a snapshot with the changes of one generation. A full snapshot has the whole
//     state. Scope lists all kinds.
//
// # Why the background needs no lock
//
// Every change belongs to a generation, and Freeze ends the current one. An entry records the
// generation that last changed it. The owner changes an entry in place in only three cases:
//
//  1. The entry is of the current generation, which no snapshot contains.
//  2. The entry was added to the arena after the last freeze, for example by a load from the cold
//     tier (shard.frozen).
//  3. The entry's generation is persisted: its snapshot has done its last read. The background
//     raises Cache.persisted atomically after that read, and the owner loads it before the change.
//     For a delta the last read comes when the file is written, before the upload.
//
// In every other case the owner writes a new entry and points the index at it. All snapshots except
// deltas also read entries of older generations, so case 3 does not apply while one of those is
// pending (Cache.walked). A large flush runs in the background, and reads its frozen entries while
// later snapshots are stored. Until it ends, Cache.persisted stays below the flush's generation, so
// that the owner does not change those entries (hold.go).
//
// The old entry then goes on the shard's free list, and a later copy reuses its memory. Snapshots
// from before the copy may still read the entry, so reuse waits until they are persisted. Later
// snapshots have the entry on their free list and skip it without reading it. A value that grows
// may also move into a dead entry of the current generation, which is case 1 (outgrown.go).
//
// The structures around the entries are safe too. A snapshot holds the slices of chunks, dirty list
// and free list as they were at the freeze. Appends go beyond their length, and a rebuild allocates
// new slices. The memory of a dirty list is reused only once its generation is persisted. Within a
// chunk the owner writes only to free entries and beyond the entries that the snapshot has. A flush
// walks the chunks rather than the index, because the owner sets clock bits in the index. A full
// snapshot does walk the index, so the owner copies the index before it first changes a slot after
// such a freeze (shard.walker).
//
// # Why the cold tier is current for a key that is not in memory
//
// An entry is evicted only after the cold tier has its generation (Cache.flushed). So for a key
// that is not in memory the cold tier has the newest value, however far the background lags. A
// deleted key stays in memory as a tombstone until it is flushed, if the cold tier may have the
// key. A shard remembers which keys only the cold tier has, and answers "absent" itself for the
// others (coldkeys.go).
//
// A miss costs a few microseconds or a disk read. Once misses occur, Table.Warm looks up the keys
// of the next thousand records together, before the operator asks for them (fetch.go).
//
// # Eviction and garbage collection
//
// Both are one operation, the rebuild of a shard, which Maintain runs between two batches when
// memory has grown. A clock hand visits the shards, and the rebuild drops the entries that were not
// used since its last visit. Entries whose TTL has expired are dropped in the same way (expire.go).
// After a backlog, a shard may be mostly garbage and not grow again for hours. Such a shard is
// rebuilt too (shrink.go).
package memtable
