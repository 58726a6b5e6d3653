// Package sqlsink writes the records of a topic to a table of a database, exactly once.
// docs/connectors/jdbc.md describes the behavior.
//
// # Terms
//
//   - A change is a record as it affects the table: an upsert or insert, or for a tombstone a delete.
//   - The target is the sink's configuration, a sqltable.Spec. Its known fields are the parts of the
//     key and the fields of the value that the compiler knows. If the target is Open, a value may
//     have further fields. A part of a key is the value for one key column.
//   - The description of the table is what the sink has read from the database's catalog (type
//     table). It is cached, and can be stale.
//   - A record is refused if it does not fit the table, or if the server does not accept its row. It
//     is rejected if it is stored in the optional table of rejects. A redrive, started by
//     weir dlq redrive, writes rejected records to the sink's table again.
//   - A record is taken once the writer has written, skipped, rejected or parked it (see below).
//   - A cursor is a partition's position in the topic, as the table weir_offsets stores it.
//   - Spellings are different Kafka keys that stand for one row, as 070 and 70 do in an integer
//     column.
//   - To settle parked keys is to retry them until none makes progress (trial.settle). This is
//     unrelated to settled checkpoints.
//   - The prefixes my and pg mark the code for MySQL (with MariaDB) and for PostgreSQL.
//
// # Dialects
//
// The files postgres*.go and mysql*.go each provide a dialect, a session and a codec. The
// other files have the rules, and use no driver. Their statements are standard SQL with parameters
// such as $1. The tests in acceptance_integration_test.go run against each database.
//
// # Fencing
//
// The table weir_offsets has a row for each partition. Each transaction first moves that row from
// the offset that its writer expects to the offset after the batch, and then writes the batch. If
// the row has another offset, the transaction ends and the writer returns destination.ErrMoved.
// This one rule covers an old writer, a commit whose response was lost, and a restored backup.
// Writers need no epoch: they all read the same committed records, so any of them may win.
//
// A paused writer can hold the lock on its offset. Its session is ended after the timeout, by the
// server or by the next writer.
//
// # Whole checkpoints
//
// Package deliver may give all partitions to one joint writer, in batches that end at a checkpoint
// (joint.go). Its transaction locks and compares the rows of all partitions first, and moves them last.
// It leaves out the values that a later record of the key replaces, if the query can write transient
// rows and no constraint needs them (net.go).
//
// # Added partitions
//
// A key can move when its topic gains partitions, while older values of it are still unwritten in
// its old partition. If those were written last, the table would keep an outdated row. If the
// partition count grows to a multiple, keys move only to new partitions. The predecessors of a
// partition are those from which its keys may have come (growth.go). Before its first write, a
// writer waits until each predecessor is written up to the end offset that it had when this writer
// started (Resume).
//
// A predecessor has a lower number, so writers cannot wait in a cycle. The rule needs no record of
// earlier partition counts, so it also holds for a table that is restored or filled again. A change
// that a predecessor has parked is dropped before a newer record of its key is written.
//
// # Order
//
// A table with a key ends up with the same rows as if each change had been a statement of its own.
// The catalog tells how many changes can share a statement without altering that result (grouping).
//
// The job marks a tombstone as provisional if the row may return (package deletion). A writer skips
// such a tombstone, because either the row or a repeated tombstone follows. respelled.go handles
// the case that another spelling of the key writes the same row meanwhile.
//
// # Parked changes
//
// The job keeps changes in order only within each key. So the change that frees a unique value, or
// adds the row to which a foreign key refers, can arrive after the change that needs it. If a
// constraint between rows refuses a change of a table with a key, the writer parks the change: it
// sets the change aside and goes on with other keys. A later change of the key replaces it, and the
// writer retries it from time to time (parking.go). Only a partition with parked changes uses SQL
// savepoints, to undo a single failed statement (trial.go).
//
// The transaction that moves on past a parked change stores that change's offset (parked_store.go).
// The transaction that finally writes the change deletes that offset. After a restart, the writer
// reads the partition again from the oldest parked change, and takes only the parked ones.
//
// Changes that retries do not resolve get a search: one transaction for all partitions and tables
// (search.go). It orders the changes by what they wait for (waits.go), and breaks cycles (cycles.go)
// in ways that cost the application nothing (cycle_rules.go). A conflicting change is rejected only
// once the job's own topics have nothing left that could end its conflict (expiry.go).
//
// # Existing rows
//
// With ON CONFLICT DO NOTHING, the sink only inserts, and skips the records whose rows exist (keep.go).
//
// # The user's SQL
//
// A sink can run its own statement for each record, or its own assignments for an existing row (own.go).
//
// # Refused records
//
// An error of the server identifies the refused row only in free text. The writer therefore halves
// the batch until the bad record is alone. Each half is a transaction of its own, so the search
// also finds the violation of a deferred constraint. The session's method blame decides whether the
// row or the table's definition is at fault, and Sink.Redrive writes rejected records again.
//
// # Comparisons
//
// Sink.Compare compares the table with its topic for weir verify (compare.go), and repairs it for
// weir rebuild (table_repair.go). No delete of a repair cascades, whether it comes from there or
// through the topic (cascade.go).
//
// # Goroutines
//
// The joint writer converts its next batch in a goroutine of its own. The writers of a Sink share its
// connections and its view of the table.
package sqlsink
