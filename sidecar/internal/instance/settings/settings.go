package settings

import (
	"log/slog"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/internal/remote/tracing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// Settings are what an instance runs with.
type Settings struct {
	// Job names the job: its ledger, consumer group and transactional ids carry the name.
	Job string
	// Instance names this process in logs and the status.
	Instance string
	// Version is the version of Weir that this process runs.
	Version  string
	Kafka    kafka.Options
	Timeouts Timeouts
	// Discovery is the interval of partition discovery.
	Discovery time.Duration
	// AcceptLoss has the losses that an administrator has accepted, as values of package consent.
	AcceptLoss []string
	// Restore selects the checkpoint or savepoint to start from, and the state that may be dropped.
	Restore Restore
	// TakeOver skips the check for another active instance at startup.
	TakeOver bool
	// Group is the consumer group that shows the job's offsets. Ledger is the topic that records
	// which checkpoints are committed.
	Group, Ledger string
	// AllowUnverified permits exactly-once on brokers that do not verify transactional writes.
	AllowUnverified bool
	// Bounded declares that no record will be added to the input, so its end closes all windows. It
	// is for trial runs of a single instance, whose checkpoints are thrown away.
	Bounded bool
	// Until makes the job a bounded run, which ends when its input is processed. It is "" or a
	// result of sidecar.ParseUntil.
	Until string

	// Cluster is nil for a job with a single instance.
	Cluster    *Clustering
	Checkpoint Checkpointing
	Savepoints SavepointSchedule
	State      State
	// S3 tells how sinks with files reach their buckets. Its Bucket and Prefix are not used.
	S3 s3store.S3Options
	// Cloud tells how they reach those of Google and Azure.
	Cloud cloud.Access
	// Memory is the memory limit of the instance in bytes, or 0 for none.
	Memory  int64
	Buffers Buffers
	// Subtasks is the number of goroutines that process records, in all instances together.
	Subtasks int
	// FitsTopics lets a job without a cluster run fewer subtasks if its topics have few partitions.
	FitsTopics bool

	// Warnings describe likely mistakes in the pipeline file. The job logs and shows them.
	Warnings []string
	// Advice has the warnings that a correct pipeline can have too. The job only logs them.
	Advice []string
	// Credentials are the files whose expiry or failed rotation the job reports.
	Credentials secret.Inventory

	// Graph is the compiled pipeline. After UseVariant it is a variant of that, which is then in Compiled.
	Graph, Compiled *topology.Graph
	// Restart bounds the pause between two attempts.
	Restart Restart
	Logger  *slog.Logger
	// Tracer is nil if tracing is off. The job starts and stops it.
	Tracer *tracing.Tracer
}

// Timeouts bound how long the job waits for others.
type Timeouts struct {
	// Start is for brokers, topics and the checkpoint store at a start.
	Start time.Duration
	// Transaction is the time after which the brokers abort a transaction that nobody ends.
	Transaction time.Duration
	// Shutdown bounds a graceful shutdown, from the signal to the end of Run.
	Shutdown time.Duration
	// Missing is how long a topic may be gone; 0 means consumer.MissingAfter.
	Missing time.Duration
}

// Checkpointing configures how often checkpoints are taken and where they are stored.
type Checkpointing struct {
	Interval time.Duration
	Store    checkpoint.Location
	// IdleInterval replaces Interval while the job reads no records. Zero keeps Interval.
	IdleInterval time.Duration
	// Keep is the number of committed checkpoints that are kept.
	Keep int
	// InFlight is the maximum number of checkpoints that are triggered and not yet committed.
	InFlight int
	// Alignment determines when barriers become unaligned.
	Alignment task.Alignment
	// Transactions is the number of transactional ids; 0 means at least once.
	Transactions int
}

// SavepointSchedule configures scheduled savepoints.
type SavepointSchedule struct {
	// Every is the time between two savepoints. Zero means no schedule.
	Every time.Duration
	// Keep is the number of savepoints to retain. MaxAge also limits their age, unless it is zero.
	Keep   int
	MaxAge time.Duration
	// Store is nil if the savepoints go to the checkpoint store.
	Store *checkpoint.Location
}

// State says where keyed state lives.
type State struct {
	Backend statestore.Backend
	Dir     string
	// Cache is the memory for the keyed state of the whole instance, in bytes.
	Cache int64
	// ReadCache is the memory for reads of committed state over HTTP, in bytes. 0 means 64 MiB.
	ReadCache int64
	// Synchronous pauses processing while a snapshot is written.
	Synchronous bool
}

// Buffers bound what waits in memory, in bytes.
type Buffers struct {
	// Prefetch is for fetched batches, Exchange for each channel between two subtasks, Sink for
	// results not yet acknowledged; Prefetch and Sink are for each subtask.
	Prefetch, Exchange, Sink int
	// FetchBytes is what one fetch asks of a partition, FetchWait how long the broker may wait for data.
	FetchBytes int32
	FetchWait  time.Duration
	// BatchRecords and BatchBytes bound a record batch that is written.
	BatchRecords, BatchBytes int
	Compression              wire.Codec
	// ReadAhead is how many bytes a partition may read beyond the job's lowest watermark before it
	// pauses. Zero means task.DefaultReadAhead.
	ReadAhead int64
}

// Restart is the pause before another attempt: from Min, doubled each time up to Max, and Min again
// after an attempt that committed something.
type Restart struct {
	Min, Max time.Duration
}

// ExactlyOnce says that results are written in transactions.
func (s *Settings) ExactlyOnce() bool { return s.Checkpoint.Transactions > 0 }

// Alignment returns Checkpoint.Alignment. If that has no timeout and an operator may wait for I/O
// or for a retry, it adds one, so that a slow service cannot keep a transaction open.
func (s *Settings) Alignment() task.Alignment {
	a := s.Checkpoint.Alignment
	a.Timeout = s.Graph.AlignmentTimeout(a.Timeout)
	return a
}

// Clustering says how the instances of a job find each other.
type Clustering struct {
	// Network is nil except in Weir's own tests.
	Network tcp.Network
	// Listen is the address of the port for the others, Advertise how they reach it.
	Listen, Advertise string
	// Node names the machine or zone of this instance, or is "". The voters are spread over those.
	Node string
	// Peers are the addresses of the instances, or DNS is a name for them. Expect is how many there are.
	Peers  []string
	DNS    string
	Expect int
	// Ephemeral instances find each other in the consumer group Group, whose session timeout is
	// GroupTimeout. Without Advertise they use the local address of their Kafka connection.
	Ephemeral    bool
	Group        string
	GroupTimeout time.Duration
	// RemoveAfter is how long an ephemeral instance may be silent before the leader removes it.
	// ReformAfter is how long Group may lack a majority of the voters before a new cluster forms.
	RemoveAfter, ReformAfter time.Duration
	// Dir is the directory of Raft's log.
	Dir string
	// TLS is nil for plaintext. Plaintext must then be true for any address other than loopback.
	TLS       *peer.TLS
	Plaintext bool
	// Heartbeat, Election and Lease are Raft's timeouts.
	Heartbeat, Election, Lease time.Duration
	// JoinAtOnce admits a new member with an early checkpoint and a new attempt. Otherwise the
	// member waits for the next attempt.
	JoinAtOnce bool
	// JoinDelay is how long such a member waits for further ones, so that one restart admits them all.
	JoinDelay time.Duration
	// PreloadTimeout limits how long a planned move of subtasks waits for the receiving instances
	// to download their state.
	PreloadTimeout time.Duration
	// Standbys is the number of other instances that keep the files of a subtask: 0 or 1.
	Standbys int
	// Wait is how long a new coordinator waits for the members that it expects. MemberTimeout is
	// the heartbeat timeout of a member.
	Wait, MemberTimeout time.Duration
	// TakeoverAfter is how long a changed pipeline waits before it runs, if at most half of the
	// Expect instances have it and none has the pipeline that the job has run so far. With 0, a
	// majority of the connected instances is enough.
	TakeoverAfter time.Duration
	// ServiceTimeout is how long an instance keeps its subtasks while a service is unreachable.
	// With 0 it never gives them up for that reason.
	ServiceTimeout time.Duration
}

// Restore selects whether a job starts from its last checkpoint or from a savepoint. A savepoint is
// restored only once: later checkpoints record it, so a restart with the same settings resumes from
// them.
type Restore struct {
	// DropState names the operators whose incompatible state may be dropped. SameKeys names those
	// whose new key expression yields the same keys as the old one. Each name here and in AcceptNulls
	// is followed by the ID of its edit; see package consent.
	DropState, SameKeys []string
	// AcceptNulls names the operators whose stored rows may have null in a new field that is read.
	AcceptNulls []string
	// Savepoint is its name, JOB/NAME for one of another job, or the path of its directory; "" for none.
	Savepoint string
	// Claim gives the savepoint to the job: it is deleted when the first checkpoint after it is committed.
	Claim bool
	// Replay allows a start from Savepoint although the job has committed results since, which are
	// then written again. As a confirmation, it must be the ID of the job's last committed
	// checkpoint. 0 forbids the replay.
	Replay record.CheckpointID
	// SpreadKeys is for output topics that have gained partitions. It makes the job write to all
	// their partitions once it has restored Savepoint, and not only to those that it has used so
	// far.
	SpreadKeys bool
	// Seek has requests that move a source or skip a record, as --seek takes them. Each applies once.
	Seek []string
	// Recreated is set by the restore itself. It names the output topics that were deleted and created
	// again since the restored state was stored.
	Recreated []string
}

// HasFreeRequests reports whether a request to a store costs no money, as it does in a bucket.
func HasFreeRequests(store checkpoint.Location) bool { return store.S3 == nil && store.Cloud == nil }
