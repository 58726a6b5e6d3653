package destination

import (
	"context"
	"log/slog"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/tracing"
	"github.com/weirstream/weir/record"
)

// Target is all that an instance and the commands know about the destination of a sink.
type Target struct {
	// Key is the key in the sink's configuration that selects the destination. The compiler sets it.
	Key string
	// Label names the system on the web page, such as PostgreSQL.
	Label string
	// Summary is a line for weir plan, or empty. It must hold no secret.
	Summary string
	// AppendsTo names the place that gets duplicates if a rollback repeats results, or is empty.
	AppendsTo string
	// API is true for an existing HTTP API, whose requests Weir can neither read back nor undo.
	API bool
	// MemoryBytes estimates the buffers on one instance.
	MemoryBytes int64

	// Batch is the number of waiting records that are collected for one write.
	Batch int
	// Atomic is true if a write should hold only whole Kafka transactions.
	Atomic bool
	// Together is true if the destination commits all partitions of the topic at once. One instance
	// then delivers all of them. Such a destination also needs Atomic.
	Together bool
	// Keyed is true if the destination needs only the last record of each key.
	Keyed bool
	// NeedsAllKeys matters if a new destination starts on a topic whose first records were deleted.
	// If it is true, delivery halts, because the keys that have not changed since would be missing.
	// Otherwise the loss is only reported.
	NeedsAllKeys bool

	// KeyColumns are the columns into which the destination decodes each key, if it does. It then
	// takes keys such as 7 and {"id":7} for one row, although Kafka takes them for two.
	KeyColumns []schema.Field
	// Table is nil unless the destination is a table of a database. Such a destination decodes each
	// key into columns, and the table's constraints may need every change in order. The result of
	// Open must then also implement KeyMerger, Retirer and sqltable.Redriver, because callers
	// assert those types.
	Table *sqltable.Spec
	// Files is nil unless the destination is a directory of files.
	Files *files.Target

	// Probe returns an error if this instance gets no answer from the destination. It may be nil.
	Probe func(context.Context) error
	// Open returns the destination, and does no I/O. Its writers must be Resumers, which store
	// their own cursors. Checkpoints store cursors only for a sink that is configured with the
	// option deliver.
	Open func(Env) Destination
}

// Env is what an instance offers to the destination of one sink.
type Env struct {
	// Sink and Topic are the names of the sink and of its topic.
	Sink, Topic string
	Logger      *slog.Logger
	// Tracer may be nil.
	Tracer *tracing.Tracer
	// Files returns a writer of files that uses the instance's scratch directory, S3 server and
	// checkpoint store. The compiler therefore links neither Parquet nor an S3 client.
	Files func(*files.Target) Destination
	// Iceberg returns the writer of an Iceberg table, as Files does for files.
	Iceberg func(*iceberg.Target) Destination
	// Deliveries is nil without a checkpoint store.
	Deliveries Deliveries
	// Tombstones describes the deletions in Topic.
	Tombstones Tombstones
	// NetChanges is true if Topic can have rows that show a part of a change. A JointWriter then writes
	// only the last row of each key, where the table allows that.
	NetChanges bool
	// OpenLog connects to the sink's topic, for a writer that needs records of other partitions.
	OpenLog func(context.Context) (Log, error)
	// Others opens the destinations of the job's other sinks that write a table. They get no writers.
	Others func() []Destination
}

// Log is a connection to the topic of a sink.
type Log interface {
	sqltable.Log
	TopicID() record.TopicID
	// End returns the last stable offset that a partition had at the time of the connection.
	End(partition int32) int64
	// HighWatermarks returns the present high watermark of each partition.
	HighWatermarks(ctx context.Context) ([]int64, error)
	// EpochEnd returns the offset at which the records of a leader epoch end, or math.MaxInt64 if
	// the brokers cannot tell. If a stored position with that epoch lies beyond this offset, the
	// log has been truncated.
	EpochEnd(ctx context.Context, partition, epoch int32) (int64, error)
	Close()
}

// Tombstones describes the tombstones that a job writes to a topic.
//
// A query such as a join can remove a row and add it again while it processes one change. So that a
// database does not delete the row, the tombstone is marked as provisional, and the destination
// skips it. If the key still has no row at the next settled checkpoint, the job writes a second
// tombstone, which does delete. See docs/reference/postgres.md.
type Tombstones struct {
	// Transient is true if the query can remove a row for a moment. OfErrors is true if an
	// expression can fail on a row, which gives a provisional tombstone.
	Transient, OfErrors bool
	// AllHeld is true if the job writes every tombstone as a provisional one first.
	AllHeld bool
}

// Deliveries remembers in the checkpoint store which topics a job has begun to deliver. If a
// destination has no cursor for such a topic, its data may have been copied from elsewhere without
// the cursors. Starting from the beginning would then append the records twice.
type Deliveries interface {
	// Has reports whether any instance has added the topic of p.
	Has(ctx context.Context, p record.Position) (bool, error)
	// Add stores the topic of p durably. It may be repeated.
	Add(ctx context.Context, p record.Position) error
}
