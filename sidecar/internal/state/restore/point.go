package restore

import (
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/monitor/lasting"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/topology"
)

// Base is the checkpoint that an attempt continues from. Its Checkpoint is 0 for a new job.
type Base struct {
	Checkpoint record.CheckpointID
	// Committed is when that checkpoint was created, and Manifest is its file.
	Committed time.Time
	Manifest  record.Blob
	Positions []record.Position
	States    []record.StateHandle
	// Savepoint is the savepoint that the job was started from, or nil.
	Savepoint *checkpoint.Origin
	InFlight  []record.InFlight
	// Cursors has an entry for each partition of each sink that delivers to a service, even in a
	// new job.
	Cursors []record.Position
	// TableFiles are the stored copies of the files from which sources read their tables.
	TableFiles []checkpoint.TableFile
}

// Point is where an attempt starts.
type Point struct {
	// Layout has the key groups, key forms and features of the restored state in its plan.
	Layout
	// Number is the number of the attempt.
	Number record.Attempt
	// Run names the files of the attempt in the checkpoint store.
	Run  string
	Base Base
	// Marks has a mark for each position that continues from stored state.
	Marks readmark.List
	// GroupOffsets are the first positions of new sources, where the coordinator must find them so
	// that all workers agree. One example is a start at a consumer group's offsets;
	// newSources.needingOffsets lists all cases.
	GroupOffsets []record.Position
	// Seeks are the values of --seek that the job has applied so far. If this attempt is the first
	// to apply one, Base.Positions already has the resulting offsets.
	Seeks seek.History
	// Translated are the positions that a new --seek has copied from the job's own consumer group,
	// for example after a mirror has translated the group's offsets for another Kafka cluster.
	// Without this list, the job would take those offsets for the commits of another consumer.
	Translated []record.Position
	// Cutoffs tells which windows have an incomplete input.
	Cutoffs cutoff.ByOperator
	// Bound is where the input of a job with --until ends, and is nil in other jobs. Ends has, for
	// each source of the plan, the offset of each partition at which reading stops.
	Bound *checkpoint.Bound
	Ends  map[string][]int64
	// Repair is nil unless a repair is under way. Ends then has the offsets at which its replay
	// stops.
	Repair *checkpoint.Repair
	// WrittenBefore tells which records the output topics had before the attempt's first write,
	// which a repair needs to know. It is nil without transactions.
	WrittenBefore *checkpoint.Written
	// Transitions say which stored state each operator continues with.
	Transitions []topology.Transition
	// Edit is the ID with which flags accept the effects of continuing from Base; see stored.EditOf.
	// Era is that of the attempt's checkpoints.
	Edit string
	Era  checkpoint.Era
	// Sinks is what those checkpoints begin with.
	Sinks checkpoint.Sinks
	// FormerOutputs is empty unless an edit has removed a topic while records were waiting for it.
	FormerOutputs FormerOutputs
	// FromSavepoint is true if Base has the state of the savepoint that the settings name. The
	// attempt then ignores how long partitions were quiet in the previous attempt, and offers no state
	// files for other instances to preload.
	FromSavepoint bool
	// Claimed is the savepoint that the job deletes after its next checkpoint, or nil.
	Claimed *checkpoint.Saved
	// EarlierRevisions has the revisions that the same pipeline has in earlier plan versions. They let
	// the job recognize a rebuild that was requested with such a revision, so they are computed only
	// if a rebuild is requested or a repair is under way.
	EarlierRevisions []string
	// Lasting has the known damage, the totals and the rates with which the attempt starts.
	Lasting lasting.Start

	// deleted are the sources of Base.Positions whose topics no longer exist.
	deleted map[string]bool
	// rewound is the input that the job still has to read again after its last rollback. It is set
	// only for a rollback that does not correct the output topics, and so is not a repair.
	rewound rewoundInput
}

// StartPositions returns the positions at which the workers start.
func (at *Point) StartPositions() []record.Position {
	return slices.Concat(at.Base.Positions, at.GroupOffsets)
}

// UnreadPositions returns the positions of sources that the pipeline no longer has. Checkpoints
// keep them, so that a source that is added again continues where it stopped: the outputs and the
// state already include its earlier records. The positions of a renamed source or a deleted topic
// are dropped.
//
// The watermark is not kept, because the job's watermark moves on without the source. A source that
// is added again starts at the watermark that the job has reached by then.
func (at *Point) UnreadPositions() (unread []record.Position) {
	known, renamed := map[string]bool{}, map[string]bool{}
	for _, p := range at.Base.Positions {
		known[p.Source] = true
	}
	// If a source without positions reads a topic, any earlier source of that topic counts as
	// renamed.
	for _, s := range at.Plan.Sources {
		if !known[s.Name] {
			renamed[s.Topic] = true
		}
	}
	for _, p := range at.Base.Positions {
		if plans.SourceIndex(at.Plan, p.Source) < 0 && !renamed[p.Topic] && !at.deleted[p.Source] {
			// Keep only the offset at which the initial rows of a table end. If it were measured again,
			// later changes would count as initial rows.
			p.Clock = record.Clock{Measured: p.Clock.Measured, InitialEnd: p.Clock.InitialEnd}
			unread = append(unread, p)
		}
	}
	return unread
}

// Replayed returns the positions between which the job reads input for the second time, or nil.
func (at *Point) Replayed() (starts, ends []record.Position) {
	if at.Repair.In(checkpoint.Replaying) {
		return at.Repair.Starts, at.Repair.Cut
	}
	return at.rewound.starts, at.rewound.ends
}
