package statestore

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/lsm"
)

// Backend determines where keyed state is kept and how its snapshots are stored.
type Backend string

// The backends.
const (
	// Pebble keeps hot keys in memory over a Pebble database; checkpoints are incremental.
	Pebble Backend = layout.BackendPebble
	// Memory keeps all in memory; a snapshot travels inside the manifest and is limited to InlineLimit.
	Memory Backend = layout.BackendMemory
	// FS keeps all in memory; a snapshot is the whole state in one file.
	FS Backend = layout.BackendFS
)

// InlineLimit bounds the snapshot of one subtask with the Memory backend, in bytes.
const InlineLimit = 5 << 20

// DefaultCacheBytes is the memory for tables where Options names none.
const DefaultCacheBytes = 256 << 20

// backgroundFlushBytes is the size from which a flush may run in the background. A smaller one
// delays its checkpoint by little.
const backgroundFlushBytes = 4 << 20

// Options configures the store of one operator in one subtask.
type Options struct {
	// Backend is Pebble by default.
	Backend Backend
	// Dir is the directory of this store alone; Open empties it. Memory needs none.
	Dir string
	// CacheBytes is the memory for tables beyond which Pebble evicts clean entries; the other
	// backends keep all.
	CacheBytes int64
	// DirtyBytes is the size of changes not yet persisted at which Full reports true; half of CacheBytes by default.
	DirtyBytes int64
	// DeltaBytes is, with Pebble, the size of the changes that are stored as deltas before they are
	// compacted into one delta or flushed to the database. The limit is halved once the tables fill
	// half of CacheBytes. The default is half of CacheBytes. It bounds the data that a restore
	// replays entry by entry, and that eviction must leave in memory.
	DeltaBytes int64
	// TailBytes is, with Pebble, the size up to which small changes are left to a Journal instead of
	// being uploaded. Unless it is 0, every result of Persist must go through Journal.Append.
	TailBytes int
	// FreeRequests is true if the checkpoint store does not charge for each request, as with a
	// directory in place of S3. The Journal saves requests at the price of writing changes several
	// times, so it then gets only the smallest changes.
	FreeRequests bool
	// Volume, if not nil, adds up the changes of the stores that share it. It matters only with
	// FreeRequests, where each uploaded file still costs fsyncs. While those stores have few
	// changes in all, the Journal gets the same changes as without FreeRequests.
	Volume *Volume
	// Compression, if not nil, compresses the deltas. Compressed deltas need plan version 2.
	Compression *Compression
	// Groups is the number of key groups of the job.
	Groups int
	// Subtask is the number of the subtask in the job, Operator the name of the operator.
	Subtask  int
	Operator string
	// Run names this run of the job, and must be different for each Open of a store. Uploads are
	// named Run/Operator/Subtask/…. After a restore, Pebble reuses file names for other content, so
	// with the same Run an upload could collide with an earlier one.
	Run string
	// Ahead, if not nil, uploads during Open the state that is restored entry by entry, as from a
	// savepoint. Otherwise the first checkpoint would have to upload it while its transaction is
	// open.
	Ahead Uploader
	// Shared holds the resources shared with the other stores of the process. If it is nil, the
	// store creates its own.
	Shared *Shared
	// Budget, if not nil, is shared with the other stores of the subtask. CacheBytes is then the
	// store's share of it, and BudgetBytes the sum of the shares of all those stores.
	Budget      *Budget
	BudgetBytes int64
	// Pace, if not nil, lowers the dirty limit of a Pebble store while the checkpoint store is
	// slow, so that a snapshot does not outlast its Kafka transaction.
	Pace *Pace
	// Log is slog.Default() by default.
	Log *slog.Logger

	fs    vfs.FS // Pebble's file system; tests inject faults there
	bases bool   // makes a base where there would be ingested SSTables, for tests
	// alwaysReclaim reclaims space whether or not there is dead data, for tests.
	alwaysReclaim bool
	// alwaysRewrite rewrites the deltas whether or not that shrinks them, for tests.
	alwaysRewrite bool
	// layers limits the ingested SSTables between two bases. Only tests lower it.
	layers int
	// backgroundFlush is the size from which a flush may run in the background. Only tests lower
	// it.
	backgroundFlush int64
}

// uploadName matches the values of Run and Operator that are safe as a part of a file path.
var uploadName = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._-]*$`)

// String names the store in messages.
func (o Options) String() string {
	return fmt.Sprintf("state of operator %s in subtask %d", o.Operator, o.Subtask)
}

// withDefaults returns o with defaults in its unset fields, and without the options that do not
// apply to its backend.
func (o Options) withDefaults() Options {
	if o.Backend == "" {
		o.Backend = Pebble
	}
	if o.CacheBytes == 0 {
		o.CacheBytes = DefaultCacheBytes
	}
	if o.DirtyBytes == 0 {
		o.DirtyBytes = o.CacheBytes / 2
	}
	if o.DeltaBytes == 0 {
		o.DeltaBytes = o.CacheBytes / 2
	}
	if o.Backend != Pebble {
		o.Pace = nil // each snapshot holds the whole state, so a lower dirty limit would not shrink it
	}
	if o.Backend == Memory {
		o.Dir = "" // a restore from files of another backend goes through the system's temporary directory
	}
	if o.Log == nil {
		o.Log = slog.Default()
	}
	if o.layers == 0 {
		o.layers = lsm.MaxSSTables
	}
	if o.backgroundFlush == 0 {
		o.backgroundFlush = backgroundFlushBytes
	}
	if o.fs == nil {
		o.fs = vfs.Default
	}
	return o
}

// Validate reports all invalid options at once. If it returns nil, Open accepts o.
func (o Options) Validate() error {
	o = o.withDefaults()
	var faults []error
	fault := func(bad bool, format string, args ...any) {
		if bad {
			faults = append(faults, fmt.Errorf(format, args...))
		}
	}
	switch o.Backend {
	case Pebble, FS:
		fault(o.Dir == "", "state backend %s needs a directory: set state.dir", o.Backend)
	case Memory:
	default:
		fault(true, "unknown state backend %q: use pebble, memory or fs", o.Backend)
	}
	fault(o.CacheBytes < 1<<20, "state cache of %d bytes is too small: the minimum is 1 MiB", o.CacheBytes)
	fault(o.DirtyBytes < 0, "dirty limit of %d bytes is negative", o.DirtyBytes)
	fault(o.DeltaBytes < 0, "delta size limit of %d bytes is negative", o.DeltaBytes)
	fault(o.Groups < 1 || o.Groups > 1<<16, "%d key groups: must be between 1 and 65536", o.Groups)
	fault(o.Subtask < 0, "subtask %d is negative", o.Subtask)
	for what, name := range map[string]string{"run": o.Run, "operator": o.Operator} {
		fault(len(name) > 128 || !uploadName.MatchString(name),
			"%s %q: must be 1 to 128 letters, digits, dots, dashes or underscores", what, name)
	}
	return errors.Join(faults...)
}

// logger returns Log with the attributes that name the store.
func (o Options) logger() *slog.Logger {
	return o.Log.With("operator", o.Operator, "subtask", o.Subtask)
}

// lsmConfig returns the configuration of the databases, without Fail and Err. A round of TTL
// cleanup examines twice DeltaBytes, so that it keeps up with what the flushes add.
func (o Options) lsmConfig() lsm.Config {
	return lsm.Config{
		Dir: o.Dir, Groups: o.Groups, CacheBytes: o.CacheBytes, CleanupBytes: 2 * o.DeltaBytes, SSTableLimit: o.layers,
		FS: o.fs, Shared: o.Shared, Log: o.logger(),
	}
}
