// Package deliver reads the committed records of a sink's topic back, and passes them to a service,
// a database, files or a Go program. Package destination has the contract.
// docs/connectors/destinations.md, docs/connectors/jdbc.md and docs/connectors/filesystem.md
// describe the behavior.
//
// # Cursors
//
// A cursor is the next offset to deliver from one partition. Each partition belongs to one subtask,
// and so to one instance. A destination that commits its partitions together has them all on one.
//
// Every kind of destination except a service stores its own cursors. The reader asks for them
// whenever it starts to read, and starts again when a writer finds that the stored cursor is no
// longer the one that it expects.
//
// Checkpoints store the cursors of a service. Package restore decides at which cursors an attempt
// starts. A subtask's acknowledgement of a checkpoint carries its cursors (Group.Snapshot), and the
// coordinator writes them into the manifest (Cursors). A cursor passes only committed records, so
// it is valid in any checkpoint and needs no barrier.
//
// # Whole checkpoints
//
// A database table with a key has one writer for all its partitions, whose transactions end at cuts. A
// cut has the offsets at which a settled checkpoint ends in the topic. The coordinator collects the cuts
// (cuts.go), and Group.SetCuts passes them to the reader (whole.go).
//
// # Goroutines
//
// A Group has one reader for each sink. A reader runs a consumer, one goroutine for each partition,
// one that measures the lag, and one that checks for compaction. It has its own connections to
// Kafka, because a broker answers the requests of a connection in order and the sources must not
// wait for it. The reader of a table with whole checkpoints has one more goroutine, which writes.
//
// # Failures
//
// No failure of a destination or of a reader ends the attempt. A reader retries and shows the cause
// in the status. A partition whose records are gone or unreadable is halted until the next attempt.
//
// # Terms
//
// A destination is keyed if it keeps one row for each key, and so needs only the key's last record.
// A writer has taken a record once it is responsible for it, which may be long before the record is
// durable. A lane is the consumer's queue of fetched records for one partition. A note is a short
// text in the checkpoint store that belongs to no checkpoint (checkpoint.Notes).
//
// Many functions take two contexts, named ctx and calls. The end of ctx stops reading, and no
// further request to the destination starts. A request that is in flight may go on until the second
// context ends.
package deliver
