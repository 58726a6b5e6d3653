// Package statestore keeps keyed state: tables in memory, a Pebble database below them, and
// snapshots at barriers. A Store belongs to one operator in one subtask, because a barrier reaches
// the operators of a subtask at different times.
//
// # Terms
//
//   - The cache is the tables in memory. The cold tier is the Pebble database below them. A flush
//     writes entries from the cache into the cold tier, after which the cache may evict them.
//   - Changes are dirty until a snapshot has persisted them, which means stored them for a
//     checkpoint. At the dirty limit (Options.DirtyBytes) the subtask stops taking input.
//   - A handle (record.StateHandle) is the entry of one store in a checkpoint's manifest. It lists
//     the store's files, each as a record.Blob, and may carry a little state inline.
//   - A snapshot file is Weir's own format for a list of entries. A delta is a snapshot file with
//     changes only. A base is a copy of the Pebble database. A Pebble handle lists a base, SSTables
//     to ingest on top of it, and deltas; each may be missing (package internal/chain).
//   - The tail is the newest changes of a store while they are too few for a file of their own. The
//     Journal stores the tails of all stores together.
//   - A local copy is a directory within Options.Dir that keeps the files of a recent checkpoint,
//     so that a restore need not download them.
//
// # Data flow
//
//	operator ── Upsert ──▶ Table ─▶ one shard per key group         owner goroutine
//	                                  │ barrier n: Freeze
//	                                  ▼
//	                               Snapshot                         background goroutine
//	                                  │ Persist
//	                                  ├─ pebble: a delta, ingested SSTables or a base ─▶ upload
//	                                  │          or few changes inside the handle ─▶ Journal
//	                                  ├─ fs:     one snapshot file ─▶ upload
//	                                  └─ memory: one snapshot file inside the handle
//
// The owner goroutine is the subtask's loop. The background goroutine calls Persist for one
// snapshot after the other. Open reads the handles of any backend and any number of subtasks, so a
// job can change its backend or its parallelism when it restores a checkpoint.
//
// Stored state can also be read without a job. Walk visits every entry of a checkpoint in order,
// for savepoints and state migration. Find and package lookup read keys of a checkpoint in place,
// and Sorted does the same for a savepoint. DumpFile writes a snapshot file, which the API calls a
// dump.
//
// # Why the background needs no lock
//
// Every change belongs to a generation, and Freeze ends the current one. A snapshot holds the
// slices of each shard as they were at that moment. The owner changes an entry in place only if no
// pending snapshot reads it: the entry is of the current generation, was added after the last
// freeze, or is of a generation that is persisted. The background publishes the last persisted
// generation atomically, after its last read. In every other case the owner writes a copy. The
// documentation of internal/memtable has the full argument, which also covers the index, the list
// of changed entries and the reuse of replaced entries.
//
// # Packages
//
// Each package below internal imports only packages that come after it in this list:
//
//	journal     the small changes of all stores of a job, in shared files
//	chain       the Pebble backend: what an incremental checkpoint consists of, and its restore
//	handlescan  reads a stored handle of any backend entry by entry
//	lsm         the Pebble databases of a store, and the flush of memory into them
//	blob        large values outside of Pebble, their index and their garbage collection
//	memtable    the tables in memory, eviction, and frozen views
//	storedir    the local directory of a store, local copies of checkpoints, and downloads
//	snapfile    the snapshot file format
//	shares      the division of the cache among the stores of a subtask
//	diskio      local file I/O: fsync failures, buffering, and the limit on open files
//	layout      stored names, key encoding and format versions
//
// # Traps
//
//   - A slice from Upsert or Get is valid until the next call on the same table. An operator may
//     hold slices of several tables at once, so a call on one table never moves the entries of
//     another. Eviction and compaction wait for Tidy, which the subtask calls between batches.
//   - Open does not read a restored database. A key is loaded when it is asked for, and Refill loads
//     the rest when the subtask is idle.
//   - A restore reads checkpoints only. What a crash left in the directory may be newer, older or
//     torn, so a local file is used only if it is known to be one of the checkpoint.
//   - Open waits for no fsync, except that of the marker file in a new directory. It deletes old files
//     in the background, and Pebble starts no compaction until the store is open.
//   - A failed fsync makes the store unusable (Err): the kernel may have dropped the pages, and would
//     report success next time.
package statestore
