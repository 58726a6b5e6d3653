package restore

import (
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/cutoff"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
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
	// Cursors has an entry for each partition of each sink that delivers, also in a new job.
	Cursors []record.Position
	// TableFiles are the stored files of sources.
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
	// GroupOffsets are the positions of the new sources that start at a consumer group's offsets, or
	// at a relative time. They include those of any later start that Cutoffs depends on.
	GroupOffsets []record.Position
	// Seeks are the requests that the job has applied. Base.Positions has the result of the new ones.
	Seeks seek.History
	// Translated are the positions that the new requests have taken from the job's own group.
	Translated []record.Position
	// Cutoffs tells which windows have an incomplete input.
	Cutoffs cutoff.ByOperator
	// Bound is nil in a job without --until. Ends has, for each source of the plan, the offset of
	// each partition at which reading stops.
	Bound *checkpoint.Bound
	Ends  map[string][]int64
	// Repair is nil unless a repair is under way. Ends then has the offsets at which its replay
	// stops.
	Repair *checkpoint.Repair
	// WrittenBefore describes the outputs before the attempt's first write. It is nil without
	// transactions.
	WrittenBefore *checkpoint.Written
	// Transitions say which stored state each operator continues with.
	Transitions []topology.Transition
	// FormerOutputs is empty unless an edit has removed a topic while records were waiting for it.
	FormerOutputs FormerOutputs
	// FromSavepoint is true if Base has the state of the savepoint that the settings name.
	FromSavepoint bool
	// Claimed is the savepoint that the job deletes after its next checkpoint, or nil.
	Claimed *checkpoint.Saved
	// EarlierRevisions has the revisions that earlier releases give to the same pipeline. It may be
	// empty if the job has no rebuild.
	EarlierRevisions []string

	// deleted are the sources of Base.Positions whose topics no longer exist.
	deleted map[string]bool
	// rewound is the input that the last rollback still has to read again, if it has no repair.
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
