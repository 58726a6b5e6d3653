package restore

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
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
	// Shutdown interrupts a source that starts at the offsets of a consumer group, and waits for
	// that group to have no members.
	Shutdown osprocess.Shutdown
	// Owner returns the ID that this instance, or its cluster, puts into the names of runs.
	Owner func() string
	// LastAttempt returns the last attempt number that the cluster agreed on, or 0.
	LastAttempt func() record.Attempt
}

// Resolver finds the starting point of each attempt. The coordinating goroutine owns it.
type Resolver struct {
	Options
	// HandsOver is true once the cluster has chosen another revision than this instance's. A
	// rebuild that has put off its pause until that switch then begins the pause; see
	// repair.Orders.Pauses.
	HandsOver bool
	// kafkaVerified is true once the brokers are known to be those of the job's checkpoints. Later
	// attempts then skip that check.
	kafkaVerified bool
	// startsNoted is true once the checkpoint store has the starts of the sources. Until then, each
	// attempt tries to note them.
	startsNoted bool
	// firstBegan is when the first attempt began. A source that starts some time ago counts back
	// from it, so that its start does not move with each failed attempt.
	firstBegan time.Time
	// subtasks is the job's number of subtasks. It is chosen for the first plan, and is 0 before
	// that. Later plans reuse it, so that an added partition does not rescale the job.
	subtasks int
	// revision caches ownRevision.
	revision string
	// overtaken counts the attempts that have failed because another producer wrote one of the keys
	// that the job was writing to a former output. At maxOvertaken the job stops retrying.
	overtaken atomic.Int32
	// unstored has the losses that only one recovery finds, until a checkpoint has stored them.
	unstored []damage.Entry
}

// NoteLostResults notes that a recovery has accepted the loss of a transaction's results in a topic.
func (r *Resolver) NoteLostResults(topic string) {
	r.unstored = append(r.unstored, damagedRows(topic, "topic "+topic+" may lack the results of one checkpoint"))
}

// NoteCommit is called after an attempt that has committed a checkpoint.
func (r *Resolver) NoteCommit() { r.unstored = nil }

// Resolve ends the in-doubt transactions in txns and returns the starting point of the attempt that
// began at the given time. After an error only Point.Number is valid, and it may be 0.
//
// The order of the phases matters. checkCluster comes first, so that nothing is fenced on the wrong
// brokers. Recovery must then decide which checkpoint is committed, before restoreBase can create
// the Point that all later phases complete. applySeeks and startNewSources fix where the sources
// start, which findUntilOffsets and findIncompleteWindows read. phases.go shows the inputs of each.
func (r *Resolver) Resolve(ctx context.Context, l Layout, txns *txsink.Transactions, began time.Time) (Point, error) {
	if r.firstBegan.IsZero() {
		r.firstBegan = began
	}

	p := &phases{Resolver: r, layout: l, txns: txns, began: began}
	err := runPhases(ctx,
		p.checkCluster,
		p.recoverLastCommit, // fences the earlier attempts
		p.followSubstitute,
		p.readRequests,
		p.restoreBase,
		p.chooseFeatures,
		p.forwardWaiting,
		p.applySeeks,
		p.findMarks,
		p.startNewSources,
		p.findDeliveryOffsets,
		p.findUntilOffsets,
		p.findIncompleteWindows,
		p.advanceRepair,
		p.trackRereadInput,
		p.noteDestinations,
		// This comes after every phase that can refuse an edit. A savepoint for a refused edit
		// could push an older automatic savepoint out of retention.
		p.keepSavepoint,
		p.advise,
		p.findDamage,
	)
	if err != nil {
		return Point{Layout: l, Number: p.recovered.number, Run: p.recovered.run}, err
	}
	return p.at.Point, nil
}

func (r *Resolver) ownRevision() (_ string, err error) {
	if r.revision == "" {
		r.revision, err = revision.Of(r.Settings)
	}
	return r.revision, err
}

func (r *Resolver) topics() topicFinder {
	return topicFinder{settings: r.Settings, kafka: r.Kafka, status: r.Status}
}

func (r *Resolver) manifests() manifestFinder {
	return manifestFinder{catalog: r.Catalog, logger: r.Settings.Logger}
}
func (r *Resolver) groupReader() *groupstart.Reader {
	return &groupstart.Reader{
		Kafka: r.Kafka, Timeout: r.Settings.Timeouts.Start, Shutdown: r.Shutdown, Logger: r.Settings.Logger,
		Waiting: func(reason string) {
			r.Settings.Logger.Warn(reason)
			r.Status.SetState(r.Status.State(), reason)
		},
	}
}
