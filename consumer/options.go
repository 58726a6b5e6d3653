package consumer

import (
	"log/slog"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/record"
)

// Source is one topic to read. Its place in Options.Sources is its index in the plan.
type Source struct {
	Name, Topic string
	// Start says where to begin a partition without a position: kafka.Earliest, kafka.Latest or a
	// time in milliseconds since the Unix epoch.
	Start int64
	// AcceptLoss, unless it is nil, gets the error for a position that cannot be resumed, and reports
	// whether the position may be discarded. Several goroutines may call it at once.
	AcceptLoss func(err error) bool
	// Edit is the ID of the edit, for the errors about a source that has another name or topic.
	Edit string
	// Discovered is true if a pattern selected the topic. Its deletion then ends Run with an error
	// that permits another attempt, which no longer has the topic.
	Discovered bool
}

func (s *Source) accepts(err error) bool { return s.AcceptLoss != nil && s.AcceptLoss(err) }

// Options are what a consumer is built from.
type Options struct {
	Sources []Source
	// Ends has the offset before which each partition ends, by the name of its source. A partition
	// beyond its source's list is not read. A source without a list has no end.
	Ends map[string][]int64
	// Positions are those of the restored checkpoint, and empty at the first start of a job. If a
	// source has positions for only some partitions, the others were added since, and are read from
	// their earliest offset.
	Positions []record.Position
	// Marks has the marks of those positions, from which Gap.Since continues.
	Marks readmark.List
	// Skipped, unless it is nil, returns the offsets of the records to leave out in one partition.
	// start names that partition, and the offset at which reading begins.
	Skipped func(start record.Position) []int64
	// Omits, unless it is nil, reports whether to leave a record out. The goroutine of its lane calls it,
	// perhaps more than once.
	Omits func(r *record.Record) bool
	// Subtasks is the number of lanes, one for each subtask. Owner returns the subtask that reads a
	// partition, or Elsewhere. Wake wakes a subtask, so that it polls its lane.
	Subtasks int
	Owner    func(source, partition int32) int
	Wake     func(subtask int)
	// Compacted, unless it is nil, is called before a fetch passes a gap. If it returns an error, Run
	// ends with that, and no later record of the partition is handed on. Several goroutines may call
	// it at once.
	Compacted func(Gap) error
	// NewProducer, unless it is nil, is called by Lane.Poll with the first offset of each run of records
	// with one producer ID and epoch. In a topic that only one job writes, such a run is a transaction.
	NewProducer func(subtask int, offset int64)
	// Lost, unless it is nil, is called with the error that Source.AcceptLoss has overridden, before
	// any position after that loss is handed on. Several goroutines may call it at once.
	Lost func(source string, cause error)
	// Prefetch bounds the memory of the batches that wait in one lane, in bytes. One fetch may go beyond it.
	Prefetch int
	// FetchBytes is what one fetch asks of a partition, unless the record batches of its topic are
	// larger.
	FetchBytes int32
	// MaxWait is how long a broker may wait for data before it answers a fetch. The default grows to
	// 250ms while the job is idle, which shows in checkpoints that are skipped; see Consumer.maxWait.
	MaxWait time.Duration
	// PausedWait limits MaxWait while a partition is left out of the fetch, because it is paused or its
	// lane is full. When it can be fetched again, it would otherwise have to wait for the end of a
	// long fetch of the other partitions. The default is 5ms.
	PausedWait time.Duration
	// Linger is the delay before the next fetch after a small, non-empty response. One request
	// costs a broker as much as hundreds of records. While a partition may have records waiting at
	// the broker, the delay is at most PausedWait.
	Linger time.Duration
	// Discovery is the interval of partition discovery.
	Discovery time.Duration
	// UnheardAfter is how long metadata requests may get no response before Run fails. 0 means no
	// limit.
	UnheardAfter time.Duration
	// MissingAfter is how long a topic may be missing before Run fails. The default is the constant
	// MissingAfter.
	MissingAfter time.Duration
	Logger       *slog.Logger
}

// Defaults of the options that are zero.
const (
	DefaultPrefetch   = 4 << 20
	DefaultFetchBytes = 512 << 10
	DefaultMaxWait    = 100 * time.Millisecond
	DefaultDiscovery  = time.Minute
	// pausedWait is the default of Options.PausedWait.
	pausedWait = 5 * time.Millisecond
	// littleBytes is the size from which a response is not small, so that Options.Linger does not
	// delay the next fetch.
	littleBytes = 64 << 10
	// maxFetchBytes limits the size of one response over all partitions. It also limits the fetch size
	// of one partition, which doubles whenever a record batch does not fit.
	maxFetchBytes = 64 << 20
	// maxBatchBytes limits the decompressed size of one record batch, as a guard against
	// decompression bombs. Brokers accept batches of 1 MiB by default, and larger ones are rare.
	maxBatchBytes = 128 << 20
	// batchRecords is the most records that are handed on at once: enough to spread the cost of a hand-over, few enough to
	// stay in a core's cache on their way through the operators.
	batchRecords = 2048
	// A batch of large records fills that cache before it has batchRecords. If its records average
	// at least wideRecord bytes, it takes no further Kafka record batch once it has wideBatch
	// bytes.
	wideRecord, wideBatch = 768, 96 << 10
)

func (o *Options) setDefaults() {
	if o.Prefetch == 0 {
		o.Prefetch = DefaultPrefetch
	}
	if o.FetchBytes == 0 {
		o.FetchBytes = DefaultFetchBytes
	}
	if o.MaxWait == 0 {
		o.MaxWait = DefaultMaxWait
	}
	if o.PausedWait == 0 {
		o.PausedWait = pausedWait
	}
	if o.Discovery == 0 {
		o.Discovery = DefaultDiscovery
	}
	if o.MissingAfter == 0 {
		o.MissingAfter = MissingAfter
	}
	if o.Lost == nil {
		o.Lost = func(string, error) {}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
}

func (o *Options) topics() []string {
	var all []string
	for _, s := range o.Sources {
		all = append(all, s.Topic)
	}
	return all
}

// Elsewhere is the owner of a partition that another instance reads.
const Elsewhere = -1

// StartAt returns the Start of a source for a time.
func StartAt(t time.Time) int64 { return t.UnixMilli() }

// The values of Source.Start other than a timestamp.
const (
	StartEarliest = kafka.Earliest
	StartLatest   = kafka.Latest
)
