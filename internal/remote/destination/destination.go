// Package destination is the contract between package deliver, which reads a sink's topic back, and
// the systems that receive the records.
//
// Package deliver owns Kafka, the assignment of partitions, the retries and the status. A
// destination owns its connections, the size of its writes, and the moment at which records become
// durable. A destination may take records long before that moment, as one that rolls files does.
//
// A cursor is the position in a partition of the sink's topic before which all records are durable
// in the destination. Delivery continues there after a restart. A writer has "taken" a record once
// it is responsible for it, and "refuses" a record that it cannot write.
package destination

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// Destination receives the records of one sink on one instance, for one attempt.
type Destination interface {
	// Writer returns the writer of a partition. It does no I/O.
	Writer(partition int32) Writer
	// Close releases the connections. No writer is in use any more.
	Close()
}

// OriginAware is a Destination that tells topics of the same name in different Kafka clusters
// apart. Package deliver tests for this interface, and tells other destinations nothing about the
// cluster.
type OriginAware interface {
	Destination
	// SetOrigin tells the destination which Kafka cluster the topic is in. It is called before
	// Resumer.Resume, while no writer is in use.
	SetOrigin(Origin)
}

// KeyMerger is a Destination in which different Kafka keys may name the same row. The tombstone of
// one key can then delete the row of another. Package repair asks for that after it has deleted
// keys, waits until the tombstones are applied, and writes the rows again.
type KeyMerger interface {
	Destination
	// MergesKeys reports whether different keys of this sink can become one row, as 070 and 70 do in
	// an integer column.
	MergesKeys(ctx context.Context) (bool, error)
	// HasWritten reports whether all records before the positions in ends are durable. ends is not
	// empty.
	HasWritten(ctx context.Context, ends []record.Position) (bool, error)
}

// Origin describes where a topic is.
type Origin struct {
	// Cluster is the ID of the Kafka cluster. Clusters that start from one image can share it.
	Cluster string
	// Ledger is the ID of the job's ledger topic, which differs also in such clusters. It may be zero.
	Ledger record.TopicID
	// AcceptsLoss is true if --accept-loss names the topic.
	AcceptsLoss bool
}

// Writer receives the records of one partition in order. One goroutine uses it at a time.
//
// Checkpoints store the cursor of a plain Writer, which therefore gets a record at least once.
type Writer interface {
	// Write takes one or more of the first records of b. It must copy the records that it keeps.
	// After an error it has taken none, and it gets the same batch again.
	//
	// A quiet partition gets an empty batch every few seconds. The writer can then complete a file,
	// or check its stored cursor.
	//
	// Write starts no request after ctx has ended. A request in flight may go on until the second
	// context, requests, ends.
	Write(ctx, requests context.Context, b Batch) (Progress, error)
}

// Resumer is a Writer that stores its cursor atomically with the records, and so applies each
// record exactly once. Checkpoints hold nothing for it.
type Resumer interface {
	Writer
	// Resume discards the records that are not durable, and returns the stored cursor. If none is
	// stored yet, it returns the position first. Resume precedes the first Write, and each new read
	// of the topic. No other writer of the destination is in use meanwhile.
	//
	// The next batch starts at the returned cursor, unless an administrator has accepted a loss.
	//
	// ends has the high watermark of each partition that the job writes, on any instance. It was
	// read before this call, so another writer may since have moved the cursor beyond it. After
	// ErrMoved, Resume is called again with newer ends.
	Resume(ctx context.Context, first record.Position, ends []int64) (record.Position, error)
}

// Flusher is a Writer that takes records before they are durable. Package deliver tests for this
// interface, and never flushes any other writer.
type Flusher interface {
	Writer
	// Flush makes all taken records durable, and returns the cursor. It may be repeated after an error.
	Flush(ctx context.Context) (record.Position, error)
}

// Batch holds consecutive committed records of a partition.
type Batch struct {
	Records []record.Record
	// Next is the position after Records, and after any transaction markers that follow them.
	Next record.Position
	// Undecodable has, by offset, the errors of records that do not match their schema. Such a record
	// keeps its bytes, and the writer must refuse it.
	Undecodable map[int64]error
	// Starts has the offsets at which Kafka transactions begin, in order. It is empty unless the
	// destination applies them atomically.
	Starts []int64
	// Unfinished is true if the batch has reached its limit, so that its last transaction may go on in
	// the next one. It is false unless the destination applies transactions atomically.
	Unfinished bool
	// Checkpoint is the checkpoint that has committed the last of Records, or a later one. It is 0
	// if that is unknown, as without transactions.
	Checkpoint record.CheckpointID
}

// StartOf returns the index of the first record in the transaction of record i. It returns 0 if that
// transaction began before the batch, or if Starts is empty.
func (b Batch) StartOf(i int) int {
	earlier, _ := slices.BinarySearch(b.Starts, b.Records[i].Offset+1)
	if earlier == 0 {
		return 0
	}
	return slices.IndexFunc(b.Records, func(r record.Record) bool { return r.Offset >= b.Starts[earlier-1] })
}

// Whole shortens a write of the first n records so that it ends with a Kafka transaction, and
// returns the new count. It returns n if that is the whole batch, or if no transaction ends among
// those records.
func (b Batch) Whole(n int) int {
	if n == len(b.Records) {
		return n
	}
	return cmp.Or(b.StartOf(n), n)
}

// Decodable counts the records before the first undecodable one, up to limit. If the batch begins
// with an undecodable record, it returns 0 and that record's error.
func (b Batch) Decodable(limit int) (n int, err error) {
	for n < min(len(b.Records), limit) && b.Undecodable[b.Records[n].Offset] == nil {
		n++
	}
	if n == 0 && len(b.Records) > 0 {
		err = b.Undecodable[b.Records[0].Offset]
	}
	return n, err
}

// After returns the position after the first n records. n is 0 only for an empty batch. The result
// keeps the leader epoch of b.Next, which may be that of a later record. That is harmless for the
// detection of truncation: the later epoch ends at or after this offset, unless the log is
// truncated.
func (b Batch) After(n int) record.Position {
	at := b.Next
	if n < len(b.Records) {
		at.Offset = b.Records[n-1].Offset + 1
	}
	return at
}

// Progress is the result of a Write.
type Progress struct {
	// Taken is the number of records that the writer has taken from the batch.
	Taken int
	// Rejected is the number of records that the destination has set aside permanently.
	Rejected int
	// LeftAlone is the number of taken records that were skipped, because their rows exist.
	LeftAlone int
	// Deferred is the number of taken records that are neither written nor rejected yet, such as
	// parked ones (see Parks). A later Write counts them by returning a negative number. The status
	// adds Taken - Rejected - LeftAlone - Deferred to its count of written records.
	Deferred int
	// Cursor is the position before which all records are durable.
	Cursor record.Position
	// Parks is true while the writer has parked records: records that the destination has refused
	// for now, and that the writer tries again while it takes later ones. The writer then gets an
	// empty batch sooner.
	Parks bool
	// Conflict is nil unless a parked record has waited so long that it needs attention.
	Conflict *Conflict
}

// Conflict is a record that a destination keeps refusing, while it takes later ones.
type Conflict struct {
	Offset int64
	Since  time.Time
	Cause  error
}

// ErrMoved is returned by the Write of a Resumer whose stored cursor is not the expected one. The
// cause is another writer, a commit whose response was lost, or a restored backup.
var ErrMoved = errors.New("the stored offset has changed")

// ErrWaiting is returned by a Write that must follow the writes of another partition. It is not a
// failure: the partition only lags.
var ErrWaiting = errors.New("another partition must be written first")

// UnusableError is returned by Resume if the destination lacks a feature that the sink needs. The
// sink then halts for the rest of the attempt, and its records wait in the topic.
type UnusableError struct{ Cause error }

// Error returns the text of the cause.
func (e *UnusableError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *UnusableError) Unwrap() error { return e.Cause }

// Error is a failed Write with advice for the retry. Any other error is retried after a pause.
type Error struct {
	Cause error
	// Refused is true if the first record of the batch is the cause.
	Refused bool
	// AtOnce is true if the next Write tries something else, and so needs no pause.
	AtOnce bool
	// RetryAfter is the shortest pause.
	RetryAfter time.Duration
}

// Error returns the text of the cause.
func (e *Error) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }
