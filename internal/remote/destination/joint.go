package destination

import (
	"context"

	"github.com/weirstream/weir/record"
)

// Joinable is a Destination that can write several partitions in one transaction. Package deliver
// uses that to end each transaction at a settled checkpoint.
type Joinable interface {
	Destination
	// Join returns the writer of all partitions. It is called at most once, before any I/O. The
	// Resumer of each partition then keeps that partition's cursor, but its Write is not called.
	Join() JointWriter
}

// JointWriter writes the records of all partitions. One goroutine uses it at a time.
type JointWriter interface {
	// WriteAll writes the parts, which are in the order of their partitions, in one transaction if
	// it can. The contexts are those of Writer.Write. After an error, it has taken nothing.
	//
	// isWhole is true if the parts cover all partitions, and end at the same checkpoint.
	WriteAll(ctx, requests context.Context, parts []Part, isWhole bool) (Result, error)
	// RereadsUntil returns the offset before which w has taken all records before its last Resume.
	// It reads them again only to find the parked ones, so they need not wait for a checkpoint.
	RereadsUntil(w Writer) int64
	// Net returns records without those that a later one makes needless, in the same order. The
	// records belong to one partition and one transaction of the destination. Net does not change them.
	Net(ctx context.Context, records []record.Record) ([]record.Record, error)
}

// Part has the records of one partition for a JointWriter. Its batch may be empty.
type Part struct {
	Writer Writer
	Batch
}

// Result is the result of JointWriter.WriteAll.
type Result struct {
	// Outcomes has an entry for each part.
	Outcomes []Outcome
	// IsSplit is true if the transaction has left records to the next one for lack of time.
	IsSplit bool
}

// Outcome tells what has become of one Part.
type Outcome struct {
	// Progress is nil if the part was left as it is.
	Progress *Progress
	// Err tells why the partition cannot go on after the taken records, as an error of
	// Writer.Write does. It does not concern the other partitions.
	Err error
}
