package restore

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/cutoff"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// Options are the dependencies of a Resolver.
type Options struct {
	Settings   *settings.Settings
	Kafka      *kafka.Cluster
	Catalog    *checkpoint.Catalog
	Lease      *statedir.Lease
	Status     *status.Tracker
	Duplicates *duplicate.Detector
	// Shutdown ends the wait for a consumer group.
	Shutdown osprocess.Shutdown
	// Owner returns the ID that this instance, or its cluster, puts into the names of runs.
	Owner func() string
	// LastAttempt returns the last attempt number that the cluster agreed on, or 0.
	LastAttempt func() record.Attempt
}

// Resolver finds the starting point of each attempt. The coordinating goroutine owns it.
type Resolver struct {
	Options
	// HandsOver is repair.Orders.HandsOver for the next attempt.
	HandsOver bool
	// kafkaVerified is true once the brokers are known to be those of the job's checkpoints.
	kafkaVerified bool
	// startsNoted is true once the checkpoint store has the starts of the sources.
	startsNoted bool
	// firstBegan is when the first attempt began.
	firstBegan time.Time
	// subtasks is 0 until the first plan.
	subtasks int
	// revision caches ownRevision.
	revision string
	// overtaken counts the attempts that have ended with errOvertaken.
	overtaken atomic.Int32
}

// Layout is the job as planned for the current topics.
type Layout struct {
	Partitions topology.Partitions
	// Outputs are the topics that the job writes to, including the ledger.
	Outputs []checkpoint.Topic
	// Widths has the number of written partitions of each output that has more; see outputs.Widths.
	Widths topology.Partitions
	Plan   *topology.Plan
}

// Base is the checkpoint that an attempt continues from. Its Checkpoint is 0 for a new job.
type Base struct {
	Checkpoint record.CheckpointID
	Committed  time.Time
	Manifest   record.Blob
	Positions  []record.Position
	States     []record.StateHandle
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
	// Bound is nil in a job without --until. Ends has its offsets for the sources of the plan.
	Bound *checkpoint.Bound
	Ends  map[string][]int64
	// Repair is nil unless one is under way. Ends then has its cut.
	Repair *checkpoint.Repair
	// WrittenBefore describes the outputs before the attempt's first write. It is nil without transactions.
	WrittenBefore *checkpoint.Written
	// Transitions say which stored state each operator continues with.
	Transitions []topology.Transition
	// FormerOutputs is empty unless an edit has removed a topic while records were waiting for it.
	FormerOutputs FormerOutputs
	// FromSavepoint is true if Base has the state of the savepoint that the settings name.
	FromSavepoint bool
	// Claimed is the savepoint that the job deletes after its next checkpoint, or nil.
	Claimed *checkpoint.Saved
	// EarlierRevision is the result of revision.Earlier. It may be empty if the job has no rebuild.
	EarlierRevision string

	// deleted are the sources of Base.Positions whose topics no longer exist.
	deleted map[string]bool
	rewound rewoundInput
}

// attempt is the working state of one call of Resolve.
type attempt struct {
	*Resolver
	partitions topology.Partitions
	widths     topology.Partitions
	outputs    []checkpoint.Topic
	plan       *topology.Plan
	txns       *txsink.Transactions
	began      time.Time
	// ledger is the ID of the topic in which checkpoints are committed.
	ledger record.TopicID
	// failedBefore is true if other attempts have stored files since the last committed checkpoint.
	failedBefore bool
	// precedesCopy is true if the restored savepoint is older than a move to another topic.
	precedesCopy bool
	// moves are the requests by which this attempt moves sources.
	moves []seek.Request
	// dryRun is true in Check. The attempt then ends before its first write.
	dryRun bool
	// continuing is the result of stored.Continuing, or nil in a new job.
	continuing *settings.Settings
	// entries are those of the checkpoint or savepoint that the attempt restores.
	entries stored.Entries
	repair  repairing
	// beforeReplay is the manifest from before the rebuild that the last checkpoint replays, or zero.
	beforeReplay record.Blob
	// point is the result so far, without its Layout.
	point Point
}

// LayOut reads the partition counts and makes the plan.
func (r *Resolver) LayOut(ctx context.Context) (l Layout, err error) {
	s := r.Settings
	inputs, err := r.inputTopics(ctx)
	if err != nil {
		return l, err
	}
	matched, _, err := outputs.Discover(ctx, r.Kafka, s.Graph)
	if err != nil {
		return l, err
	}
	topics := slices.Concat(inputs, matched, settings.Written(s))
	_ = r.Kafka.Look(ctx, topics...) // the loop reports the error of each topic
	named, _ := s.Graph.Topics()
	l.Partitions = topology.Partitions{}
	for i, name := range topics {
		lookUp := r.topic
		if i < len(inputs)+len(matched) && !slices.Contains(named, name) {
			lookUp = r.Kafka.Topic // if a matching topic has just been deleted, the next attempt omits it
		}
		t, err := lookUp(ctx, name)
		if err != nil {
			return l, err
		}
		l.Partitions[name] = len(t.Partitions)
		if i >= len(inputs) {
			l.Outputs = append(l.Outputs, checkpoint.Topic{Topic: name, ID: record.TopicID(t.ID), Partitions: len(t.Partitions)})
		}
	}
	if err := r.checkLoops(ctx, inputs, l.Outputs); err != nil {
		return l, err
	}
	err = r.firstPlan(ctx, &l)
	return l, err
}

// Resolve ends the in-doubt transactions in txns and returns the starting point of the attempt that
// began at the given time. After an error only Point.Number is valid, and it may be 0.
func (r *Resolver) Resolve(ctx context.Context, l Layout, txns *txsink.Transactions, began time.Time) (Point, error) {
	if r.firstBegan.IsZero() {
		r.firstBegan = began
	}
	a := &attempt{
		Resolver: r, partitions: l.Partitions, widths: l.Widths, outputs: l.Outputs, plan: l.Plan, txns: txns, began: began,
	}
	err := a.recover(ctx)
	if err == nil {
		a.plan.ChooseFeatures(a.point.Transitions, func(topology.StateFeature) bool { return true })
		err = a.forwardWaiting(ctx)
	}
	if err == nil {
		err = a.applySeeks(ctx)
	}
	if err == nil {
		err = a.startAtGroups(ctx)
	}
	if err == nil {
		err = a.placeCursors(ctx)
	}
	if err == nil {
		err = a.placeBound(ctx)
	}
	if err == nil {
		err = a.placeCutoffs(ctx)
	}
	if err == nil {
		err = a.placeRepair(ctx)
	}
	if err == nil {
		err = a.placeReplay(ctx)
	}
	if err == nil {
		err = a.noteDestinations(ctx)
	}
	if err == nil {
		err = a.keepBeforeChange(ctx)
	}
	if err == nil {
		a.noteStarts(ctx)
		a.warnOfDeletedHistory(ctx)
		a.warnOfUnusedPartitions()
		a.warnOfCutTimestamps()
	}
	l.Plan, l.Widths = a.plan, a.widths
	a.point.Layout = l
	return a.point, err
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

// NextAttempt returns a number above all known ones. It does not guarantee uniqueness: the Raft
// state does, by accepting only a number above its last.
func NextAttempt(known ...record.Attempt) record.Attempt { return max(0, slices.Max(known)) + 1 }
