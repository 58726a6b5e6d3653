// Package sqlsink writes the records of a topic to a table of a database, exactly once.
// docs/connectors/jdbc.md describes the behavior.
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
// # Added partitions
//
// A key can move when its topic gains partitions, and an upsert must apply its old values first. If
// the count grows to a multiple, keys move only to new partitions. So the first write of a partition
// waits until its predecessors have reached the ends that they had at Resume. A predecessor has a
// lower number, which rules out a cycle. The rule needs no history, so it also holds for a table that
// is restored or filled again. A change that a predecessor has parked is dropped before its key is written.
//
// # Order
//
// A table with a key ends as if each change had been a statement of its own. The catalog tells how
// many changes can share a statement without altering that result (grouping).
//
// A writer skips a provisional tombstone, because the row or a repeated tombstone follows. Another
// Kafka key may write the same row meanwhile (respelled.go).
//
// # Parked changes
//
// The job keeps only the order of each key. So the change that frees a unique value, or adds a
// parent, can arrive after the change that needs it. If a constraint between rows refuses a change
// of a table with a key, the writer parks the change: it sets the change aside and goes on with
// other keys. A later change of the key replaces it, and the writer retries it from time to time
// (parking.go). Only such a partition uses savepoints (trial.go).
//
// The transaction that passes a parked change stores its offset (parked_store.go), and the one that writes
// it deletes that offset. After a restart, the writer reads the partition again from the oldest parked
// change, and takes only the parked ones. Changes that wait for each other are written in one transaction
// for all partitions and tables (search.go, cycles.go).
//
// # Refused records
//
// A server tells only in the words of a message which row it has refused. The writer therefore
// halves the batch until the record is alone. Each half is a transaction of its own, so the search
// also finds the violation of a deferred constraint. blame tells a bad row from a bad table, and
// Sink.Redrive writes rejected records again.
//
// # Goroutines
//
// The package starts none. The writers of a Sink share its connections and its view of the table.
package sqlsink
