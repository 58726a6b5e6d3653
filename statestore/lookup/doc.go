// Package lookup reads keys of checkpoints in place, from the checkpoint store. It never touches
// the tables of a running job.
//
// The state of a subtask consists of Pebble databases, and a list of snapshot files, usually deltas,
// whose entries override those of the databases. A read tries the snapshot files, newest first, and
// then the database of the key group. Stored files never change, and consecutive checkpoints share
// most of them. A Cache therefore keeps what it learns about a file for as long as an open State
// names that file:
//
//   - A snapshot file is unsorted. It is read once, divided into pages, and each page gets a hash
//     index of five bytes per entry (index.go).
//   - A database stays open, with a block cache (database.go).
//   - Pages, also those of database files, are in one LRU cache (ranges.go).
//
// # Memory
//
// An eighth of a Cache's memory, and at least 4 MiB, is Pebble's block cache. Indexes take up to
// three quarters of the remainder, and the LRU cache has what they leave. A page for whose index
// there is no room is searched entry by entry. Each open database needs some memory besides.
//
// # Trap
//
// Nothing here keeps the job from deleting the files of an old checkpoint while it is being read. A
// read that needs a deleted file fails with the error that the Cache's [Files] returns for it.
//
// # Terms
//
//   - A handle (record.StateHandle) lists the files of one operator in one subtask at one
//     checkpoint. A blob (record.Blob) is one such file in the checkpoint store.
//   - A base is a stored copy of a Pebble database. A delta is a snapshot file with later changes.
//     Package snapfile has the format of snapshot files, with their blocks and frames.
//   - A page is the piece of a file that is read and cached as one: about pageSize bytes, or one
//     frame of a compressed file.
//   - The prefix of a key is the part by which the indexes find it. It is the whole key, unless
//     Operator.Prefixes has a function for the table.
package lookup
