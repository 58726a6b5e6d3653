package sidecar

import (
	"context"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
	"github.com/weirstream/weir/task"
)

// membership is what the coordinator needs from the set of instances. solo and *cluster.Node
// implement it.
type membership interface {
	// Owner returns the ID of this cluster, or of a single instance's state directory. It is part
	// of the name under which an attempt stores its files (checkpoint.NewRun). All attempts with
	// one owner are numbered in sequence.
	Owner() string
	// LastAttempt returns the number of the last attempt passed to Register, or 0. A single
	// instance does not record it, and always returns 0.
	LastAttempt() record.Attempt
	// SelectWorkers returns the workers of the next attempt. The caller closes them, also after an
	// error.
	SelectWorkers(ctx context.Context) (worker.Team, error)
	// SetCheckpoint names the committed checkpoint to preload from, and the size of its files.
	SetCheckpoint(manifest string, bytes int64)
	// KeepIdleness and Idleness tell the attempt after a drain how long each partition had been
	// quiet, so that the wait until a partition counts as idle does not start again.
	KeepIdleness(control.Idleness)
	Idleness(manifest string) []task.Idleness
	// Register records a new attempt in the Raft log. Replicate records other commands, such as
	// that a checkpoint is prepared or committed. Both return once a quorum has the entries.
	Register(context.Context, raftcoord.NewAttempt, raftcoord.Restored) error
	Replicate(context.Context, ...raftcoord.Command) error
	// NeedsRebalance returns why the attempt should drain so that the workers can change, or "". The
	// channel is closed when the result may change.
	NeedsRebalance(worker.Team) (string, <-chan struct{})
	// DrainBlocked reports whether the attempt should be aborted because it cannot be drained.
	DrainBlocked(worker.Team) bool
	// CutOff returns an error if the attempt should be aborted because a worker cannot reach a
	// broker.
	CutOff(worker.Team) error
	// TransferIfOutvoted returns an error if the next attempt belongs to another revision. This
	// instance is then outvoted: the cluster has chosen a pipeline that it does not have.
	TransferIfOutvoted(context.Context) error
	// Outvoted reports whether TransferIfOutvoted would give up the leadership and return its error
	// now.
	Outvoted() bool
	// ShareStatus keeps the other instances informed until done is closed. It does not block.
	ShareStatus(done <-chan struct{})
	// AttemptEnded returns an error if this instance should step down as the coordinator.
	AttemptEnded(members []control.Member, committed bool, err error) error
	// Leaderless reports whether this instance has lost leadership and no other has taken over.
	Leaderless() bool
}

// peerView is what the admin API and a stop need from the set of instances. noPeers and *cluster.Node
// implement it.
type peerView interface {
	// JobStatus returns the status of the whole job. The function own returns that of this
	// instance.
	JobStatus(own func() jobstatus.Status) jobstatus.Status
	// JobBrief is JobStatus for those who need only the parts of jobstatus.Status.Brief. It asks no
	// other instance.
	JobBrief(own func() jobstatus.Status) jobstatus.Status
	// Peers describes the connections of this instance to the others, or returns nil without a
	// cluster. coordinates is true during an attempt that this instance coordinates.
	Peers(coordinates bool) *jobstatus.Peers
	// FillOwnOutages adds to own the outages that this instance's reachability checks have found,
	// if it has no subtasks. It then makes no calls, so nothing else would report them.
	FillOwnOutages(own *jobstatus.Status)
	// PlansMoves reports whether a stop should call AwaitPreloads, which returns when the other
	// instances have the state of this one.
	PlansMoves() bool
	AwaitPreloads(context.Context)
	// Describe returns the members of the cluster. The bool is false if this instance is in none.
	Describe() (admin.Cluster, bool)
	Remove(ctx context.Context, instance string) (admin.Removal, error)
}

// solo is the membership of a single-instance job. The instance is its own quorum.
type solo struct {
	instance string
	lease    *statedir.Lease
	host     *worker.Host
}

// Owner implements membership.
func (s solo) Owner() string { return s.lease.ID() }

// LastAttempt implements membership.
func (solo) LastAttempt() record.Attempt { return 0 }

// SetCheckpoint implements membership.
func (solo) SetCheckpoint(string, int64) {}

// KeepIdleness implements membership.
func (solo) KeepIdleness(control.Idleness) {}

// Idleness implements membership.
func (solo) Idleness(string) []task.Idleness { return nil }

// SelectWorkers implements membership.
func (s solo) SelectWorkers(context.Context) (worker.Team, error) {
	var team worker.Team
	team.Add(s.host.Local(worker.NoLinks{}), control.Member{ID: s.instance})
	return team, nil
}

// Register implements membership.
func (solo) Register(context.Context, raftcoord.NewAttempt, raftcoord.Restored) error { return nil }

// Replicate implements membership.
func (solo) Replicate(context.Context, ...raftcoord.Command) error { return nil }

// NeedsRebalance implements membership.
func (solo) NeedsRebalance(worker.Team) (string, <-chan struct{}) { return "", nil }

// DrainBlocked implements membership.
func (solo) DrainBlocked(worker.Team) bool { return false }

// CutOff implements membership.
func (solo) CutOff(worker.Team) error { return nil }

// TransferIfOutvoted implements membership.
func (solo) TransferIfOutvoted(context.Context) error { return nil }

// Outvoted implements membership.
func (solo) Outvoted() bool { return false }

// ShareStatus implements membership.
func (solo) ShareStatus(<-chan struct{}) {}

// AttemptEnded implements membership.
func (solo) AttemptEnded([]control.Member, bool, error) error { return nil }

// Leaderless implements membership.
func (solo) Leaderless() bool { return false }

// noPeers is the peerView of a single-instance job, and of an instance that has not joined its
// cluster yet.
type noPeers struct{}

// JobStatus implements peerView.
func (noPeers) JobStatus(own func() jobstatus.Status) jobstatus.Status { return own() }

// JobBrief implements peerView.
func (noPeers) JobBrief(own func() jobstatus.Status) jobstatus.Status { return own() }

// Peers implements peerView.
func (noPeers) Peers(bool) *jobstatus.Peers { return nil }

// FillOwnOutages implements peerView.
func (noPeers) FillOwnOutages(*jobstatus.Status) {}

// PlansMoves implements peerView.
func (noPeers) PlansMoves() bool { return false }

// AwaitPreloads implements peerView.
func (noPeers) AwaitPreloads(context.Context) {}

// Describe implements peerView.
func (noPeers) Describe() (admin.Cluster, bool) { return admin.Cluster{}, false }

// Remove implements peerView.
func (noPeers) Remove(context.Context, string) (admin.Removal, error) {
	return admin.Removal{}, admin.NewChangeError(admin.NotReady, "this instance has not joined a cluster yet")
}
