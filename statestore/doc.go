// Package statestore keeps keyed state: tables in memory, a Pebble database beneath, and snapshots at barriers. A Store
// belongs to one operator in one subtask, since a barrier reaches the operators of a subtask at different moments.
//
// # Data flow
//
//	operator ── Upsert ──▶ Table ─▶ shard (one per key group): index + arena          owner goroutine
//	                                  │ barrier n: Freeze
//	                                  ▼
//	                               Snapshot: slices of index, chunks and dirty list    background goroutine
//	                                  │ Persist
//	                                  ├─ pebble: delta of what changed ─▶ upload; now and then all deltas as one, a layer:
//	                                  │          sorted table and values ─▶ Ingest and upload, or a base: ─▶ Checkpoint ─▶ upload of new files
//	                                  ├─ fs:     dump in one file ─▶ upload
//	                                  └─ memory: dump inside the handle
//	Walk ──▶ every entry of a checkpoint in order, for savepoints and for state that a changed job takes over
//	Find ──▶ one key of a checkpoint, and Sorted of a savepoint, read where they lie
//
// Two goroutines take part: the owner, which is the subtask's loop, and one that runs Persist for one snapshot after the
// other. Open reads handles of any back end, so a job may change its back end through a checkpoint.
//
// # Why the background needs no lock
//
// Every change belongs to a generation, which Freeze ends. An entry carries the generation that last changed it. The
// owner changes bytes of an entry in place in three cases only: the entry is of the current generation, which no snapshot
// contains; it lies behind all that was there at the last freeze, as what was brought into memory since does (shard.frozen);
// or its generation is persisted, that is, the snapshot's last read has happened (persisted is raised after it,
// atomically, and the owner reads it before the change; for a delta that is when its file is written, before the upload). In any other case
// the owner writes a new entry and points the index at it. All snapshots but deltas read entries of older generations too, so while one of them is pending
// the third case does not apply (memory.walked).
//
// The entry that was copied is a hole (holes.go), which a later copy fills. Snapshots from before the replacement may read it, so that
// waits until they are persisted. All later ones know it as a hole, and step over it unread.
//
// What surrounds the entries is safe too. A snapshot holds the slices of chunks, dirty list and holes as they were: appends
// land behind their length, rebuilds make new ones, and the memory of a dirty list is used again when its generation is persisted. Within a chunk the owner
// writes only into holes, and behind the entries that were there. A base goes through the chunks instead of the index, in which the owner marks what is in use. A full dump walks
// the index as it was, hence the owner copies the index before the first change of a slot after a freeze (shard.walker).
//
// # Bases, layers and deltas
//
// A checkpoint over Pebble is a base, the files of a Pebble checkpoint, the layers since, and the deltas since the last of those
// (pebble_chain.go). A delta is a dump of the entries that one generation changed, in the order in which they lie there. A layer
// (pebble_layers.go) moves all that memory has and Pebble has not into Pebble: the newest version of each key once, however often it
// changed since the layer before. It is a sorted table, written once, which Pebble ingests and the checkpoint store keeps. Sorting, filters and
// compaction are paid for layers and bases only, so a counter that changes in every interval costs a few
// bytes for each. Where the state fits well into memory, not even that: the deltas are folded into one (pebble_fold.go),
// which is written as memory lies, at a tenth of the price. As long as they have less than that would write, they are only copied into
// one file, behind the stream (pebble_merge.go).
//
// Compactions write a changed key again and again, and a base stores what they have written. So there is one when the layers
// hold three times as much as it would upload, or when they are many. With changes all over a large state that is after the state has
// been written three times, and bases add a third of the changes to the uploads. No checkpoint waits for it: it is stored behind the stream, and
// takes the place of the one before when it is complete (pebble_successor.go).
//
// Freeze makes a base of every snapshot until one is stored after a restore. Later it makes a layer when memory fills up and much
// of it is not in Pebble; and whenever the deltas have grown to Options.DeltaBytes or as much as memory has, it makes a layer or a fold
// (Store.nextExtent). Which files a checkpoint needs is in its handle, so files shared
// by checkpoints stay as long as a manifest names them.
//
// # Large values
//
// A layer has larger values in a file of their own, which is never merged with others; its table, and so the database, has only where they are
// (pebble_values.go). When little of such a file is in use any more, the next layer takes over what is (pebble_survivors.go).
//
// Where nearly all values are large, the database does not even take up each layer: where the values are is kept in memory as well, by hash
// (places.go), look-ups ask there first, and many layers go into the database together (pebble_pending.go). After a restart a
// goroutine for each such table reads the places from the database (pebble_survey.go). "Pebble has" means both, below.
//
// # Another number of subtasks
//
// A store takes over the databases of all stores before it that had key groups of its own, and has each answer for those (pebble_databases.go).
// What the others have in them is not read, and cut off before the first change. The deltas of before belong to other chains: their entries come
// into memory, and the first snapshot is a fold of them, or a base (Store.complete).
//
// # Why a miss may ask Pebble
//
// An entry leaves memory only when Pebble has its generation (Store.absorbed), so for a key that is not in memory Pebble
// has the newest value, however far the background lags behind. A deleted key stays in memory as a tombstone until then, if Pebble may have it.
// A shard that has never lost a key answers "absent" by itself (shard.incomplete).
//
// A miss costs some microseconds, or the wait for a disk. So once keys are missed, those of the next thousand records are looked up
// together, before the operator asks for them one by one (fetch.go), and table by table (package multiget).
//
// Eviction and garbage collection are one operation, the rebuild of a shard, done between two calls when memory has
// grown: a clock hand goes over the shards, and entries that were not touched since it last came by are left out.
//
// Where an operator keeps its keys for a time only, it says up to when entries have expired, and they leave by the same ways (expire.go).
//
// # Traps
//
//   - A restored database is not read at the start (refill.go): a key comes when it is asked for, the rest when there is time.
//   - Restore reads checkpoints only. Open moves away what is in the folder, since what a crash left there may be newer, older or
//     torn; a file in it is used only if it is known to be one of the checkpoint (local_files.go). The folder carries a marker file, so
//     that a wrong path in a configuration does not cost somebody's files.
//   - Nobody waits for a disk in Open: nothing that it writes needs to be durable but the marker in a new folder, old files go later (sweep.go),
//     and Pebble must not compact before it is done, which its own Open would wait for (compactions.go).
//   - Pebble has no log here (durability comes from checkpoints) and changes reach it as ingested tables only, so that a
//     Pebble checkpoint never misses what sits in a memtable. Look-ups of many keys rely on that too.
//   - Pebble's file names repeat after a restore with other content: uploads carry the name of the run.
//   - A slice from Upsert or Get is valid until the next call on the same table. An operator uses several tables for one
//     record, so nothing moves entries but Tidy, which the subtask calls between two batches.
//   - A failed fsync makes the store unusable (Err): the kernel may have dropped the pages and report success next time.
package statestore
