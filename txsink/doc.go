// Package txsink writes results to Kafka, exactly once.
//
// # One transaction for all
//
// Each subtask writes through its own handle on the Writer, called a lane. All lanes write with one
// identity (transactional id, producer id, epoch) at a time. Each output partition has one lane that
// writes to it, so sequence numbers never conflict. The coordinator alone opens and ends
// transactions (Transactions). A checkpoint barrier brings each lane the next identity, and the lane
// reports when Kafka has acknowledged all its records from before that barrier.
//
// # Data flow of the writer
//
// Lane.Write accumulates records by partition. A batch is sealed and queued when it is full or
// flushed. The type queue (partition.go), a state machine, decides which batches may be sent. A
// sender goroutine for each broker packs the ready batches of its partitions into one request.
// Responses arrive on the connection's reader goroutine and go through Writer.answered. That method
// never calls a method of a connection, so the reader does not wait for network I/O there. The
// manager goroutine finds the leaders of the partitions.
//
// # The witness
//
// Each transaction also contains one commit record, the witness, in the job's commit-log topic, the
// ledger. After a crash, only the witness shows whether the transaction was committed. Kafka's
// responses to a repeated EndTxn do not (see recovery.go).
//
// # Terms
//
// A slot is one of the job's transactional IDs, which checkpoints use in turn. A marker is the
// control record with which Kafka ends a transaction in one partition. Until then, the transaction
// is undecided in that partition. To repair a transaction is to write a marker that a broker has
// lost (markers.go). Comments that cite a rule by its number refer to DESIGN.md.
//
// An identity is a transactional ID with a producer ID and an epoch; each transaction has its own.
// A stray is a transactional ID that an earlier run with more slots has left. A transaction hangs
// in a partition that has its records but not its marker. An intent is the record in the ledger
// that announces a repair (intent.go). A period is the writes of one lane to one transaction.
//
// Calls of planted.Is switch on deliberate bugs, with which tests show that they detect them. They
// are constant and false in a normal build.
package txsink
