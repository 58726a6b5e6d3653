// Package checkpoint keeps checkpoints where they outlive the instances: files in a store, and a
// manifest for each checkpoint that names them.
//
// # Data flow
//
//	statestore ── Upload ──▶ Catalog ──▶ Store: <job>/shared/<run>/…                 (state, shared by checkpoints)
//	coordinator ─ Write ───▶ Catalog ──▶ Store: <job>/chk-<id>-<run>/manifest.json   (positions, state handles)
//	              location and digest of the manifest ──▶ the witness in Kafka's transaction
//	recovery ──── Read, Verify, Download ◀── Catalog ◀── Store
//	after commits ── Collect ──▶ Catalog: manifests beyond the retention first, then blobs that none refers to
//	savepoints ───── Pin, WriteSavepoint ──▶ Store: <job>/savepoints/<name>/…     (self-contained, kept until deleted)
//
// A manifest describes a prepared checkpoint. Only the witness, the commit record in Kafka, proves
// that it was committed. The store may therefore be ahead of Kafka, and never drops a file that the
// last committed checkpoint or a later one may need.
//
// # What is durable when
//
// Store.Create returns when content and name survive a power cut: content first (written under
// another name, fsync), then the name (hard link, which fails if the name is taken), then the
// directory (fsync). Readers therefore see a file whole or not at all, and two writers of one name
// cannot both win.
//
// To save time, a Catalog runs some of these fsyncs concurrently (dir_overlap.go). A manifest still
// appears whole or not at all. A file of state may be partial after a power cut, but only if its
// upload had not returned, so no manifest names it.
//
// In a bucket, an object is created by one request, or by the last request of a multipart
// upload, on the condition that its name is free. A request whose response was lost is retried, and
// succeeds if the name already has the same content. If a server lacks conditional writes, the
// store checks before and after each write. That misses one race: two concurrent writers of
// different content under one name may both succeed, and the last write wins. The files of
// checkpoints are safe from that race, because no two runs of a job use the same file name.
//
// In a Kafka topic, a file exists once all in-sync replicas have its entry; see package kafkastore.
// That package relies on the layout above to tell the names that only one process creates from those
// for which several processes may race.
//
// # Traps
//
//   - A hard link shares bytes. Uploads link files that their owner promises never to change;
//     Pebble keeps that promise for its SSTables and unlinks them when obsolete, which leaves the
//     link intact. Pebble appends to some other files, but puts copies of those into its
//     checkpoints, so linking them is safe too.
//   - After a restore, Pebble reuses file names for other content, so every stored name includes
//     the name of the run. Create refuses other content under a taken name, so a mistake shows at
//     once.
//   - A collector cannot know that another run is dead, especially if its own process was paused
//     for an hour. A run's name therefore includes its attempt, and a collector removes orphaned
//     blobs only of attempts before its own.
//   - S3 listings may be stale. A collection therefore stops if the committed checkpoint is not
//     listed. Recovery reads the manifest that the witness names directly. A listed file that no
//     longer exists is not an error.
//   - Once a run's checkpoints stop referring to a blob, no later one refers to it again. A blob
//     that only removed manifests refer to is therefore garbage. A blob that no manifest has
//     referred to yet may belong to a checkpoint in progress.
//
// # What else the store holds
//
// The commands and the instances of a job share no other durable place, so the store also has small
// JSON documents: the requests of weir rebuild and of a rollback, the records of upgrades, and
// notes about the input. This package only encodes and validates them. Their rules are in
// sidecar/internal/state/repair, whose package comment follows one rebuild from start to end.
//
// # Terms
//
//	run        One attempt in one process. Its name is part of the names of its files.
//	revision   The identifier of one version of the pipeline. An edit gives the job another one.
//	pin        A file that keeps a checkpoint from being collected while somebody reads it.
//	repair     A rebuild or a rollback. The job replays its input with the right pipeline, and then
//	           corrects the rows in its upsert topics that differ from the result.
//	cut        The offsets that the job had reached when the repair began. The replay ends there.
//	horizon    The time from which Kafka still has the input. A rebuild cannot compute earlier rows
//	           again, so it leaves them as they are.
//	kept       Left out of a repair. A kept query continues with the state and the rows that it had.
//	former     From before the edit or the repair, as in "the former pipeline".
//	settled    A checkpoint is settled if its results reflect all input before its offsets, apart
//	           from records that wait for the watermark.
//	appendix   The part of a manifest that relates it to the output topics; see [Written].
//	blob       A stored file, named together with its size and digest (record.Blob).
//	handle     The entry of a manifest for the state of one operator in one subtask. It names blobs,
//	           or has the state inline.
//	document   One of the small JSON files above, with a version and a digest (document.go).
//	collect    To remove old checkpoints, and the blobs that no remaining manifest needs (collect.go).
//	sweep      To remove what a dead writer has left: temporary files, or a part of a savepoint.
//	token      The last part of a pin's name. Files that are stored under it stay while the pin lives.
//	query      The part of a pipeline that computes one output topic.
//	head start The state that weir rebuild computes beside the running job (head_start.go).
//	position   The point at which a source resumes reading one partition (record.Position).
//	clock      The event times and the watermark that a position stores for its partition.
//	cursor     The next offset that a sink copies from its topic to a destination, such as PostgreSQL.
//	redrive    To write a dead letter to an input topic again, with weir dlq redrive.
//
// Calls of planted.Is and failpoint.Pass are hooks with which tests inject bugs and crashes.
package checkpoint
